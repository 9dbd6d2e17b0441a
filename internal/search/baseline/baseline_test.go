package baseline

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// shareOfNew returns the share of the comparisons that call a finding new, if a variant fails with the probability
// inCopy in the working copy, and with inRelease in the release.
func shareOfNew(inCopy, inRelease float64) float64 {
	const (
		// comparisons is large enough to measure a share of a few in a thousand.
		comparisons = 2000
		// maxVariants stands for the end of the search's budget.
		maxVariants = 100
		// repeatedTests failed only with the working copy, so each comparison begins with a suspicion.
		repeatedTests = 8
	)
	random := rand.New(rand.NewPCG(1, 0))
	found := 0
	for range comparisons {
		e := Evidence{Repeated: repeatedTests}
		for e.IsSuspicious() && !e.IsNew() && e.Variants < maxVariants {
			e.Variants++
			if random.Float64() < inCopy {
				e.InCopy++
			}
			if random.Float64() < inRelease {
				e.InRelease++
			}
		}
		if e.IsNew() {
			found++
		}
	}
	return float64(found) / comparisons
}

func TestEqualProgramsSeldomGiveANewFinding(t *testing.T) {
	// The bound exceeds the significance, because a comparison asks again after each variant.
	const maxShare = 0.005
	for _, both := range []float64{0, 0.02, 0.1, 0.3, 0.6, 1} {
		t.Run(fmt.Sprintf("probability=%v", both), func(t *testing.T) {
			if share := shareOfNew(both, both); share > maxShare {
				t.Errorf("the finding is new in %v of the comparisons, want at most %v", share, maxShare)
			}
		})
	}
}

func TestAWorkingCopyThatFailsFarMoreOftenGivesANewFinding(t *testing.T) {
	// A comparison gives up if its first variants all pass, so it may miss a difference.
	const minShare = 0.9
	for _, c := range []struct{ inCopy, inRelease float64 }{
		{inCopy: 1, inRelease: 0},
		{inCopy: 0.3, inRelease: 0},
		{inCopy: 0.8, inRelease: 0.05},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			if share := shareOfNew(c.inCopy, c.inRelease); share < minShare {
				t.Errorf("the finding is new in %v of the comparisons, want at least %v", share, minShare)
			}
		})
	}
}

func TestAFewFailuresSufficeAtTheEndOnlyIfTheReleaseNeverFailed(t *testing.T) {
	for e, want := range map[Evidence]bool{
		{Repeated: 1, Variants: 5, InCopy: 5}:               true,
		{Repeated: 1, Variants: 5, InCopy: 1}:               false,
		{Repeated: 1, Variants: 5, InCopy: 5, InRelease: 1}: false,
		{Repeated: 1, Shared: 1, Variants: 5, InCopy: 5}:    false,
	} {
		t.Run(fmt.Sprintf("%+v", e), func(t *testing.T) {
			if got := e.IsOnlyInCopy(); got != want {
				t.Errorf("IsOnlyInCopy() = %t, want %t", got, want)
			}
		})
	}
}
