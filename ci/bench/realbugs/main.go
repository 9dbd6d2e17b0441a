// Command realbugs measures how many of the real bugs in ci/regress a search finds without the plans that reproduce
// them. Run it in the root of the repository.
//
//	go run ./ci/bench/realbugs [-budget 1m] [-seed N] [-runs DIR] [NAME...]
//
// It prints a row for each bug, and exits with status 1 if it has missed one.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search"
)

func main() {
	budget := flag.Duration("budget", time.Minute, "time for each bug, without the build")
	seed := flag.Uint64("seed", 0, "random seed; 0 chooses one")
	runs := flag.String("runs", "runs", "directory for the results")
	flag.Parse()
	bugs, err := regress.Load("ci/regress", flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	found := 0
	for _, bug := range bugs {
		plan := withoutTest(bug.Plan)
		plan.Seed = *seed
		plan.Runs = *runs
		options := search.Options{Plan: plan, Budget: *budget, By: bug.By, Counts: bug.HasSigns}
		result, err := search.Run(ctx, harness.Runner{}, options)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			log.Fatalf("%s: %v", bug.Name, err)
		}
		if len(result.Failures) == 0 {
			fmt.Printf("%-26s missed in %d tests\n", bug.Name, result.Tests)
			continue
		}
		found++
		first := result.Failures[0]
		fmt.Printf("%-26s found after %.0f s by %s: %s\n", bug.Name, first.After.Seconds(), first.Checker, first.Title)
	}
	fmt.Printf("%d of %d bugs were found\n", found, len(bugs))
	if found < len(bugs) {
		os.Exit(1)
	}
}

// withoutTest returns a plan that keeps only what selects and configures the system, and its cluster. That is replaced
// by virtual time if the system is a Go program that can run there.
func withoutTest(of harness.Plan) harness.Plan {
	plan := harness.DefaultPlan()
	plan.Name, plan.Cluster = of.Name, of.Cluster
	plan.System, plan.SystemVersion, plan.SystemFile = of.System, of.SystemVersion, of.SystemFile
	plan.NodeBinary, plan.NodeArgs, plan.NodeEnv = of.NodeBinary, of.NodeArgs, of.NodeEnv
	plan.UpgradeTo = of.UpgradeTo
	simulated := plan
	simulated.Cluster = plans.Virtual
	if runtime.GOOS == "linux" && !harness.NeedsSupervisor(&simulated) && harness.Validate(&simulated) == nil {
		return simulated
	}
	return plan
}
