package bisect

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/search/contrast"
)

// This file decides what the tests of a commit prove.

const (
	// significance is the highest p-value at which two commits count as different.
	significance = 0.001
	// safetyFactor multiplies the passes that significance demands, because an innocent commit can make an older bug
	// somewhat more frequent.
	safetyFactor = 2
	// minRateRatio is how many times as often one commit must fail as another to fail far more often.
	minRateRatio = 4
	// nearlyAll is the share of failed variants from which a commit is named before its parent is tested thoroughly.
	nearlyAll = 0.9
	// hidingSignificance is the highest p-value at which a parent has more inconclusive tests than its child. It is higher
	// than significance, because this suspicion only keeps a commit from being named.
	hidingSignificance = 0.02
)

// A tally counts the tests of one commit.
//
// Only variants with new seeds are counted, because only they have the same chance with every commit that has the bug.
// A test that has failed before fails again as long as no edit changes the order of events. Its passes would therefore
// accuse the last such edit.
type tally struct {
	// failed counts the variants that have failed like the run, and passed those that were decided without a violation.
	failed, passed int
	// inconclusive counts the other variants, for example those that another bug or a known finding has ended.
	inconclusive int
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
func (t *tally) hasBug() bool { return t.failed > 0 || t.hasFailedRepetition }

func (t *tally) decided() int { return t.failed + t.passed }

func (t *tally) failures() evidence.Share { return evidence.Share{With: t.failed, Of: t.decided()} }

// ofAll returns a count as a share of all variants, including the inconclusive ones.
func (t *tally) ofAll(count int) evidence.Share {
	return evidence.Share{With: count, Of: t.decided() + t.inconclusive}
}

// isCleared reports whether the commit has passed so many variants that it lacks a bug with the given failures.
func (t *tally) isCleared(failures evidence.Share) bool {
	if t.hasBug() || t.skipped != "" {
		return false
	}
	return contrast.Fisher(failures, evidence.Share{Of: t.passed / safetyFactor}) <= significance
}

// isThorough reports whether the commit has had enough variants to reveal a much rarer bug than that of its child.
func (t *tally) isThorough() bool { return t.passed >= thoroughVariants || t.spent >= thoroughTime }

// failsNearlyAlways reports whether the bug hardly depends on the timing of a test.
func (t *tally) failsNearlyAlways() bool { return float64(t.failed) >= nearlyAll*float64(t.decided()) }

// mayHide reports whether the inconclusive variants of a commit may be those in which a later commit fails. That
// happens if another bug strikes first in the same situation, and the later commit has only mended that one.
func (t *tally) mayHide(later *tally) bool {
	hasMoreInconclusive := contrast.Fisher(t.ofAll(t.inconclusive), later.ofAll(later.inconclusive)) <= hidingSignificance
	passesMore := contrast.Fisher(t.ofAll(t.passed), later.ofAll(later.passed)) <= significance
	return hasMoreInconclusive && !passesMore
}

// failsFarMoreThan reports whether the commit fails far more often than another, beyond chance.
func (t *tally) failsFarMoreThan(other *tally) bool {
	isFarMore := t.failed*other.decided() >= minRateRatio*other.failed*t.decided()
	return isFarMore && contrast.Fisher(t.failures(), other.failures()) <= significance
}

// String says what the commit has done, as in "fails 7 of 10 variants".
func (t *tally) String() string {
	switch {
	case t.skipped != "":
		return t.skipped
	case t.failed == 0 && t.hasFailedRepetition && t.passed == 0:
		return "fails a repeated test"
	case t.failed == 0 && t.hasFailedRepetition:
		return "fails a repeated test, but none of " + words.Plural(t.passed, "variant")
	}
	return fmt.Sprintf("fails %d of %s", t.failed, words.Plural(t.decided(), "variant"))
}
