package judging

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
)

func TestAViolationThatAFaultExcusesDoesNotHideThatOfAnotherGroup(t *testing.T) {
	order := []checkers.Result{{Verdict: checkers.Valid, Skip: true}, {Verdict: checkers.Valid}, {Verdict: checkers.Unknown},
		{Verdict: checkers.Invalid, Beyond: "amnesia"}, {Verdict: checkers.Invalid}}
	var got []int
	for _, r := range order {
		got = append(got, severity(r))
	}
	if !slices.Equal(got, []int{0, 1, 2, 3, 4}) {
		t.Error(got)
	}
}
