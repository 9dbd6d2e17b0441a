package search

// This file passes the result of the tests through the steps of package followup.

import (
	"context"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// runAfterwards returns the function with which a step runs a test. If the test can still change the verdict, its
// violation may turn out to be an open bug.
func (s *search) runAfterwards(changesVerdict bool) followup.Run {
	ignoresIndexes := s.ledger.ignoresIndexes
	return func(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
		t.Plan.IgnoreIndexes = t.Plan.IgnoreIndexes || ignoresIndexes
		o, err := s.runner.run(ctx, t)
		if err == nil && changesVerdict && s.release != nil {
			s.release.SettleOpenBug(ctx, o)
		}
		return o, err
	}
}

// compareWithRelease records the known findings that a working copy has far more often than its release.
func (s *search) compareWithRelease(ctx context.Context) error {
	// The variants of a night only repeat a failure, and leave the known findings to its search.
	isRepetition := s.options.Near && s.options.After != nil
	if s.release == nil || isRepetition || s.ledger.hasFoundEnough() {
		return nil
	}
	found, err := s.release.Compare(ctx, followup.Searched{
		Excused:   s.ledger.excused,
		Spent:     s.ledger.result.Spent,
		IsOfNight: s.options.After != nil,
		Parallel:  s.options.Parallel,
		Run:       s.runAfterwards(true /* changesVerdict */),
		EndsAt:    s.ledger.endsAt,
	})
	for _, o := range found.Violations {
		s.ledger.record(o)
	}
	s.ledger.heed(found.Remarks)
	return err
}

// confirmSuspects repeats the tests whose violations the load of the machine may explain, and counts them.
func (s *search) confirmSuspects(ctx context.Context) (err error) {
	run := s.runAfterwards(true /* changesVerdict */)
	for _, suspect := range s.ledger.suspects {
		var again *trial.Outcome
		if !s.ledger.hasFoundEnough() {
			again, err = followup.Confirm(ctx, suspect, run, s.runner.lateness, s.ledger.console)
		}
		if err != nil {
			return err
		}
		s.ledger.settleSuspect(suspect, again)
	}
	return nil
}

// explain returns the result with failures that are shrunk, replayed and explained. The verdict stays as it is.
func (s *search) explain(ctx context.Context, result results.Exploration) results.Exploration {
	explainer := followup.Explainer{
		Subject:    s.subject,
		Run:        s.runAfterwards(false /* changesVerdict */),
		Console:    s.ledger.console,
		Contrast:   &s.ledger.compared,
		Parallel:   s.options.Parallel,
		MostAtOnce: max(s.options.Parallel, s.driver.testers.most),
		By:         s.options.By,
		After:      s.options.After,
		Draw:       s.driver.drawn.Next,
	}
	if result.Calibration != nil {
		explainer.NeighbourOf = s.driver.cells.NeighbourOf
	}
	result = explainer.Shrink(ctx, result, s.options.Shrink)
	// A replay can replace the run that is explained.
	result = explainer.Explain(explainer.Replay(ctx, result))
	result = explainer.Locate(ctx, result)
	for i, f := range result.Failures {
		if f.Release == "" {
			result.Failures[i].Release = followup.OnRelease(ctx, s.subject.Runner, rundir.Directory(f.Run.Dir), s.options.Out)
		}
	}
	return result
}
