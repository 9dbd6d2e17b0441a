package bisect

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// estimateFailures is the number of failures of the bad commit from which the rate is first estimated.
	estimateFailures = 3
	// screenFailures is the number of failures that a commit with the bug would have had, on average, when the bisection
	// takes it for good. That is wrong once in twenty times, which the confirmation notices.
	screenFailures = 3
	// confirmFailures is the number of failures with which the first failing commit is measured. With more or fewer of
	// them, that commit and its parent together need more variants.
	confirmFailures = 7
	// progressInterval is the time between two lines about a commit that is still being tested.
	progressInterval = 30 * time.Second
	// A parent that is cleared continues until it has passed [recurrence.MaxPasses] variants, or has had thoroughTime.
	// That reveals a bug which the child has only made much more frequent.
	thoroughTime = time.Minute
)

// limits keep one commit from using up the whole budget.
type limits struct {
	// measure is the time for finding the failures of a commit, and screen the time for one step of the bisection.
	measure, screen time.Duration
	// unfailed is the number of passes after which the bad commit counts as not failing.
	unfailed int
	// inconclusive is the number of inconclusive variants for each decided one at which a commit is skipped.
	inconclusive int
}

// limitsOf returns the limits of a search with a budget. A real test takes about a hundred times as long as a
// simulation, so it gets lower counts.
func limitsOf(budget time.Duration, isReal bool) limits {
	l := limits{measure: budget / 4, screen: budget / 12, unfailed: 1000, inconclusive: 40}
	if isReal {
		l.unfailed = 50
		l.inconclusive = 10
	}
	return l
}

// A testFunc adds tests of a commit to its tally, until isDone returns true or ctx ends. Its error says why the commit
// cannot be tested, in words that follow the name of the commit.
type testFunc func(ctx context.Context, commit string, t *tally, isDone func() bool) error

// A search chooses the commits to test, and how long.
type search struct {
	history *history
	runner  testFunc
	limits  limits
	out     io.Writer

	tallies map[string]*tally
	// failing has the commits with the bug. Each is an ancestor of the one before it.
	failing []string
	// screened has the commits that the bisection takes for good, although they may have passed by chance.
	screened map[string]bool
}

func newSearch(h *history, runner testFunc, l limits, out io.Writer) *search {
	return &search{
		history: h, runner: runner, limits: l, out: out,
		tallies: make(map[string]*tally), screened: make(map[string]bool),
	}
}

// runAfter is like run, but begins with the variants of earlier bisections, and returns the sum in the result.
func (s *search) runAfter(ctx context.Context, earlier map[string]reports.VariantCounts) *Result {
	for commit, counts := range earlier {
		s.tallies[commit] = &tally{Counts: recurrence.Counts(counts), example: "in an earlier bisection"}
	}
	result := s.run(ctx)
	result.Variants = make(map[string]reports.VariantCounts)
	for commit, t := range s.tallies {
		// The reason for skipping a commit may be gone by the next bisection.
		if t.Decided() > 0 && t.skipped == "" {
			result.Variants[commit] = reports.VariantCounts(t.Counts)
		}
	}
	if len(earlier) > 0 && result.Outcome == Found {
		result.Notes = append(result.Notes, "these counts include the variants of earlier bisections")
	}
	return result
}

// run narrows the commits down until nothing is left to learn, or ctx ends.
func (s *search) run(ctx context.Context) *Result {
	bad := s.tallyOf(s.history.bad)
	s.test(ctx, s.history.bad, func() bool {
		return bad.Failed >= estimateFailures || bad.Passed >= s.limits.unfailed || bad.spent >= s.limits.measure
	})
	if !bad.hasBug() {
		return s.notReproduced(ctx)
	}
	// The good commit comes first, because a rare bug that a search has just found is often an old one.
	s.screen(ctx, s.history.good)
	for ctx.Err() == nil && s.history.has(s.first()) {
		suspects := s.history.suspects(s.first(), func(commit string) bool { return s.screened[commit] })
		untested := lists.Filter(suspects[1:], func(commit string) bool { return s.tallyOf(commit).skipped == "" })
		if len(untested) > 0 {
			s.screen(ctx, untested[len(untested)/2])
		} else if s.confirm(ctx, suspects) {
			break
		}
	}
	result := s.conclude(ctx)
	result.BadFailures = bad.Failed
	result.GoodPasses = s.tallyOf(s.history.good).Passed
	return result
}

// first returns the oldest commit that is known to have the bug.
func (s *search) first() string { return s.failing[len(s.failing)-1] }

func (s *search) tallyOf(commit string) *tally {
	if s.tallies[commit] == nil {
		s.tallies[commit] = new(tally)
	}
	return s.tallies[commit]
}

// allFailures returns the failures of all commits with the bug together.
func (s *search) allFailures() (all evidence.Share) {
	for _, commit := range s.failing {
		all.With += s.tallies[commit].Failed
		all.Of += s.tallies[commit].Decided()
	}
	return all
}

// test tests a commit until isDone returns true. It skips a commit that does not build or whose tests decide nothing.
func (s *search) test(ctx context.Context, commit string, isDone func() bool) {
	t := s.tallyOf(commit)
	if t.skipped == "" && !isDone() && ctx.Err() == nil {
		s.addVariants(ctx, commit, isDone)
	}
	if t.hasBug() && !slices.Contains(s.failing, commit) {
		s.failing = append(s.failing, commit)
	}
}

// addVariants runs the tests of a commit that needs more of them, and prints its tally.
func (s *search) addVariants(ctx context.Context, commit string, isDone func() bool) {
	t := s.tallyOf(commit)
	isFutile := func() bool { return t.Inconclusive >= s.limits.inconclusive*(1+t.Decided()) }
	reported := t.spent
	err := s.runner(ctx, commit, t, func() bool {
		if t.spent >= reported+progressInterval {
			reported = t.spent
			fmt.Fprintf(s.out, "%s: %s so far\n", s.history.commits[commit], t)
		}
		return isDone() || isFutile()
	})
	switch {
	case t.hasBug():
	case ctx.Err() != nil:
		return
	case err != nil:
		t.skipped = err.Error()
	case isFutile():
		t.skipped = "ends its tests in another way (" + t.example + ")"
	}
	others := ""
	if t.Inconclusive > 0 && t.skipped == "" {
		others = fmt.Sprintf("; %d more ended in another way, such as: %s", t.Inconclusive, t.example)
	}
	fmt.Fprintf(s.out, "%s: %s%s\n", s.history.commits[commit], t, others)
}

// screen is one step of the bisection. It tests a commit until its first failure, or until it is probably good.
func (s *search) screen(ctx context.Context, commit string) {
	t := s.tallyOf(commit)
	rate := s.allFailures()
	s.test(ctx, commit, func() bool {
		// If only repeated tests have failed, the rate is taken to be one in all the variants so far.
		hasPassedEnough := t.Passed*max(1, rate.With) >= screenFailures*max(1, rate.Of)
		return t.hasBug() || hasPassedEnough || t.spent >= s.limits.screen
	})
	s.screened[commit] = !t.hasBug() && t.skipped == ""
}

// confirm measures the first failing commit, and then tries to clear the commits that precede the suspects. It returns
// false if one of them turns out to have the bug or to be of no use, so that the bisection must continue.
func (s *search) confirm(ctx context.Context, suspects []string) (isFinal bool) {
	first := s.tallyOf(s.first())
	s.test(ctx, s.first(), func() bool { return first.Failed >= confirmFailures || first.spent >= s.limits.measure })
	if first.Failed < estimateFailures {
		// No affordable number of passes could clear a commit.
		return true
	}
	for _, commit := range s.history.parentsOf(suspects) {
		t := s.tallyOf(commit)
		s.test(ctx, commit, func() bool {
			return t.hasBug() || t.isThorough() && t.isCleared(first.Failures())
		})
		if t.hasBug() {
			// The bug is rarer than it seemed, so the other commits may have passed by chance too.
			clear(s.screened)
			return false
		}
		if t.skipped == "" && t.MayHide(first.Counts) {
			t.skipped = "often ends its tests in another way, which may hide the failure (" + t.example + ")"
		}
		if t.skipped != "" && s.screened[commit] {
			delete(s.screened, commit)
			return false
		}
	}
	return true
}

// A tally counts the tests of one commit.
type tally struct {
	recurrence.Counts
	// example says how the last inconclusive variant has ended.
	example string
	// hasFailedRepetition is true if a test with the seed of an earlier failure has failed like the run.
	hasFailedRepetition bool
	// spent is the time for the tests, without the builds.
	spent time.Duration
	// skipped says why the commit cannot be tested, as in "does not build". It is empty if the commit can.
	skipped string
}

// hasBug reports whether any test has failed like the run.
func (t *tally) hasBug() bool { return t.Failed > 0 || t.hasFailedRepetition }

// isCleared reports whether the commit has passed so many variants that it lacks a bug with the given failures.
func (t *tally) isCleared(failures evidence.Share) bool {
	return !t.hasBug() && t.skipped == "" && t.Lacks(failures)
}

// isThorough reports whether the commit has had enough variants to reveal a much rarer bug than that of its child.
func (t *tally) isThorough() bool { return t.Passed >= recurrence.MaxPasses || t.spent >= thoroughTime }

// String says what the commit has done, as in "fails 7 of 10 variants".
func (t *tally) String() string {
	switch {
	case t.skipped != "":
		return t.skipped
	case t.Failed == 0 && t.hasFailedRepetition && t.Passed == 0:
		return "fails a repeated test"
	case t.Failed == 0 && t.hasFailedRepetition:
		return "fails a repeated test, but none of " + words.Plural(t.Passed, "variant")
	}
	return fmt.Sprintf("fails %d of %s", t.Failed, words.Plural(t.Decided(), "variant"))
}
