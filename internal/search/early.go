package search

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// calibrateBesideRules calibrates the search. As soon as the system has served, it also starts the scripts that need no
// measured time. If the system turns out not to replace its leader, it cancels them, and no further rule runs,
// unless the search must try all rules.
func (s *search) calibrateBesideRules(ctx context.Context) error {
	ruleSource := s.driver.rules
	scriptsCtx, cancelScripts := context.WithCancel(ctx)
	// admissionCtx ends when the measurements do, so that no further script starts early.
	admissionCtx, endAdmission := context.WithCancel(context.Background())
	// calibrated is closed later, on return, because the early scripts need to know whether the search runs rules.
	calibrated := make(chan struct{})
	defer close(calibrated)
	var starting sync.WaitGroup
	startEarlyRules := func() {
		maxEarlyRules := int(s.subject.Limit() / budgetPerEarlyRule)
		for range maxEarlyRules {
			if !ruleSource.HasEarly() || !s.runner.testers.awaitRoom(admissionCtx) {
				return
			}
			name := ruleSource.Take()
			s.driver.start(func() error { return s.testRuleEarly(scriptsCtx, name, calibrated) })
		}
	}

	hasServed := false
	c := calibrator{subject: s.subject, ledger: s.ledger, runner: s.runner, parallel: s.options.Parallel}
	onServing := func(startTime time.Duration) {
		hasServed = true
		if s.followsLoad {
			s.runner.testers.load = newLoad(
				s.subject.Described.BusyTime, s.runner.lateness.Total, memory.Available, startTime,
			)
		}
		starting.Go(startEarlyRules)
	}
	err := c.calibrate(ctx, onServing)
	endAdmission()
	starting.Wait()

	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	runsRules := err == nil && (s.subject.RunsAllRules() || s.subject.HasScripts())
	ruleSource.EndCalibration(runsRules, hasServed)
	if !runsRules {
		cancelScripts()
		return err
	}
	// The early scripts outlive this function, so their context is released only when ctx ends.
	context.AfterFunc(ctx, cancelScripts)
	return nil
}

// testRuleEarly runs the script of a rule before the calibration has ended. The time limits are not yet measured, and
// may be too short for the system. If the result could be due to them, the script runs again once calibrated is closed.
func (s *search) testRuleEarly(ctx context.Context, name string, calibrated <-chan struct{}) error {
	ruleSource := s.driver.rules
	testOfRule := func() *trial.Test {
		s.ledger.mu.Lock()
		defer s.ledger.mu.Unlock()
		return ruleSource.TestOf(name)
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
	isWanted := ruleSource.IsListed() || o.Violation(nil) != nil
	if isWanted && standsWithAnyLimits(o) {
		s.ledger.observe(ruleSource, o)
		return nil
	}
	discard(o.Run.Dir)
	t = testOfRule()
	if t == nil || ctx.Err() != nil {
		return nil
	}
	// ctx already ends with the budget, so it serves as both contexts.
	return s.runner.runAndRecord(ctx, ctx, ruleSource, *t)
}

// standsWithAnyLimits reports whether a test has passed, or has found a violation that does not depend on time.
func standsWithAnyLimits(o *trial.Outcome) bool {
	if violation := o.Violation(nil); violation != nil {
		return !violation.Timed
	}
	return o.Decided()
}
