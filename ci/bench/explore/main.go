// Command explore compares how much two builds of the checker test in a search in real time. It runs checker explore
// with each of them and default flags, and counts the faults that took effect and the elections.
//
//	go run ./ci/bench/explore [-budget 1m] OLD-CHECKER NEW-CHECKER SYSTEM-FILE...
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/results"
)

func main() {
	budget := flag.Duration("budget", time.Minute, "real time for each search")
	flag.Parse()
	benchmark.Run("explore", "", func(ctx context.Context, dir string) (bool, error) {
		if flag.NArg() < 3 {
			return false, errors.New("want two checkers, and at least one system file")
		}
		for _, system := range flag.Args()[2:] {
			flags := []string{"--system", system, "--budget", budget.String(), "--runs", dir}
			if err := compare(ctx, flag.Arg(0), flag.Arg(1), flags); err != nil {
				return false, err
			}
		}
		return true, nil
	})
}

// compare prints the counts of two searches, and their ratios.
func compare(ctx context.Context, oldChecker, newChecker string, flags []string) error {
	before, err := explore(ctx, oldChecker, flags)
	if err != nil {
		return err
	}
	after, err := explore(ctx, newChecker, flags)
	if err != nil {
		return err
	}
	row := func(what string, before, after int) {
		fmt.Printf("  %-10s %5d %5d   %.1f times as many\n", what, before, after, float64(after)/float64(before))
	}
	fmt.Println(after.System)
	row("tests", before.Tests, after.Tests)
	row("faults", before.Coverage.FaultCount(), after.Coverage.FaultCount())
	row("elections", before.Coverage.Elections, after.Coverage.Elections)
	return nil
}

// explore runs a search. It must be valid, because a violation would end it early.
func explore(ctx context.Context, checker string, flags []string) (*results.Exploration, error) {
	call := suite.Call{Checker: checker, Args: append([]string{"explore", "--seed", "1"}, flags...), Grace: time.Minute}
	result, err := suite.Ask[results.Exploration](ctx, call, nil)
	if err == nil && result.Status != 0 {
		err = fmt.Errorf("the search of %s is %s: %s", checker, result.Verdict, result.Headline)
	}
	return result, err
}
