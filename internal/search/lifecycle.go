package search

import (
	"context"

	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// A test for a promise of the key survives follows this many others. The author of a system file has asked for them,
// so there the distance begins with one test, and grows with each round through their kinds.
const testsPerLifecycle = 24

// firstLifecycleSeed separates the seeds of these tests from the seeds of the scripts, because they name the runs.
const firstLifecycleSeed = 1 << 24

// lifecycleTurns counts the tests that have begun.
type lifecycleTurns struct {
	// drawn counts the tests of the promises, and others counts the other tests since the last of them.
	drawn  int
	others int
}

// startLifecycleIfDue is called after the start of another test.
func (s *search) startLifecycleIfDue(ctx context.Context) {
	t, isDue := s.nextLifecycle()
	if !isDue || !s.testers.await(ctx) {
		return
	}
	s.start(func() error { return s.runAndRecord(ctx, t, s.record) })
}

func (s *search) nextLifecycle() (t test, isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	turns := &s.lifecycle
	turns.others++
	kinds := s.system.LifecycleKinds()
	every := testsPerLifecycle
	if s.Plan.SystemFile != "" && kinds > 0 {
		every = min(every, 1+turns.drawn/kinds)
	}
	isFree := s.Tests == 0 && !s.set.HasAny(plankey.ChoosesFaults)
	if !isFree || kinds == 0 || turns.others < every {
		return t, false
	}
	turn := turns.drawn*s.Shards + s.Shard - 1
	*turns = lifecycleTurns{drawn: turns.drawn + 1}
	return s.lifecycleTest(turn)
}

// lifecycleTest returns the test of a turn, and whether the plan and the budget allow it. The caller holds s.mu.
func (s *search) lifecycleTest(turn int) (t test, fits bool) {
	nodes := s.calibrationPlan().Nodes
	if nodes < calibrationNodes {
		return t, false
	}
	seed := s.Plan.Seed + firstLifecycleSeed + uint64(turn)
	faults, length := s.system.DrawLifecycle(seed, turn, nodes)
	plan, _ := s.basic(seed, min(s.system.Throughput, minQuietRate), length)
	first := faults.Steps[0]
	if first.DuringStart {
		length += first.At + first.Duration
	} else if !s.set[plankey.RecoveryLimit] {
		// A node that doubles its pauses may wait as long again.
		plan.RecoveryLimit += first.Duration
	}
	t = test{plan: plan, faults: faults, role: drawn}
	hasTime := !s.timing.wallClock || s.left() > length
	return t, hasTime && t.options().Validate(plan) == nil
}
