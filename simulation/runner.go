package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// runner runs the tests of one call of [Test] for its searches. It implements [trial.Runner].
type runner struct {
	t     *testing.T
	plan  *Plan
	start func(*Node) (Server, error)
	// usual is the plan of the present search, and choice says which seeds that tries.
	usual  plans.Plan
	choice choice
	// shrinkBudget is the real time for making a failure smaller.
	shrinkBudget time.Duration

	simulators *simulators
	described  trial.Description
	// runsHere is true if the tests that CAPSIZE_SEED names run in this process, where a debugger sees them.
	runsHere bool
	// hasFailed is true once a test has failed. The tests that shrink or repeat it never run in this process.
	hasFailed atomic.Bool
	// repetitions has the [repetition] of each run that may be reported, by its directory.
	repetitions sync.Map
}

// newRunner builds the program of the simulators, and finds out what the servers can do.
func newRunner(t *testing.T, call string, plan *Plan, start func(*Node) (Server, error)) (r *runner, err error) {
	r = &runner{t: t, plan: plan, start: start, usual: plan.forSearch(t.Name())}
	r.simulators = &simulators{t: t, test: t.Name(), call: call}
	r.choice, err = plan.choiceOf(os.Getenv(seedVariable))
	if err != nil {
		return nil, err
	}
	if w := r.choice.written; w != nil && w.Version != "" && self.Revision() != "" {
		if warning := trial.VersionWarning(w.Version, self.Revision()); warning != "" {
			fmt.Fprintln(os.Stderr, "simulation: "+warning)
		}
	}
	r.runsHere = r.choice.repeats && os.Getenv(overlayVariable) == never
	r.shrinkBudget, err = shrinkBudget(plan.Rules || r.choice.written != nil)
	if err != nil {
		return nil, err
	}
	can, err := r.simulators.prepare()
	if err != nil {
		return nil, err
	}
	r.described = plan.describe(t.Name(), can)
	if !hasFaults(r.described) {
		return nil, errors.New("this cluster supports none of the faults that the plan chooses from")
	}
	return r, nil
}

// hasFaults reports whether a cluster supports one of the random faults of its plan, if that has any.
func hasFaults(d trial.Description) bool {
	return len(d.Faults.Random) == 0 || len(d.Survey.Missing(d.Faults)) < len(d.Faults.RandomFaults())
}

const defaultShrinkBudget = 30 * time.Second

// shrinkBudget returns the real time for making a failure smaller. isSmall says that its test is small already.
func shrinkBudget(isSmall bool) (time.Duration, error) {
	text := os.Getenv(shrinkVariable)
	switch {
	case text != "":
	case isSmall:
		return 0, nil
	default:
		return defaultShrinkBudget, nil
	}
	budget, err := time.ParseDuration(text)
	if err != nil || budget < 0 {
		return 0, fmt.Errorf("%s=%s: want a duration such as 5m, or 0 to leave failed seeds as they are",
			shrinkVariable, text)
	}
	return budget, nil
}

func (r *runner) Begin(*plans.Plan) (begun trial.Runner, end func()) {
	return r, r.simulators.endIdle
}

func (r *runner) Describe(context.Context, plans.Plan, io.Writer) (trial.Description, error) {
	return r.described, nil
}

func (r *runner) Validate(t trial.Test) error {
	if t.Plan.Nodes < min(assumed.MinNodes, r.plan.Nodes) && t.Faults.Script == nil && r.choice.written == nil {
		return errors.New("a single node might fail only because it never elects itself")
	}
	return r.plan.of(t).validate()
}

func (r *runner) Run(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	dir, err := rundir.NewTimeDirectory(t.Plan.Runs, t.Plan.Name, time.Now())
	if err != nil {
		return nil, err
	}
	j := job{Test: t, Dir: rundir.Directory(dir)}
	j.Test.Faults.Seed = cmp.Or(t.Faults.Seed, t.Plan.Seed)
	j.Test.Faults = j.Test.Faults.Expand(schedule.Circumstances{
		Nodes: t.Plan.NodeNames(), TimeLimit: t.Plan.TimeLimit, Leaderless: !r.described.ReportsLeader,
		Works: r.described.Works,
	})
	again := r.repetitionOf(j.Test)
	j.Command = again.command()

	var hangs bool
	if r.runsHere && !r.hasFailed.Load() {
		err = r.performHere(j)
	} else {
		hangs, err = r.simulators.perform(ctx, r.plan, j)
	}
	if err != nil {
		return nil, err
	}
	o, err := trial.LoadOutcome(j.Dir)
	if err != nil {
		return nil, err
	}
	o.Test = t
	o.Stuck = hangs
	if o.Judgement.Status == rundir.StatusInvalid {
		r.hasFailed.Store(true)
		r.repetitions.Store(dir, again)
	}
	return o, nil
}

// performHere performs a job in this process.
func (r *runner) performHere(j job) error {
	if _, limited := r.t.Deadline(); !limited {
		watchdog.Disable() // as under a debugger, where virtual time stands still while a person steps through the code
	}
	_, err := j.perform(r.t, r.plan, r.start)
	return err
}

// repetitionOf returns how a test is repeated.
func (r *runner) repetitionOf(t trial.Test) repetition {
	if first, isKnown := r.repetitions.Load(filepath.Dir(t.Plan.Schedule)); isKnown && t.NeedsNewProcess {
		return first.(repetition) // The search repeats the saved test of that run.
	}
	again := repetition{test: r.t.Name(), seed: fmt.Sprint(t.Plan.Seed)}
	switch {
	case t.Rule() != "":
		again.test += "/" + t.Rule()
		again.seed = fmt.Sprint(r.usual.Seed) // The seed of each rule follows from that of the search.
		again.isDefault = r.usual.Seed == 1
	case r.plan.Rules:
		again.test += "/" + setupName
		again.isDefault = true
	case !t.IsOfSeed:
		again.seed = writtenOf(t, r.usual).String()
	case r.choice.draws && !r.plan.Explore:
		again.seed = explorePrefix + again.seed
	}
	return again
}

func (r *runner) Redraw(dir rundir.Directory) (*rundir.Judgement, *results.Run, error) {
	return redraw(dir)
}
