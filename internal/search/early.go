package search

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// For each budgetPerEarlyRule of the budget, one rule may begin during the calibration, when its duration is still
// unknown.
const budgetPerEarlyRule = 5 * time.Second

// calibrateBesideRules calibrates the search. As soon as the system has served, it also starts the scripts that need no
// measured time, while the machine has room. If the system turns out not to replace its leader, it cancels them, and
// no further rule runs, unless the search must try all rules.
func (s *search) calibrateBesideRules(ctx context.Context) error {
	d := s.driver
	scriptsCtx, cancelScripts := context.WithCancel(ctx)
	// Only the end of the calibration shows whether an outcome is wanted, and gives the limits for a second run.
	var early []*trial.Outcome
	handle := func(o *trial.Outcome) { early = append(early, o) }
	rulesLeft := int(s.subject.Limit() / budgetPerEarlyRule)
	run := func(ctx context.Context, t trial.Test) (outcome *trial.Outcome, err error) {
		d.start(ctx, ctx, t, func(o *trial.Outcome) { outcome = o })
		for outcome == nil && d.testers.err == nil {
			if hasRoom := d.testers.step(nil); !hasRoom || rulesLeft == 0 {
				continue
			}
			if choice := d.choose(d.rules); choice != nil {
				rulesLeft--
				d.start(scriptsCtx, scriptsCtx, *choice.Test, func(o *trial.Outcome) { handle(o) })
			}
		}
		return outcome, d.testers.err
	}

	hasServed := false
	c := calibrator{subject: s.subject, ledger: s.ledger, run: run, release: s.release, parallel: s.options.Parallel}
	err := c.calibrate(ctx, func(startTime time.Duration) {
		hasServed = true
		if s.followsLoad {
			d.testers.load = newLoad(s.subject.Described.BusyTime, s.runner.lateness.Total, memory.Available, startTime)
		}
	})
	s.runner.election.Store(int64(s.subject.System.Election))
	runsRules := err == nil && (s.subject.RunsAllRules() || s.subject.HasScripts())
	d.rules.EndCalibration(runsRules, hasServed)
	// The early scripts outlive this function, so their context is released only when ctx ends.
	context.AfterFunc(ctx, cancelScripts)
	if !runsRules {
		cancelScripts()
	}
	handle = func(o *trial.Outcome) { d.judgeEarlyRule(scriptsCtx, o) }
	for _, o := range early {
		handle(o)
	}
	return err
}

// judgeEarlyRule takes the outcome of a script that has begun before the end of the calibration. Its time limits were
// not yet measured, and may have been too short for the system. If they could explain the result, it runs again.
func (d *driver) judgeEarlyRule(ctx context.Context, o *trial.Outcome) {
	// A violation counts even if no other script will run.
	isWanted := d.rules.IsListed() || o.Violation(nil) != nil
	if isWanted && standsWithAnyLimits(o) {
		d.ledger.use(o, d.rules.Observe(o))
		return
	}
	trial.Discard(o.Run.Dir)
	if again := d.rules.TestOf(o.Rule()); again != nil && ctx.Err() == nil {
		d.start(ctx, ctx, *again, func(o *trial.Outcome) { d.ledger.use(o, d.rules.Observe(o)) })
	}
}

// standsWithAnyLimits reports whether a test has passed, or has found a violation that does not depend on time.
func standsWithAnyLimits(o *trial.Outcome) bool {
	if violation := o.Violation(nil); violation != nil {
		return !violation.Timed
	}
	return o.Decided()
}
