package harness

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/ownchecks"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/nemesis"
)

// This file connects the faults and the checks of a system file to a run.

// withCustomNames names a fault of the system file in each step of the fault custom, so that the history and every
// repetition have that one. The steps without a name take the faults in turn, from one that the seed chooses.
func (p *Plan) withCustomNames(planned nemesis.Schedule) (nemesis.Schedule, error) {
	spec, err := p.systemSpec()
	if err != nil || len(spec.Faults) == 0 {
		return planned, nil // the fault is then reported as not supported
	}
	names := slices.Sorted(maps.Keys(spec.Faults))
	next := rand.New(rand.NewPCG(planned.Seed, 0)).IntN(len(names))
	planned.Steps = slices.Clone(planned.Steps)
	for i, step := range planned.Steps {
		switch name := step.Params["name"]; {
		case step.Fault != phases.CustomFault:
		case name == "":
			params := map[string]string{}
			maps.Copy(params, step.Params)
			params["name"] = names[next%len(names)]
			planned.Steps[i].Params = params
			next++
		case spec.Faults[name] == nil:
			return planned, &nemesis.ScheduleError{
				Step: i + 1, Key: "params.name", Value: name, Allowed: "a fault of the system file: " + strings.Join(names, ", "),
			}
		}
	}
	return planned, nil
}

// runChecks runs the checks of the system file, if the clients of the run have begun. It takes them from the file that
// the user has named for this run, and nothing else ever executes them.
func (r *run) runChecks(ctx context.Context) error {
	spec, err := r.plan.systemSpec()
	if err != nil || len(spec.Checks) == 0 {
		return nil // there is none, since the plan is valid
	}
	facts := r.Facts()
	if len(facts.Failures) > 0 && r.Recorder.Elapsed() == 0 || facts.Refusal != "" {
		return nil
	}
	r.progress.Say("running the checks of %s", r.plan.systemName())
	return ownchecks.Run(ctx, spec, r.Dir)
}

// addedCheckers returns the registered checkers, and those of the system file's checks.
func (p *Plan) addedCheckers(dir Directory) []checkers.Checker {
	all := registeredCheckers(p)
	if spec, err := p.systemSpec(); err == nil {
		all = append(all, ownchecks.Checkers(spec, dir)...)
	}
	return all
}
