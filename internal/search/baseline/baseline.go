// Package baseline decides whether a working copy meets a known bug far more often than its release, in which case the
// finding is new.
//
// That a test fails only with the working copy proves little: any edit changes the order of goroutines, and the test
// was chosen because it failed. Its variants are not chosen like that, so the decision rests on them.
package baseline

import (
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/search/contrast"
)

// Evidence is what the tests of one known finding have shown.
type Evidence struct {
	// Repeated counts the tests of the search that were repeated with the release, and Shared those that failed again.
	Repeated, Shared int
	// Variants counts the variants that ran with both programs. InCopy and InRelease count how many of them failed with
	// each.
	Variants, InCopy, InRelease int
}

const (
	// A finding is new only if the working copy fails at least minFailureRatio times as often as the release.
	minFailureRatio = 4
	// significance is the highest p-value at which a finding is new. It is low because a search checks several findings
	// after each variant. If the release never fails, the working copy reaches it with seven failures in seven
	// variants, or with about ten failures in many variants.
	significance = 0.001
	// maxInitialVariants bounds the variants that a finding gets before the working copy has failed in any of them.
	maxInitialVariants = 10
	// variantsPerFailure is the number of further variants that each failure of the working copy earns.
	variantsPerFailure = 10
	// minOwnFailures is the number of failures of the working copy that make a finding new when the comparison ends, if
	// the release has had none. Equal programs give the working copy five of five failures in at most 1 of 32 cases.
	minOwnFailures = 5
)

// IsNew reports whether the working copy fails far more often, beyond chance.
func (e Evidence) IsNew() bool {
	return e.InCopy >= minFailureRatio*e.InRelease && e.pValue() <= significance
}

// IsSuspicious reports whether further variants may soon show that the finding is new.
func (e Evidence) IsSuspicious() bool {
	// The repeated tests count here, unlike in IsNew, because a suspicion only gives the comparison more time. Each of
	// them has failed with the working copy.
	isFarMore := e.InCopy+e.Repeated >= minFailureRatio*(e.InRelease+e.Shared)
	// Each failure of the working copy earns further variants, beyond the initial ones. Every finding gets one of
	// those, and another one for each repeated test.
	initialVariants := min(1+e.Repeated, maxInitialVariants)
	allowedVariants := initialVariants + variantsPerFailure*e.InCopy
	return isFarMore && e.Variants < allowedVariants
}

// IsOnlyInCopy reports whether the finding is new because the release has never failed. It needs fewer variants than
// [Evidence.IsNew], so ask only once, when the comparison ends.
func (e Evidence) IsOnlyInCopy() bool { return e.InCopy >= minOwnFailures && e.InRelease+e.Shared == 0 }

// pValue returns the probability that the working copy would have at least its number of the failures if both programs
// were the same.
func (e Evidence) pValue() float64 {
	inCopy := evidence.Share{With: e.InCopy, Of: e.Variants}
	return contrast.Fisher(inCopy, evidence.Share{With: e.InRelease, Of: e.Variants})
}
