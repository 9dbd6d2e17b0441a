package nightly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// slack is added to the limits of the plan. A run that takes longer is killed.
const slack = 5 * time.Minute

// Process returns a runner that starts `checker run` for each plan. So each run has its own memory
// limit for checkers, and a crash affects no other run.
func Process(checker string) Runner {
	return func(ctx context.Context, plan harness.Plan, newID func() string) (results.NightRun, error) {
		id := newID()
		own := results.Made{ID: id, Name: plan.Name, Seed: plan.Seed, Started: time.Now()}
		c := call{checker: checker, plan: plan, runID: id}
		// An interruption ends the run early, with a verdict. Only a run that hangs is killed.
		c.limit = plan.ReadyLimit + plan.TimeLimit + plan.Overtime + plan.Hold + endLimit(plan)
		_, err := ask[struct{}](ctx, c, nil, "run")
		result, _ := find(plan.Runs, own)
		if result.Verdict == "" {
			return result, cmp.Or(err, errors.New("checker run has left no verdict"))
		}
		return result, nil
	}
}

// A call is a command of the checker in a process of its own, which ends with the night.
type call struct {
	checker string
	// A run gets the whole plan as its configuration, and a search some of its keys.
	plan harness.Plan
	keys []string
	// after is the rotation of a search, and runID the ID of a run. Other commands have neither.
	after *results.Rotation
	runID string
	// limit is the time after which the command is interrupted, as by Ctrl-C.
	limit time.Duration
	// say gets its lines of progress. It may be nil.
	say func(line string)
}

// ask runs a command as [suite.Ask] does.
func ask[T any](ctx context.Context, c call, isResult func(*T) bool, args ...string) (*T, error) {
	// The night then has the secrets too, which its later children need to repeat the runs of this one.
	if err := errors.Join(makeAbsolute(&c.plan), harness.ReferToSecrets(&c.plan)); err != nil {
		return nil, fmt.Errorf("write the plan of %s: %w", c.plan.Name, err)
	}
	process := suite.Call{
		Checker: c.checker, Args: args, Files: make(map[string]func(string) error),
		Env: append(environment(), rundir.IDVariable+"="+c.runID), Grace: endLimit(c.plan), Say: c.say,
	}
	switch args[0] {
	case "run":
		process.Files["config"] = func(path string) error { return harness.SavePlan(&c.plan, path) }
	case "explore":
		process.Files["after"] = func(path string) error { return rundir.WriteJSON(path, c.after) }
		process.Files["config"] = func(path string) error {
			keys, err := encodeKeys(c.plan, c.keys)
			return errors.Join(err, files.WriteFile(path, keys))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	return suite.Ask(ctx, process, isResult)
}

// endLimit is how long a run may take after its clients have ended: to heal all faults, with the ready limit for each
// restart of a stalled system, to read everything, and to judge.
func endLimit(plan harness.Plan) time.Duration {
	return time.Duration(2*plan.Nodes+10)*plan.ReadyLimit + 2*plan.RecoveryLimit + plan.CheckTimeout + slack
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
	return lists.Filter(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		job := slices.Contains([]string{"GITHUB_RUN_ID", "GITHUB_SERVER_URL", "GITHUB_REPOSITORY", "GITHUB_SHA"}, name)
		return job || !strings.HasPrefix(name, "CAPSIZE_") && !strings.HasPrefix(name, "GITHUB_")
	})
}

// find returns a run that a night has begun. Only [Process] records the ID before the run has ended. Without it, the
// run is the first with the name and the seed since the start.
func find(runs string, made results.Made) (results.NightRun, bool) {
	dirs, _ := os.ReadDir(filepath.Join(runs, made.Name)) // not Glob: the path of the store may have special characters
	for _, dir := range dirs {
		digest, err := harness.LoadDigest(harness.Directory(filepath.Join(runs, made.Name, dir.Name())))
		isAlike := made.ID == "" && digest.Seed == made.Seed && !digest.Started.Before(made.Started)
		if err == nil && (isAlike || made.ID != "" && digest.ID == made.ID) {
			return results.NightRun{Path: made.Name + "/" + dir.Name(), Digest: digest}, true
		}
	}
	return results.NightRun{}, false
}
