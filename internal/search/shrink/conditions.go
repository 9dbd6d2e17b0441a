package shrink

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// variant is a plan without one of its conditions.
type variant struct {
	without string // the name of the condition
	plan    plans.Plan
}

// variantsOf returns a plan without its link delay, its probes, its preload, its frequent snapshots, its extra clients,
// and each of its settings in turn.
func variantsOf(plan plans.Plan) (variants []variant) {
	add := func(has bool, name string, remove func(*plans.Plan)) {
		if has {
			v := variant{name, plan}
			remove(&v.plan)
			variants = append(variants, v)
		}
	}
	add(plan.LinkDelay > 0, rundir.LinkDelayCondition(plan.LinkDelay), func(p *plans.Plan) { p.LinkDelay = 0 })
	add(len(plan.ProbeFaults) > 0, "--probe-faults", func(p *plans.Plan) { p.ProbeFaults = nil })
	add(plan.Preload > 0, rundir.PreloadCondition, func(p *plans.Plan) { p.Preload = 0 })
	add(plan.LibrarySnapshots > 0, rundir.LibrarySnapshotsCondition, func(p *plans.Plan) { p.LibrarySnapshots = 0 })
	add(plan.ExtraClients, "--extra-clients", func(p *plans.Plan) { p.ExtraClients = false })
	for i, setting := range plan.Settings {
		add(true, setting, func(p *plans.Plan) { p.Settings = slices.Delete(slices.Clone(p.Settings), i, i+1) })
	}
	return variants
}

// beforeConditions returns a context that ends early enough to try the conditions afterwards.
func (s *search) beforeConditions(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, limited := ctx.Deadline()
	if !limited || len(variantsOf(s.plan)) == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)*2/3)
}

// tryConditions runs the smallest test without each of its conditions, as far as the time allows. The test keeps those
// that it does not need, because a setting that the user gave may be what makes the system promise anything.
func (s *search) tryConditions(ctx context.Context) (tried []rundir.Condition) {
	for _, v := range variantsOf(s.plan) {
		trial := *s
		trial.plan = v.plan
		trial.progress = io.Discard
		trial.result.Trials = 0
		fails, err := trial.fails(ctx, s.result.After)
		s.result.Trials += trial.result.Trials
		if err == nil && trial.result.Trials > 0 { // otherwise nothing is known
			tried = append(tried, rundir.Condition{Name: v.without, Needed: !fails, Runs: trial.result.Trials})
		}
	}
	return tried
}

// recordConditions adds the conditions to the run of the smallest test, and to its reports.
func (s *search) recordConditions(tried []rundir.Condition) error {
	if len(tried) == 0 {
		return nil
	}
	dir := rundir.Directory(filepath.Dir(s.result.Report))
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	facts.Conditions = tried
	if err := facts.Save(dir); err != nil {
		return err
	}
	for _, condition := range tried {
		if condition.Needed {
			s.result.Needs = append(s.result.Needs, condition.Name)
		}
	}
	_, _, err = s.runner.Redraw(dir)
	return err
}
