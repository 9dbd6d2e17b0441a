package recurrence

import (
	"math"

	"fmt"

	"github.com/capsize-raft/capsize/internal/record/evidence"
)

const (
	// significance is the highest probability with which chance may explain a result. It is low because callers ask
	// again after each test.
	significance = 0.001
	// hidingSignificance is higher, because [Counts.MayHide] only keeps a commit from being named.
	hidingSignificance = 0.02
	// safetyFactor multiplies the passes that significance demands, because an innocent commit can make an older bug
	// somewhat more frequent.
	safetyFactor = 2
	// farMore is how many times as often one program must fail as another to fail far more often.
	farMore = 4
	// A failure is gone after at least MinPasses and at most MaxPasses tests. The rarest bugs of ci/compat fail about one
	// variant in eighty, which MaxPasses finds 39 times in 40.
	MinPasses = 12
	MaxPasses = 300
	// maxRepetitions bounds how often shrinking repeats one case, however rarely the test fails.
	maxRepetitions = 20
)

// Counts adds up the answers of the variants of a test with one program. The variants must have new seeds, because a
// test that has failed before fails again as long as no edit changes the order of events.
type Counts struct {
	Failed, Passed, Inconclusive int
	// Similar counts the inconclusive tests that have a symptom of the failure, but have shown it in another way.
	Similar int
}

// Add counts a test. Another failure is inconclusive, because it may have struck first.
func (c *Counts) Add(answer Answer) {
	switch answer {
	case Fails:
		c.Failed++
	case Passes:
		c.Passed++
	case Inconclusive, FailsOtherwise:
		c.Inconclusive++
	}
}

// Decided returns the number of tests that have failed or passed.
func (c Counts) Decided() int { return c.Failed + c.Passed }

// Failures returns the failed tests as a share of the decided ones.
func (c Counts) Failures() evidence.Share { return evidence.Share{With: c.Failed, Of: c.Decided()} }

// IsFarMoreThan reports whether the program fails far more often than another, beyond chance.
func (c Counts) IsFarMoreThan(other Counts) bool {
	isFarMore := c.Failed*other.Decided() >= farMore*other.Failed*c.Decided()
	return isFarMore && evidence.Fisher(c.Failures(), other.Failures()) <= significance
}

// Lacks reports whether the program has passed so many tests that it lacks a bug with the given failures.
func (c Counts) Lacks(failures evidence.Share) bool {
	return c.Failed == 0 && evidence.Fisher(failures, evidence.Share{Of: c.Passed / safetyFactor}) <= significance
}

// MayHide reports whether the inconclusive tests of a program may be those in which a later one fails. That happens if
// another bug strikes first in the same situation, and the later program has only mended that one. A single
// similar failure is reason enough to ask, because one bug can show in several ways.
func (c Counts) MayHide(later Counts) bool {
	ofAll := func(c Counts, n int) evidence.Share { return evidence.Share{With: n, Of: c.Decided() + c.Inconclusive} }
	hasMore := evidence.Fisher(ofAll(c, c.Inconclusive), ofAll(later, later.Inconclusive)) <= hidingSignificance
	passesMore := evidence.Fisher(ofAll(c, c.Passed), ofAll(later, later.Passed)) <= significance
	return (hasMore || c.Similar > 0) && !passesMore
}

// PassesNeeded returns how many tests must pass in a row to show that a bug with these counts is gone.
// By Laplace's rule of succession, the next test of the bug passes with the probability (passed+1)/(decided+2).
func (c Counts) PassesNeeded() (passes int) {
	for chance := 1.0; chance > significance && passes < MaxPasses; passes++ {
		chance *= float64(c.Passed+passes+1) / float64(c.Decided()+passes+2)
	}
	return max(MinPasses, passes)
}

// Assurance says what a number of variants without a failure show so far. It returns "" if they are too few to show
// anything.
func Assurance(passed int) string {
	const doubt = 0.05
	// A bug that fails one variant in n passes them all with the probability (1-1/n)^passed.
	rarest := int(1 / (1 - math.Pow(doubt, 1/float64(passed))))
	if passed == 0 || rarest < 2 {
		return ""
	}
	return fmt.Sprintf("a bug that fails one variant in %d would have shown with a probability of 95 %%", rarest)
}

// Repetitions returns how often shrinking repeats a smaller case, so that it notices with some confidence if that fails
// as often as the present one. runs is the number of runs that the present case needed to fail, or 0 if it has not run.
func Repetitions(runs int, confidence float64) int {
	if runs == 0 {
		return maxRepetitions
	}
	rate := 2 / float64(runs+2) // Laplace's estimate after one failure
	return min(maxRepetitions, int(math.Ceil(math.Log(1-confidence)/math.Log(1-rate))))
}

// Comparison says whether a working copy has a failure far more often than its release, in which case it is new. That
// one test fails only with the working copy proves little, because it was chosen for that. So the variants decide.
type Comparison struct {
	// Repeated counts the tests of the search that were repeated with the release, and Shared those that failed again.
	Repeated, Shared int
	// Copy and Release count the variants that ran with both programs.
	Copy, Release Counts
}

const (
	// maxInitialVariants bounds the variants that a finding gets before the working copy has failed in any of them.
	maxInitialVariants = 10
	// variantsPerFailure is the number of further variants that each failure of the working copy earns.
	variantsPerFailure = 10
	// minOwnFailures is the number of failures of the working copy that make a finding new when the comparison ends, if
	// the release has had none. Equal programs give the working copy five of five failures in at most 1 of 32 cases.
	minOwnFailures = 5
)

// Variants returns the number of variants that ran with both programs.
func (c Comparison) Variants() int { return c.Copy.Decided() + c.Copy.Inconclusive }

// IsNew reports whether the working copy fails far more often, beyond chance.
func (c Comparison) IsNew() bool { return c.Copy.IsFarMoreThan(c.Release) }

// IsSuspicious reports whether further variants may soon show that the finding is new.
func (c Comparison) IsSuspicious() bool {
	// The repeated tests count here, unlike in IsNew, because a suspicion only gives the comparison more time. Each of
	// them has failed with the working copy.
	isFarMore := c.Copy.Failed+c.Repeated >= farMore*(c.Release.Failed+c.Shared)
	// Each failure of the working copy earns further variants, beyond the initial ones. Every finding gets one of
	// those, and another one for each repeated test.
	initialVariants := min(1+c.Repeated, maxInitialVariants)
	allowedVariants := initialVariants + variantsPerFailure*c.Copy.Failed
	return isFarMore && c.Variants() < allowedVariants
}

// IsOnlyInCopy reports whether the finding is new because the release has never failed. It needs fewer variants than
// [Comparison.IsNew], so ask only once, when the comparison ends.
func (c Comparison) IsOnlyInCopy() bool {
	return c.Copy.Failed >= minOwnFailures && c.Release.Failed+c.Shared == 0 && c.Release.Passed > 0
}
