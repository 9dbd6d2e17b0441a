package search

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file finds the value with which the cluster of a test did not start. A value is blamed only if the cluster fails
// with it again, without any fault, and starts without it. The run itself has already examined what its faults need.

// testSizes starts a cluster of each declared size, so that even a short search misses none. It skips the
// sizes that have already worked, and does nothing unless the system has been calibrated.
func (r *runner) testSizes(ctx context.Context) error {
	for _, size := range r.subject.System.Sizes {
		// The lock is needed because early rules may still run.
		r.ledger.mu.Lock()
		isCalibrated := r.ledger.result.Calibration != nil
		hasFoundEnough := r.ledger.hasFoundEnough()
		hasWorked := r.ledger.reach.worksWith(size)
		r.ledger.mu.Unlock()
		if !isCalibrated || hasFoundEnough || ctx.Err() != nil {
			break
		}
		if hasWorked {
			continue
		}
		if err := r.testStart(ctx, *r.subject.WithNodes(size)); err != nil {
			return err
		}
	}
	return nil
}

// findCulprit looks for the value that kept the cluster of a test from starting. In a copy of the plan, it resets the
// groups, the size and the settings to the usual ones, in that order, until the cluster starts. If the system has
// promised the value that is to blame, a start test follows, which may record a failure. Otherwise it sets o.Culprit.
func (r *runner) findCulprit(ctx context.Context, o *trial.Outcome) error {
	r.ledger.mu.Lock()
	usual := r.subject.CalibrationPlan()
	// If the size has worked before, it fails only together with the settings, and the system has promised those.
	failsWithSettings := r.ledger.reach.worksWith(o.Plan.Nodes) && len(r.subject.System.Settings) > 0
	isSizePromised := slices.Contains(r.subject.System.Sizes, o.Plan.Nodes) || failsWithSettings
	r.ledger.mu.Unlock()
	usual.Seed = o.Plan.Seed
	usual.ReadyLimit = o.Plan.ReadyLimit
	// Each of these plans adds one more of the values of the test to the plan before it.
	withSettings := usual
	withSettings.Settings = o.Plan.Settings
	withSize := withSettings
	withSize.Nodes = o.Plan.Nodes
	withGroups := withSize
	withGroups.Groups = o.Plan.Groups

	first, err := r.firstThatStarts(ctx, &withGroups, &withSize, &withSettings, &usual)
	if err != nil {
		return err
	}
	// The value to blame is the one that was reset last. If the test's own values start, or none do, there is none.
	switch {
	case first == &withSize:
		o.Culprit = trial.GroupsCulprit
	case first == &withSettings && isSizePromised:
		// The size is to blame, and the system has promised to work with it.
		return r.testStart(ctx, withSize)
	case first == &withSettings:
		o.Culprit = trial.SizeCulprit
	case first == &usual:
		// The settings are to blame. A system promises to support every value that it lists.
		return r.testStart(ctx, withSettings)
	}
	return nil
}

// startValues are what decides whether a cluster without faults starts.
type startValues struct {
	sizeAndSettings string
	groups          int
}

// firstThatStarts returns the first of the plans whose cluster starts. It returns nil if none does, or if ctx has
// ended. The result for the same values is remembered, so they are tried only once.
func (r *runner) firstThatStarts(ctx context.Context, candidates ...*plans.Plan) (*plans.Plan, error) {
	for _, plan := range candidates {
		values := startValues{sizeAndSettings: trial.ValuesOf(plan), groups: plan.Groups}
		r.ledger.mu.Lock()
		starts, known := r.ledger.reach.starts[values]
		r.ledger.mu.Unlock()
		if !known {
			o, err := r.run(ctx, trial.Test{Plan: *plan, Role: trial.Control})
			if err != nil {
				return nil, err
			}
			discard(o.Run.Dir)
			if o.Interrupted {
				return nil, nil
			}
			starts = o.Began()
			r.ledger.mu.Lock()
			r.ledger.reach.starts[values] = starts
			r.ledger.mu.Unlock()
		}
		if starts {
			return plan, nil
		}
	}
	return nil, nil
}

// startPatience multiplies the time that a cluster has to start, because a failed start test accuses the system.
const startPatience = 2

// testStart starts a cluster without faults, and records a failure if it does not start. In real time it gets a
// second attempt. The same values are tested only once.
func (r *runner) testStart(ctx context.Context, plan plans.Plan) error {
	if _, isTested := r.startTests.LoadOrStore(trial.ValuesOf(&plan), true); isTested {
		return nil
	}
	t := trial.Test{Plan: plan, Role: trial.StartTest}
	if !r.subject.Set[plankey.ReadyLimit] {
		t.Plan.ReadyLimit *= startPatience
	}
	o, err := r.runWithRetry(ctx, t)
	if err != nil {
		return err
	}
	if o.CountedViolation() != nil || o.HarnessFailed() {
		r.ledger.record(o)
	} else {
		// A recorded start would count as a decided test, although it has tested nothing.
		discard(o.Run.Dir)
	}
	return nil
}
