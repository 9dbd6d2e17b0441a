package nightly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/platform"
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
		if err := errors.Join(makeAbsolute(&plan), plan.Save(file)); err != nil {
			return reports.NightRun{}, fmt.Errorf("write the plan of %s: %w", plan.Name, err)
		}
		// An interruption ends the run early, with a verdict. Only a run that hangs is killed.
		limited, cancel := context.WithTimeout(ctx, plan.ReadyLimit+plan.TimeLimit+plan.Overtime+plan.Hold+endLimit(plan))
		defer cancel()
		run := command(limited, plan, checker, "run", "--config", file)
		output, err := unnamedFile()
		if err != nil {
			return reports.NightRun{}, fmt.Errorf("run %s: %w", plan.Name, err)
		}
		defer func() { _ = output.Close() }() // deletes it
		run.Stdout, run.Stderr = output, output
		started := time.Now()
		err = run.Run()
		result, found := find(plan.Runs, plan.Name, plan.Seed, started)
		if !found || result.Verdict == "" {
			why := cmp.Or(errors.Join(err, limited.Err()), errors.New("exit status 0"))
			tail, err := files.TailOf(output, 0, maxTail)
			return result, errors.Join(fmt.Errorf("checker run returned no verdict (%w): %s", why, strings.TrimSpace(tail)), err)
		}
		return result, nil
	}
}

// command returns a command of the checker for a plan. The end of ctx interrupts it, as Ctrl-C does.
func command(ctx context.Context, plan harness.Plan, checker string, args ...string) *exec.Cmd {
	run := exec.CommandContext(ctx, checker, args...)
	run.Env = environment()
	run.SysProcAttr = platform.OwnGroup() // Ctrl-C on a terminal must not reach it before Cancel does
	run.Cancel = func() error { return run.Process.Signal(os.Interrupt) }
	run.WaitDelay = endLimit(plan)
	return run
}

// endLimit is how long a run may take after its clients have ended: to heal all faults, with the ready limit for each
// restart of a stalled system, to read everything, and to judge.
func endLimit(plan harness.Plan) time.Duration {
	return time.Duration(2*plan.Nodes+10)*plan.ReadyLimit + 2*plan.RecoveryLimit + plan.CheckTimeout + slack
}

// unnamedFile returns a file that is deleted when it is closed. With a pipe instead, a run would be killed by SIGPIPE
// if this process is killed. So it can heal its faults, judge and remove its cluster.
func unnamedFile() (*os.File, error) {
	file, err := os.CreateTemp("", "capsize-nightly-*.log")
	if err != nil {
		return nil, err
	}
	return file, os.Remove(file.Name())
}

// makeAbsolute is for the files of a plan that is saved elsewhere.
func makeAbsolute(plan *harness.Plan) (err error) {
	for _, file := range []*string{&plan.Schedule, &plan.SystemFile} {
		if *file != "" && err == nil {
			*file, err = filepath.Abs(*file)
		}
	}
	return err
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
