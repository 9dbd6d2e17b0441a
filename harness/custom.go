package harness

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/ownchecks"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file connects the faults and the checks of a system file to a run.

// withCustomNames names a fault of the system file in each step of the fault custom, so that the history and every
// repetition have that one. The steps without a name take the faults in turn, from one that the seed chooses.
func (p *resolvedPlan) withCustomNames(planned nemesis.Schedule) (nemesis.Schedule, error) {
	spec := p.system.file
	if len(spec.Faults) == 0 {
		return planned, nil // the fault is then reported as not supported
	}
	names := slices.Sorted(maps.Keys(spec.Faults))
	next := rand.New(rand.NewPCG(planned.Seed, 0)).IntN(len(names))
	planned.Steps = slices.Clone(planned.Steps)
	for i, step := range planned.Steps {
		switch name := step.Params["name"]; {
		case step.Fault != disturb.CustomFault:
		case name == "":
			params := map[string]string{}
			maps.Copy(params, step.Params)
			params["name"] = names[next%len(names)]
			planned.Steps[i].Params = params
			next++
		case spec.Faults[name] == nil:
			return planned, &schedule.Error{
				Step: i + 1, Key: "params.name", Value: name, Allowed: "a fault of the system file: " + strings.Join(names, ", "),
			}
		}
	}
	return planned, nil
}

// runChecks runs the checks of the system file, if the clients of the run have begun. It takes them from the file that
// the user has named for this run, and nothing else ever executes them.
func (r *run) runChecks(ctx context.Context) error {
	spec := r.plan.system.file
	if len(spec.Checks) == 0 {
		return nil
	}
	if !hasOperation(r.Dir) { // the files of a cluster that has not started would give findings that mean nothing
		return nil
	}
	r.progress.Say("running the checks of %s", r.plan.systemName())
	return ownchecks.Run(ctx, spec, r.Dir)
}

// hasOperation reports whether a client has begun an operation in a run that has ended.
func hasOperation(dir Directory) bool {
	events, err := histories.Scan(dir.History())
	if err != nil {
		return false // judging the run reports it
	}
	defer func() { _ = events.Close() }() // only read
	for events.Next() {
		if events.Event().Process >= 0 {
			return true
		}
	}
	return false
}

// addedCheckers returns the registered checkers, and those of the system file's checks.
func (p *resolvedPlan) addedCheckers(dir Directory) []checkers.Checker {
	return append(registeredCheckers(&p.Plan), ownchecks.Checkers(p.system.file, dir)...)
}
