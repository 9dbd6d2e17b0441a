package search

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// calibrateBesideRules calibrates the search. As soon as the system has served, it also starts the scripts that need no
// measured time. If the system turns out not to replace its leader, it cancels them, and no further rule runs.
func (s *search) calibrateBesideRules(ctx context.Context) error {
	list := s.driver.rules
	scripts, cancelScripts := context.WithCancel(ctx)
	calibrating, endCalibration := context.WithCancel(context.Background())
	calibrated := make(chan struct{})
	defer close(calibrated)
	var starting sync.WaitGroup
	startEarlyRules := func() {
		maxEarlyRules := int(s.subject.Budget / budgetPerEarlyRule)
		for range maxEarlyRules {
			if !list.HasEarly() || !s.runner.testers.awaitRoom(calibrating) {
				return
			}
			name := list.Take()
			s.driver.start(func() error { return s.testRuleEarly(scripts, name, calibrated) })
		}
	}
	hasServed := false
	c := calibrator{subject: s.subject, ledger: s.ledger, runner: s.runner, parallel: s.options.Parallel}
	err := c.calibrate(ctx, func(start time.Duration) {
		hasServed = true
		if s.followsLoad {
			s.runner.testers.load = newLoad(busyTime, s.runner.stalls.Total, memory.Available, start)
		}
		starting.Go(startEarlyRules)
	})
	endCalibration()
	starting.Wait()

	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	runsRules := err == nil && (s.subject.OnlyRules != nil || s.subject.HasScripts())
	list.EndCalibration(runsRules, hasServed)
	if !runsRules {
		cancelScripts()
		return err
	}
	// The early scripts outlive this function, so their context is released only when ctx ends.
	context.AfterFunc(ctx, cancelScripts)
	return nil
}

// testRuleEarly runs the script of a rule before the calibration has ended. Its limits may be too short for the system,
// so the script runs again unless its result does not depend on them.
func (s *search) testRuleEarly(ctx context.Context, name string, calibrated <-chan struct{}) error {
	list := s.driver.rules
	testOfRule := func() *trial.Test {
		s.ledger.mu.Lock()
		defer s.ledger.mu.Unlock()
		return list.TestOf(name)
	}
	t := testOfRule()
	if t == nil {
		return nil
	}
	o, err := s.runner.run(ctx, *t)
	// Only the end of the calibration shows whether the outcome is wanted, and gives the limits for a second run.
	<-calibrated
	if err != nil {
		return err
	}
	// A violation counts even if no other script will run.
	isWanted := list.IsListed() || o.Violation(nil) != nil
	if isWanted && standsWithAnyLimits(o) {
		s.ledger.observe(list, o)
		return nil
	}
	discard(o.Run.Dir)
	t = testOfRule()
	if t == nil || ctx.Err() != nil {
		return nil
	}
	return s.runner.test(ctx, ctx, list, *t)
}

// standsWithAnyLimits reports whether a test has passed, or has found a violation that does not depend on time.
func standsWithAnyLimits(o *trial.Outcome) bool {
	if violation := o.Violation(nil); violation != nil {
		return !violation.Timed
	}
	return o.Decided()
}
