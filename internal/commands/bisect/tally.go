package bisect

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
)

// A target is the one way of failing that a bisection follows. Two bugs can lose a write in the same test, so the kind
// of a failure alone would lead from one of them to the commit of the other.
type target struct {
	recurrence.Identity
	// isOpen is true while the next variant that shows a mechanism may supply one, because the run has shown none.
	isOpen bool
	// isLenient is true while similar failures count too. The evidence of a bug may show its mechanism in only one
	// failure of ten, so waiting for that at each commit would take ten times as long. The first failing commit must
	// still show it.
	isLenient bool
}

// newTarget returns the target for a failure. The words of a crash identify it, whatever fault has preceded it.
func newTarget(shown recurrence.Identity) *target {
	if shown.Exit != "" {
		shown.Mechanism = ""
	}
	isOpen := shown.Exit == "" && shown.Mechanism == "" && shown.Kind != recurrence.NoStart
	return &target{Identity: shown, isOpen: isOpen, isLenient: true}
}

// matches reports whether a test has failed in the way that is followed.
func (t *target) matches(way recurrence.Identity) bool {
	if t.Mechanism != "" {
		return way.Mechanism == t.Mechanism
	}
	return t.Matches(way) && (t.Exit != "" || way.Mechanism == "")
}

// A tally counts the tests of one commit.
type tally struct {
	recurrence.Counts
	// followed is shared by the tallies of a search.
	followed *target
	// exact counts the failed variants that match it.
	exact int
	// similarWays has one similar failure for each of their mechanisms.
	similarWays []results.Symptom
	// wasDemanded is true if the commit has had further variants in order to show the followed way.
	wasDemanded bool
	// example says how the last inconclusive variant has ended.
	example string
	// hasFailedRepetition is true if a test with the seed of an earlier failure has failed like the run.
	// hasExactRepetition is true if that has matched the followed way.
	hasFailedRepetition, hasExactRepetition bool
	// spent is the time for the tests, without the builds.
	spent time.Duration
	// skipped says why the commit cannot be tested, as in "does not build". It is empty if the commit can.
	skipped string
}

// addVariant counts a variant. If it has a symptom of the failure, way says how it has failed. addVariant reports
// whether it is inconclusive all the same, because that is only similar to the way that is followed.
func (t *tally) addVariant(answer recurrence.Answer, way recurrence.Identity) (isSimilar bool) {
	t.Add(answer)
	if answer != recurrence.Fails {
		return false
	}
	if t.followed.isOpen && way.Mechanism != "" && t.followed.Matches(way) {
		t.followed.Identity = way
		t.followed.isOpen = false
		t.exact = 0
	}
	if t.followed.matches(way) {
		t.exact++
		return false
	}
	if way.Mechanism != "" && !slices.Contains(t.similarWays, results.Symptom(way)) {
		t.similarWays = append(t.similarWays, results.Symptom(way))
	}
	if !t.followed.isLenient {
		t.narrow()
	}
	return !t.followed.isLenient
}

// addFailedRepetition records that a test with the seed of an earlier failure has had a symptom of the failure.
func (t *tally) addFailedRepetition(way recurrence.Identity) {
	t.hasExactRepetition = t.hasExactRepetition || t.followed.matches(way)
	t.hasFailedRepetition = t.hasExactRepetition || t.followed.isLenient
}

// exactCounts returns the counts as they are if only the followed way of failing is a failure.
func (t *tally) exactCounts() recurrence.Counts {
	similar := t.Failed - t.exact
	return recurrence.Counts{
		Failed: t.exact, Passed: t.Passed, Inconclusive: t.Inconclusive + similar, Similar: t.Similar + similar,
	}
}

// addEarlier begins a tally of a lenient search with the exact counts of earlier bisections.
func (t *tally) addEarlier(c results.VariantCounts) {
	t.exact = c.Failed
	t.Counts = recurrence.Counts{Failed: c.Failed + c.Similar, Passed: c.Passed, Inconclusive: c.Inconclusive - c.Similar}
	t.example = "in an earlier bisection"
}

// narrow makes the similar failures inconclusive.
func (t *tally) narrow() {
	t.Counts = t.exactCounts()
	t.hasFailedRepetition = t.hasExactRepetition
}

// showsWay reports whether any test has failed in the very way that is followed.
func (t *tally) showsWay() bool { return t.exact > 0 || t.hasExactRepetition }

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
