package search

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/peerlog"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/internal/search/contrast"
	"github.com/capsize-raft/capsize/internal/search/sources/variants"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/reports/excerpt"
)

// This file explains a failure by what its tests have in common, and the passed tests lack. A variant is a test that
// was made to resemble a failed one. A family is a failed test with its variants, or all tests of one script.

// comparedTests has the tests of a search for [contrast.Shared]. It is safe for concurrent use.
type comparedTests struct {
	mu     sync.Mutex
	passed contrast.Tests
	// similar counts the passed tests that were made to resemble a failed one.
	similar int
	// failed groups the failed tests by the kind and the cause of their failure.
	failed map[string]*contrast.Tests
}

// failedLike returns the tests that have failed in the same way as f. The caller holds c.mu.
//
// Tests with several Raft groups are kept apart, because their timelines show no leaders.
func (c *comparedTests) failedLike(f *reports.Failure) *contrast.Tests {
	key := f.Kind + " " + f.Cause
	if hasGroups(f.Run) {
		key += " with groups"
	}
	if c.failed[key] == nil {
		c.failed[key] = new(contrast.Tests)
	}
	return c.failed[key]
}

// counts returns the numbers of tests with a failure, of their families, and of the tests that have passed.
func (c *comparedTests) counts(f *reports.Failure) (failed, families, passed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failedLike(f).Len(), c.failedLike(f).Families(), c.passed.Len()
}

// addToComparison adds a test that has failed, or that has passed to its end and without a known finding. original is
// the failure that the test was made to resemble, or nil. A checklist compares nothing, because its failures of one
// kind can be of different bugs.
func (l *ledger) addToComparison(o *trial.Outcome, seen observation, original *reports.Failure) {
	c := &l.compared
	isSimilar := original != nil
	switch violation := o.CountedViolation(); {
	case l.subject.OnlyRules != nil || o.IsSuspect(violation):
	case violation != nil:
		failure := tally.FailureOf(o.Judgement, violation)
		failure.Run = o.Run
		family := o.Run.Dir
		if isSimilar {
			family = "variants"
			if failure.Checker == original.Checker {
				// One bug can show as a stale read, and as a lost write.
				failure.Kind = original.Kind
			}
		}
		test := failedTest(o.Run, cmp.Or(o.Rule(), family))
		c.mu.Lock()
		defer c.mu.Unlock()
		c.failedLike(&failure).Add(test)
	case o.Decided() && !o.Facts.Interrupted && !o.HasKnown():
		c.mu.Lock()
		defer c.mu.Unlock()
		hasEnoughSimilar := c.similar >= max(minSimilar, c.passed.Len()/similarPart)
		if c.passed.IsFull() || isSimilar && hasEnoughSimilar {
			return
		}
		if isSimilar {
			c.similar++
		}
		c.passed.Add(passedTest(o.Run, seen))
	}
}

// The variants of a rare failure share its situation, but mostly pass. Too many of them would make that situation look
// ordinary, so they are limited to one in similarPart of the passed tests. The first minSimilar are always added.
const similarPart, minSimilar = 4, 3

// maxShrunkRuns bounds the runs of shrinking that are compared. They resemble each other, so more would outweigh the
// other tests.
const maxShrunkRuns = 24

// compareShrunk adds some of the runs that shrinking has left in directories, evenly from the first to the last.
func (s *shrinker) compareShrunk(f *reports.Failure, dirs []string) {
	wanted := min(len(dirs), maxShrunkRuns)
	for i := range wanted {
		o, err := trial.LoadOutcome(harness.Directory(dirs[i*len(dirs)/wanted]))
		if err == nil {
			// A run that was cut short may lack its files.
			o.By = s.runner.by
			s.ledger.addToComparison(o, observe(o, nil), f)
		}
	}
}

// compareVariants runs further tests to compare a failure with, until it has enough or ctx ends. These tests are not
// part of the result, so an error ends them without being reported.
func (s *shrinker) compareVariants(ctx context.Context, f *reports.Failure) {
	original, err := trial.LoadTest(harness.Directory(f.Run.Dir))
	// The failures so far do not count, because the runs of shrinking may all have one seed.
	before, _, passedBefore := s.ledger.compared.counts(f)
	everyTestFails := !original.Faults.HasFaults() && passedBefore == 0
	if err != nil || s.subject.OnlyRules != nil || everyTestFails {
		return
	}
	original.Plan.Runs = s.subject.Plan.Runs
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wanted := s.subject.Timing.ComparedFailures
	for n := 0; n < variantsPerFailure*wanted && s.runner.testers.await(ctx); n++ {
		failed, families, passed := s.ledger.compared.counts(f)
		lacksFailed := failed < before+wanted
		// A script cannot be shrunk, so only other tests that fail show which of its moves matter.
		lacksOthers := passed < passedPerFailure*wanted || f.Rule != "" && families < wantedFamilies
		if !lacksFailed && !lacksOthers {
			break
		}
		turn := n % turns
		if !lacksFailed {
			turn = neighbourTurn + n%2
		}
		if !lacksOthers || s.ledger.result.Calibration == nil {
			turn = variantTurn
		}
		keepsSeed := n/turns%variants.SimilarShare == 1
		next, resembled, err := s.nextToCompare(f, original, turn, keepsSeed)
		if err != nil {
			break
		}
		s.runner.testers.start(func() error {
			o, err := s.runner.run(ctx, next)
			if err != nil {
				cancel()
				return nil
			}
			s.ledger.addToComparison(o, observe(o, nil), resembled)
			discard(o.Run.Dir)
			return nil
		})
	}
	// Only an earlier test can have returned an error, and the result has that already.
	_ = s.runner.testers.group.Wait()
}

// For each failed test that a comparison needs, it needs passedPerFailure passed tests. It runs at most
// variantsPerFailure tests to get them.
const (
	passedPerFailure   = 2
	variantsPerFailure = 6
)

// wantedFamilies is the number of different scripts or drawn tests that a comparison wants to see fail.
const wantedFamilies = 4

// The kinds of tests for a comparison take turns.
const (
	variantTurn = iota
	neighbourTurn
	drawnTurn
	turns
)

// nextToCompare returns a test for the comparison with a failure, and that failure if the test resembles it. The
// variants of a script have all its moves in common, so its neighbours in the table of cells are tried too.
func (s *shrinker) nextToCompare(
	f *reports.Failure, failed trial.Test, turn int, keepsSeed bool,
) (next trial.Test, resembled *reports.Failure, err error) {
	switch turn {
	case drawnTurn:
		drawnTest, err := s.ledger.next(s.drawn)
		if err != nil {
			return next, nil, err
		}
		return *drawnTest, nil, nil
	case neighbourTurn:
		if neighbour, has := s.cells.NeighbourOf(f.Rule); has {
			return neighbour, f, nil
		}
	}
	return variants.Of(s.subject, failed, keepsSeed), f, nil
}

// explainAll adds to the run of each failure what its tests have in common, and writes its reports again.
func (s *shrinker) explainAll() {
	for i := range s.ledger.result.Failures {
		f := &s.ledger.result.Failures[i]
		if f.Checker == trial.StartChecker {
			continue
		}
		shared := contrast.Shared(failedTest(f.Run, ""), s.ledger.compared.failedLike(f), &s.ledger.compared.passed)
		if len(shared) == 0 {
			continue
		}
		if err := saveShared(harness.Directory(f.Run.Dir), shared); err != nil {
			s.ledger.note("what the failed tests have in common was not saved: %v", err)
		} else if err := redescribe(f, harness.Directory(f.Run.Dir)); err != nil {
			s.ledger.note("a report was not written: %v", err)
		}
	}
}

// maxSharedLine is the number of characters of a line that a run keeps.
const maxSharedLine = 200

// saveShared adds events to the facts of a run, and to its title.
func saveShared(dir harness.Directory, shared []evidence.SharedEvent) error {
	facts, factsErr := rundir.LoadFacts(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(factsErr, judgementErr); err != nil {
		return err
	}
	members, _ := peerlog.Load(string(dir))
	hidden := mask.Of(dir.Plan(), dir.System())
	for i := range shared {
		line := excerpt.Untimed(hidden.Text(excerpt.Plain(shared[i].Line)))
		shared[i].Line = words.SafeLine(members.Name(line), maxSharedLine)
	}
	facts.Shared = shared
	judgement.Title = verdict.WithSharedEvent(judgement.Title, shared)
	return errors.Join(facts.Save(dir), rundir.SaveJudgement(dir, judgement))
}
