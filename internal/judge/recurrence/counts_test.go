package recurrence

import (
	"fmt"
	"math/rand/v2"
	"strings"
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
	answer := func(failureRate float64) Answer {
		if random.Float64() < failureRate {
			return Fails
		}
		return Passes
	}
	found := 0
	for range comparisons {
		e := Comparison{Repeated: repeatedTests}
		for e.IsSuspicious() && !e.IsNew() && e.Variants() < maxVariants {
			e.Copy.Add(answer(inCopy))
			e.Release.Add(answer(inRelease))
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
	five := func(failed int) Counts { return Counts{Failed: failed, Passed: 5 - failed} }
	for e, want := range map[Comparison]bool{
		{Repeated: 1, Copy: five(5), Release: five(0)}:                 true,
		{Repeated: 1, Copy: five(1), Release: five(0)}:                 false,
		{Repeated: 1, Copy: five(5), Release: five(1)}:                 false,
		{Repeated: 1, Shared: 1, Copy: five(5), Release: five(0)}:      false,
		{Repeated: 1, Copy: five(5), Release: Counts{Inconclusive: 5}}: false,
	} {
		t.Run(fmt.Sprintf("%+v", e), func(t *testing.T) {
			if got := e.IsOnlyInCopy(); got != want {
				t.Errorf("IsOnlyInCopy() = %t, want %t", got, want)
			}
		})
	}
}

func TestTheAssuranceFollowsTheRuleOfThree(t *testing.T) {
	for passed, want := range map[int]string{0: "", 4: "", 15: "one variant in 5 ", 300: "one variant in 100 "} {
		if got := Assurance(passed); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("after %d variants the assurance is %q, want %q in it", passed, got, want)
		}
	}
}
