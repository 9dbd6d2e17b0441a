package nightly

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// slack is added to the limits of the plan. A run that takes longer is killed.
	slack = 5 * time.Minute

	// maxTail is how many bytes of a run's output are reported if it has no verdict.
	maxTail = 2000
)

// Process returns a runner that starts `checker run` for each plan. So each run has its own memory
// limit for checkers, and a crash affects no other run.
func Process(checker string) Runner {
	return func(ctx context.Context, plan harness.Plan) (reports.NightRun, error) {
		work, err := scratch.New(os.TempDir(), "capsize-nightly-")
		if err != nil {
			return reports.NightRun{}, fmt.Errorf("write the plan of %s: %w", plan.Name, err)
		}
		defer func() { _ = work.Remove() }()
		file := filepath.Join(work.Path, "plan.yaml")
		if err := savePlan(file, plan); err != nil {
			return reports.NightRun{}, fmt.Errorf("write the plan of %s: %w", plan.Name, err)
		}
		// An interruption ends the run early, with a verdict. Only a run that hangs is killed.
		limited, cancel := context.WithTimeout(ctx, plan.ReadyLimit+plan.TimeLimit+plan.Overtime+plan.Hold+endLimit(plan))
		defer cancel()
		started := time.Now()
		output, err := child.Run(limited, command(plan, checker, "run", "--config", file), maxTail)
		result, found := find(plan.Runs, plan.Name, plan.Seed, started)
		if !found || result.Verdict == "" {
			return result, noVerdict(limited, "run", err, output)
		}
		return result, nil
	}
}

// command returns a command of the checker for a plan. The end of its context interrupts it, as Ctrl-C does.
func command(plan harness.Plan, checker string, args ...string) child.Command {
	return child.Command{Path: checker, Args: args, Env: environment(), Stop: os.Interrupt, Grace: endLimit(plan)}
}

// noVerdict returns the error about a command of the checker that has ended without a verdict.
func noVerdict(ctx context.Context, name string, exit error, output string) error {
	why := errors.Join(exit, ctx.Err())
	if why == nil {
		why = errors.New("exit status 0")
	}
	return fmt.Errorf("checker %s returned no verdict (%w): %s", name, why, strings.TrimSpace(output))
}

// endLimit is how long a run may take after its clients have ended: to heal all faults, with the ready limit for each
// restart of a stalled system, to read everything, and to judge.
func endLimit(plan harness.Plan) time.Duration {
	return time.Duration(2*plan.Nodes+10)*plan.ReadyLimit + 2*plan.RecoveryLimit + plan.CheckTimeout + slack
}

func savePlan(file string, plan harness.Plan) error {
	if err := makeAbsolute(&plan); err != nil {
		return err
	}
	return plan.Save(file)
}

// makeAbsolute is for the files of a plan that is saved elsewhere.
func makeAbsolute(plan *harness.Plan) error {
	for _, file := range []*string{&plan.Schedule, &plan.SystemFile} {
		if *file == "" {
			continue
		}
		absolute, err := filepath.Abs(*file)
		if err != nil {
			return fmt.Errorf("find %s: %w", *file, err)
		}
		*file = absolute
	}
	return nil
}

// environment returns the environment without variables that would change the plan, or let the run
// write to the job's page on GitHub.
func environment() []string {
	var kept []string
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		job := slices.Contains([]string{"GITHUB_RUN_ID", "GITHUB_SERVER_URL", "GITHUB_REPOSITORY", "GITHUB_SHA"}, name)
		if job || !strings.HasPrefix(name, "CAPSIZE_") && !strings.HasPrefix(name, "GITHUB_") {
			kept = append(kept, variable)
		}
	}
	return kept
}

// find returns the first run with the name and the seed since a time. Later ones are those of a resumed nightly run.
func find(runs, name string, seed uint64, since time.Time) (reports.NightRun, bool) {
	dirs, err := os.ReadDir(filepath.Join(runs, name)) // not Glob: the path of the store may have special characters
	if err != nil {
		return reports.NightRun{}, false
	}
	for _, dir := range dirs {
		digest, err := harness.LoadDigest(harness.Directory(filepath.Join(runs, name, dir.Name())))
		if err == nil && digest.Seed == seed && !digest.Started.Before(since) {
			return reports.NightRun{Path: name + "/" + dir.Name(), Digest: digest}, true
		}
	}
	return reports.NightRun{}, false
}
