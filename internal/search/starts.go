package search

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file finds the value with which the cluster of a test did not start. A value is blamed only if the cluster fails
// with it again, without any fault, and starts without it. The run itself has already examined what its faults need.

// testSizes starts a cluster of each declared size, so that even a short search misses none. It skips the
// sizes that have already worked, and does nothing unless the system has been calibrated.
func (d *driver) testSizes(ctx context.Context) {
	for _, size := range d.subject.System.Sizes {
		if d.ledger.result.Calibration != nil && !d.ledger.reach.worksWith(size) && d.testers.await(ctx) {
			d.testStart(ctx, *d.subject.WithNodes(size))
		}
	}
}

// findCulprit looks for the value that kept the cluster of a test from starting. In a copy of the plan, it resets the
// groups, the size and the settings to the usual ones, in that order, until the cluster starts. If the system has
// promised the value that is to blame, a start test follows, which may record a failure. Otherwise it sets o.Culprit.
// It calls done once the answer is known.
func (d *driver) findCulprit(ctx context.Context, o *trial.Outcome, done func()) {
	usual := d.subject.CalibrationPlan()
	// If the size has worked before, it fails only together with the settings, and the system has promised those.
	failsWithSettings := d.ledger.reach.worksWith(o.Plan.Nodes) && len(d.subject.System.Settings) > 0
	isSizePromised := slices.Contains(d.subject.System.Sizes, o.Plan.Nodes) || failsWithSettings
	usual.Seed = o.Plan.Seed
	usual.ReadyLimit = o.Plan.ReadyLimit
	// Each of these plans adds one more of the values of the test to the plan before it.
	withSettings := usual
	withSettings.Settings = o.Plan.Settings
	withSize := withSettings
	withSize.Nodes = o.Plan.Nodes
	withGroups := withSize
	withGroups.Groups = o.Plan.Groups

	d.firstThatStarts(ctx, []*plans.Plan{&withGroups, &withSize, &withSettings, &usual}, func(first *plans.Plan) {
		// The value to blame is the one that was reset last. If the test's own values start, or none do, there is none.
		switch {
		case first == &withSize:
			o.Culprit = trial.GroupsCulprit
		case first == &withSettings && isSizePromised:
			// The size is to blame, and the system has promised to work with it.
			d.testStart(ctx, withSize)
		case first == &withSettings:
			o.Culprit = trial.SizeCulprit
		case first == &usual:
			// The settings are to blame. A system promises to support every value that it lists.
			d.testStart(ctx, withSettings)
		}
		done()
	})
}

// startValues are what decides whether a cluster without faults starts.
type startValues struct {
	sizeAndSettings string
	groups          int
}

// firstThatStarts calls answer with the first of the plans whose cluster starts, or with nil if none does or ctx has
// ended. The result for the same values is remembered, so they are tried only once.
func (d *driver) firstThatStarts(ctx context.Context, candidates []*plans.Plan, answer func(*plans.Plan)) {
	for _, plan := range candidates {
		values := startValues{sizeAndSettings: trial.ValuesOf(plan), groups: plan.Groups}
		starts, known := d.ledger.reach.starts[values]
		if starts {
			answer(plan)
			return
		}
		if known {
			continue
		}
		d.start(ctx, ctx, trial.Test{Plan: *plan, Role: trial.Control}, func(o *trial.Outcome) {
			trial.Discard(o.Run.Dir)
			if o.Interrupted {
				answer(nil)
				return
			}
			d.ledger.reach.starts[values] = o.Began()
			d.firstThatStarts(ctx, candidates, answer)
		})
		return
	}
	answer(nil)
}

// testStart starts a cluster without faults, and records a failure if it does not start. In real time it gets a
// second attempt. The same values are tested only once.
func (d *driver) testStart(ctx context.Context, plan plans.Plan) {
	if d.startTests[trial.ValuesOf(&plan)] {
		return
	}
	d.startTests[trial.ValuesOf(&plan)] = true
	d.start(ctx, ctx, d.subject.StartTest(plan), func(o *trial.Outcome) {
		if o.CountedViolation() != nil || o.HarnessFailed() {
			d.ledger.record(o)
		} else {
			// A recorded start would count as a decided test, although it has tested nothing.
			trial.Discard(o.Run.Dir)
		}
	})
}
