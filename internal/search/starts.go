package search

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// This file finds the value with which the cluster of a test did not start. A value is blamed only if the cluster fails
// with it again, without any fault, and starts without it. The run itself has already examined what its faults need.

// culprit is the value of a test that explains its failed start.
type culprit int

const (
	noCulprit culprit = iota
	groupsCulprit
	sizeCulprit
)

// findCulprit takes back one value of a test after the other, until its cluster starts. It records a failure if the
// system has promised that value.
func (s *search) findCulprit(ctx context.Context, o *outcome) error {
	s.mu.Lock()
	usual := s.calibrationPlan()
	isSizePromised := slices.Contains(s.system.Sizes, o.plan.Nodes) ||
		s.reach.worksWith(o.plan.Nodes) && len(s.system.Settings) > 0
	s.mu.Unlock()
	usual.Seed = o.plan.Seed
	usual.ReadyLimit = o.plan.ReadyLimit
	withSettings := usual
	withSettings.Settings = o.plan.Settings
	withSize := withSettings
	withSize.Nodes = o.plan.Nodes
	withGroups := withSize
	withGroups.Groups = o.plan.Groups

	first, err := s.firstThatStarts(ctx, &withGroups, &withSize, &withSettings, &usual)
	switch {
	case first == &withSize:
		o.culprit = groupsCulprit
	case first == &withSettings && isSizePromised:
		return s.testStart(ctx, withSize)
	case first == &withSettings:
		o.culprit = sizeCulprit
	case first == &usual:
		return s.testStart(ctx, withSettings)
	}
	return err
}

// startValues are what decides whether a cluster without faults starts.
type startValues struct {
	sizeAndSettings string
	groups          int
}

// firstThatStarts returns nil if none starts, or if ctx has ended. The same values are tried only once.
func (s *search) firstThatStarts(ctx context.Context, plans ...*harness.Plan) (*harness.Plan, error) {
	for _, plan := range plans {
		values := startValues{valuesOf(plan), plan.Groups}
		s.mu.Lock()
		starts, known := s.reach.starts[values]
		s.mu.Unlock()
		if !known {
			o, err := s.run(ctx, test{plan: *plan, role: control})
			if err != nil {
				return nil, err
			}
			discard(o.run.Dir)
			if o.interrupted {
				return nil, nil
			}
			starts = o.began()
			s.mu.Lock()
			s.reach.starts[values] = starts
			s.mu.Unlock()
		}
		if starts {
			return plan, nil
		}
	}
	return nil, nil
}

// startPatience multiplies the time that a cluster has to start, because a failed start test accuses the system.
const startPatience = 2

// testStart starts a cluster without faults, and records a failure if it does not start twice. The same values are
// tested only once.
func (s *search) testStart(ctx context.Context, plan harness.Plan) error {
	if _, isTested := s.startTests.LoadOrStore(valuesOf(&plan), true); isTested {
		return nil
	}
	first := test{plan: plan, role: startTest}
	if !s.set[plankey.ReadyLimit] {
		first.plan.ReadyLimit *= startPatience
	}
	o, err := s.runWithRetry(ctx, first)
	if err != nil {
		return err
	}
	if s.violationOf(o) != nil || o.harnessFailed() {
		s.record(o)
	} else {
		// A recorded start would count as a decided test, although it has tested nothing.
		discard(o.run.Dir)
	}
	return nil
}
