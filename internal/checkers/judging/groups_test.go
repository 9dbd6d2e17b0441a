package judging

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/check"
)

func TestAViolationThatAFaultExcusesDoesNotHideThatOfAnotherGroup(t *testing.T) {
	order := []check.Result{{Verdict: check.Valid, Skip: true}, {Verdict: check.Valid}, {Verdict: check.Unknown},
		{Verdict: check.Invalid, Beyond: "amnesia"}, {Verdict: check.Invalid}}
	var got []int
	for _, r := range order {
		got = append(got, severity(r))
	}
	if !slices.Equal(got, []int{0, 1, 2, 3, 4}) {
		t.Error(got)
	}
}
