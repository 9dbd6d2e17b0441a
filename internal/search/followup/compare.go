package followup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
	"golang.org/x/sync/errgroup"
)

// This file explains a failure by what its tests have in common, and the passed tests lack. A variant is a test that
// was made to resemble a failed one. A family is a group of failed tests with a common origin; see [comparedFamily].

// A Contrast has the tests of a search for [sharedEvents]. Its zero value is empty, and it is safe for concurrent use.
type Contrast struct {
	mu     sync.Mutex
	passed contrastTests
	// similar counts the passed tests that were made to resemble a failed one.
	similar int
	// failed groups the failed tests by the kind and the cause of their failure.
	failed map[string]*contrastTests
}

// failedLike returns the tests that have failed in the same way as f, and creates the set if there is none yet. The
// caller holds c.mu.
//
// Tests with several Raft groups are kept apart, because their timelines show no leaders.
func (c *Contrast) failedLike(f *results.Failure) *contrastTests {
	key := f.Kind + " " + f.Cause
	if hasGroups(f.Run) {
		key += " with groups"
	}
	if c.failed == nil {
		c.failed = make(map[string]*contrastTests)
	}
	if c.failed[key] == nil {
		c.failed[key] = new(contrastTests)
	}
	return c.failed[key]
}

// counts returns the numbers of tests that have failed like f, of their families, and of the tests that have passed.
func (c *Contrast) counts(f *results.Failure) (failed, families, passed int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failedLike(f).Len(), c.failedLike(f).Families(), c.passed.Len()
}

// addFailed adds a test that has ended with the failure f.
func (c *Contrast) addFailed(f *results.Failure, family string) {
	test := failedTest(reports.RunOf(f.Run), family)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failedLike(f).Add(test)
}

// addPassed adds a test that has passed, if there is room for it. isSimilar is true if the test was made to resemble a
// failed one.
func (c *Contrast) addPassed(o *trial.Outcome, isSimilar bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.passed.IsFull() {
		return
	}
	if isSimilar {
		if c.similar >= max(minSimilar, c.passed.Len()/passedPerSimilar) {
			return
		}
		c.similar++
	}
	c.passed.Add(passedTest(reports.RunOf(o.Run), o.Lines))
}

// sharedEvents returns the events that the tests with the failure f have in common, and that the passed tests lack.
func (c *Contrast) sharedEvents(f *results.Failure) []evidence.SharedEvent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return sharedEvents(failedTest(reports.RunOf(f.Run), ""), c.failedLike(f), &c.passed)
}

// Add adds a test that has failed, or that has passed to its end and without a known finding. resembled is the failure
// that the test was made to resemble, or nil.
func (c *Contrast) Add(o *trial.Outcome, resembled *results.Failure) {
	violation := o.CountedViolation()
	if o.IsSuspect(violation) {
		// The load of the machine may explain the violation, so the test has neither failed nor passed.
		return
	}
	if violation == nil {
		if o.Decided() && !o.Facts.Interrupted && !o.HasKnown() {
			c.addPassed(o, resembled != nil)
		}
		return
	}
	failure := tally.FailureOf(o.Judgement, violation)
	failure.Run = o.Run
	if resembled != nil && failure.Checker == resembled.Checker {
		// The test joins the failure that it resembles even if its kind differs, because one bug can have several
		// symptoms, such as a stale read and a lost write.
		failure.Kind = resembled.Kind
	}
	c.addFailed(&failure, comparedFamily(o, resembled != nil))
}

// comparedFamily names the family of a failed test. The tests of one script form a family, and so do the other tests
// that were made to resemble a failure. Any further test is a family of its own.
func comparedFamily(o *trial.Outcome, isSimilar bool) string {
	if isSimilar {
		return cmp.Or(o.Rule(), "variants")
	}
	return cmp.Or(o.Rule(), o.Run.Dir)
}

// The variants of a rare failure share its situation, but mostly pass. Too many of them would make that situation look
// ordinary, so they are limited to one for each passedPerSimilar passed tests. The first minSimilar are always added.
const (
	passedPerSimilar = 4
	minSimilar       = 3
)

// maxShrunkRuns bounds the runs of shrinking that are compared. They resemble each other, so more would outweigh the
// other tests.
const maxShrunkRuns = 24

// compareShrunk adds the runs that shrinking has left in dirs. If there are too many, it picks them at even distances.
func (s *Explainer) compareShrunk(f *results.Failure, dirs []string) {
	wanted := min(len(dirs), maxShrunkRuns)
	for i := range wanted {
		o, err := trial.LoadOutcome(rundir.Directory(dirs[i*len(dirs)/wanted]))
		if err != nil {
			// A run that was cut short may lack its files.
			continue
		}
		o.By = s.By
		o.Lines = coverage.CountLines(o.Run.Logs)
		s.Contrast.Add(o, f)
	}
}

// compareVariants runs further tests to compare a failure with, until it has enough or ctx ends. These tests are not
// part of the result, so an error ends them without being reported.
func (s *Explainer) compareVariants(ctx context.Context, f *results.Failure) {
	original, err := trial.LoadTest(rundir.Directory(f.Run.Dir))
	if err != nil {
		return
	}
	failedBefore, _, passedBefore := s.Contrast.counts(f)
	if !original.Faults.HasFaults() && passedBefore == 0 {
		// The system fails even without faults and has never passed, so there would be no passed test to compare with.
		return
	}
	original.Plan.Runs = s.Subject.Plan.Runs
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	maxTests := maxTestsPerFailure * s.Subject.Timing.ComparedFailures
	var running errgroup.Group
	running.SetLimit(s.MostAtOnce)
	for n := 0; n < maxTests && ctx.Err() == nil; n++ {
		lacksFailed, lacksContrast := s.comparisonLacks(f, failedBefore)
		if !lacksFailed && !lacksContrast {
			break
		}
		kinds := s.usefulKinds(lacksFailed, lacksContrast)
		next, resembled, err := s.nextToCompare(f, original, kinds[n%len(kinds)], keepsOriginalSeed(n))
		if err != nil {
			break
		}
		running.Go(func() error {
			o, err := s.Run(ctx, next)
			if err != nil {
				cancel()
				return err
			}
			s.Contrast.Add(o, resembled)
			trial.Discard(o.Run.Dir)
			return nil
		})
	}
	_ = running.Wait()
}

// comparisonLacks reports whether the comparison for f needs more tests that fail like it, and whether it needs more
// contrast, which means passed tests or failed tests of other families. The first failedBefore failures do not count,
// because they include the runs of shrinking, which may all have one seed.
func (s *Explainer) comparisonLacks(f *results.Failure, failedBefore int) (lacksFailed, lacksContrast bool) {
	wanted := s.Subject.Timing.ComparedFailures
	failed, families, passed := s.Contrast.counts(f)
	lacksPassed := passed < passedPerFailure*wanted
	// A script cannot be shrunk, so only other tests that fail show which of its moves matter.
	lacksFamilies := f.Rule != "" && families < wantedFamilies
	return failed-failedBefore < wanted, lacksPassed || lacksFamilies
}

// For each failed test that a comparison needs, it needs passedPerFailure passed tests. It runs at most
// maxTestsPerFailure tests to get them.
const (
	passedPerFailure   = 2
	maxTestsPerFailure = 6
)

// wantedFamilies is the number of different scripts or drawn tests that a comparison wants to see fail. With
// fewer, a move that they share by chance is more likely to be shown as the cause. More would cost further tests.
const wantedFamilies = 4

// A comparedKind says where a test for a comparison comes from.
type comparedKind int

const (
	// comparedVariant is a variant of the failed test.
	comparedVariant comparedKind = iota
	// comparedNeighbour is a neighbour of the failed script in the table of cells, or a variant if it has none.
	comparedNeighbour
	// comparedDrawn is a drawn test that has nothing to do with the failure.
	comparedDrawn
	// numComparedKinds is the number of the kinds above.
	numComparedKinds = iota
)

// usefulKinds returns the kinds of tests that can supply what a comparison lacks, in the order in which they take
// turns. Variants are the most likely to fail again. The other kinds are more likely to pass, or to add a family.
func (s *Explainer) usefulKinds(lacksFailed, lacksContrast bool) []comparedKind {
	switch {
	case s.NeighbourOf == nil:
		// The times of the other kinds follow from the calibration.
		return []comparedKind{comparedVariant}
	case lacksFailed && lacksContrast:
		return []comparedKind{comparedVariant, comparedNeighbour, comparedDrawn}
	case lacksContrast:
		return []comparedKind{comparedNeighbour, comparedDrawn}
	}
	return []comparedKind{comparedVariant}
}

// keepsOriginalSeed reports whether test number n of a comparison, from 0, keeps the seed of the failed test if it is a
// variant. One in [sources.SimilarOneIn] rounds does, beginning with the second: the tests 3 to 5, 12 to 14, and so
// on. A round has as many tests as there are kinds, so that the choice of the seed is independent of that of the kind.
func keepsOriginalSeed(n int) bool {
	round := n / numComparedKinds
	return round%sources.SimilarOneIn == 1
}

// nextToCompare returns a test for the comparison with a failure, and that failure if the test resembles it. The
// variants of a script have all its moves in common, so its neighbours in the table of cells are tried too.
func (s *Explainer) nextToCompare(
	f *results.Failure, failed trial.Test, kind comparedKind, keepsSeed bool,
) (next trial.Test, resembled *results.Failure, err error) {
	switch kind {
	case comparedDrawn:
		drawnTest, err := s.Draw()
		if err != nil {
			return next, nil, err
		}
		return *drawnTest, nil, nil
	case comparedNeighbour:
		if neighbour, has := s.NeighbourOf(f.Rule); has {
			return neighbour, f, nil
		}
	case comparedVariant:
		// The variant is made below, where it also replaces a missing neighbour.
	}
	return sources.VariantOf(s.Subject.Runner, failed, s.Subject.NextSeed(), keepsSeed), f, nil
}

// Explain adds to the run of each failure what its tests have in common, and writes its reports again.
func (s *Explainer) Explain(result results.Exploration) results.Exploration {
	result.Failures = slices.Clone(result.Failures)
	for i := range result.Failures {
		f := &result.Failures[i]
		if f.Checker == trial.StartChecker {
			// A start test has neither faults nor clients, so it cannot be compared with other tests.
			continue
		}
		shared := s.Contrast.sharedEvents(f)
		if len(shared) == 0 {
			continue
		}
		dir := rundir.Directory(f.Run.Dir)
		err := saveShared(dir, shared)
		if err == nil {
			err = trial.Redescribe(s.Subject.Runner, f, dir)
		}
		if err != nil {
			note := "what the failed tests have in common was not saved: " + err.Error()
			result.Notes = append(slices.Clip(result.Notes), note)
		}
	}
	return result
}

// maxSharedLine is the number of characters of a line that a run keeps.
const maxSharedLine = 200

// saveShared adds events to the facts of a run, and to its title. It rewrites their log lines for display.
func saveShared(dir rundir.Directory, shared []evidence.SharedEvent) error {
	facts, factsErr := rundir.LoadFacts(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(factsErr, judgementErr); err != nil {
		return err
	}
	// Only the names of the members are needed, and not their messages.
	members, _ := loglines.LoadPeerMessages(string(dir))
	hidden := mask.Of(dir.Plan(), dir.System())
	for i := range shared {
		line := excerpt.Untimed(hidden.Text(words.Uncoloured(shared[i].Line)))
		shared[i].Line = words.SafeLine(members.Name(line), maxSharedLine)
	}
	facts.Shared = shared
	judgement.Title = verdict.WithSharedEvent(judgement.Title, shared)
	return errors.Join(facts.Save(dir), rundir.SaveJudgement(dir, judgement))
}
