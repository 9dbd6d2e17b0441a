// Command realbugs measures how many of the real bugs in ci/regress a search finds without the plans that reproduce
// them. Run it in the root of the repository.
//
//	go run ./ci/bench/realbugs [-budget 1m] [-seed N] [-runs DIR] [NAME...]
//
// It prints a row for each bug, and exits with status 1 if it has missed one.
package main

import (
	"context"
	"flag"
	"os"
	"runtime"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/ci/internal/measure"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
)

func main() {
	budget := flag.Duration("budget", time.Minute, "time for each bug, without the build")
	seed := flag.Uint64("seed", 0, "random seed; 0 chooses one")
	runs := flag.String("runs", "runs", "directory for the results")
	flag.Parse()
	benchmark.Run("realbugs", "", func(ctx context.Context, _ string) (bool, error) {
		bugs, err := regress.Load("ci/regress", flag.Args())
		if err != nil {
			return false, err
		}
		var searches []measure.Search
		for _, bug := range bugs {
			o := search.Options{Plan: withoutTest(bug.Plan), Budget: *budget, By: bug.By, Counts: bug.HasSigns}
			o.Plan.Seed = *seed
			o.Plan.Runs = *runs
			run := func(ctx context.Context) (*results.Exploration, error) { return search.Run(ctx, harness.Runner{}, o) }
			searches = append(searches, measure.Search{Name: bug.Name, Expect: results.ExpectInvalid, Run: run})
		}
		status, err := measure.Run(ctx, searches, os.Stdout, false)
		return status == harness.StatusValid, err
	})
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
