// Command simulate measures how much faster than real time Go programs run in virtual time, on one core. The time
// includes starting the nodes and judging the histories, but not the build.
//
//	go run ./ci/bench/simulate [-budget 30s] [-least 30] FILE...
//
// It prints the median of the system files beside the goal. It exits with status 1 only if the median is below -least,
// which indicates a regression.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search"
)

const (
	// goal is the speed that the simulator should reach one day.
	goal = 70
	// leastSpeed is well below the figure in docs/measurements.md, because machines differ.
	leastSpeed = 30
)

func main() {
	budget := flag.Duration("budget", 30*time.Second, "real time for each system")
	least := flag.Float64("least", leastSpeed, "speed below which the benchmark fails")
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("want system files with the key package")
	}
	runtime.GOMAXPROCS(1) // the checker and its only simulator take turns
	var speeds []float64
	for _, path := range flag.Args() {
		speed, err := measure(path, *budget)
		if err != nil {
			log.Fatal(err)
		}
		speeds = append(speeds, speed)
	}
	slices.Sort(speeds)
	median := (speeds[len(speeds)/2] + speeds[(len(speeds)-1)/2]) / 2
	fmt.Printf("median: %.0f times real time; the goal is %d, and less than %.0f is a regression\n", median, goal, *least)
	if median < *least {
		os.Exit(1)
	}
}

// measure runs the default search, which continues after violations.
func measure(path string, budget time.Duration) (speed float64, err error) {
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = path
	plan.Cluster = plans.Virtual
	plan.Seed = 1
	if plan.Runs, err = os.MkdirTemp("", "capsize-bench-"); err != nil {
		return 0, err
	}
	defer func() { _ = os.RemoveAll(plan.Runs) }() // it is in the directory for temporary files
	if err := harness.Validate(&plan); err != nil {
		return 0, err
	}
	options := search.Options{Plan: plan, Budget: budget, Parallel: 1, Collect: true}
	r, err := search.Run(context.Background(), harness.Runner{}, options)
	if err != nil {
		return 0, err
	}
	speed = r.Virtual.Seconds() / r.Spent.Seconds()
	fmt.Printf("%-16s %4.0f times real time, %d tests, %d operations: %s\n", r.System, speed, r.Tests,
		r.Coverage.Operations, r.Headline)
	for _, f := range r.Failures {
		fmt.Printf("  after %4.1f s, in %d tests: %s\n", f.After.Seconds(), f.Tests, f.Title)
	}
	return speed, nil
}
