package judging

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
)

// fixed is a checker that answers always the same, or panics.
type fixed struct {
	verdict checkers.Verdict
	panics  any
}

func (f fixed) Name() string { return "fixed" }
func (f fixed) Check(context.Context, *checkers.Run) checkers.Result {
	if f.panics != nil {
		panic(f.panics)
	}
	return checkers.Result{Verdict: f.verdict, Summary: "as told"}
}

func TestACheckerThatPanicsIsUnknownAndTheOthersStillJudge(t *testing.T) {
	results := JudgeAll(context.Background(), &checkers.Run{}, []checkers.Checker{fixed{verdict: checkers.Valid}, fixed{panics: "index out of range"}, fixed{verdict: checkers.Valid}})
	if len(results) != 3 || results[0].Verdict != checkers.Valid || results[2].Verdict != checkers.Valid {
		t.Fatalf("%+v", results)
	}
	broken := results[1]
	if broken.Verdict != checkers.Unknown || broken.Defect == "" || broken.Checker != "fixed" || !strings.Contains(broken.Summary, "index out of range") || !strings.Contains(broken.Summary, "judging_test.go") {
		t.Errorf("%+v", broken)
	}
	if lines := strings.Count(broken.Summary, "\n"); lines > maxStackLines {
		t.Errorf("a summary of %d lines", lines)
	}
}

func TestTheOverallVerdictIsTheWorst(t *testing.T) {
	for _, test := range []struct {
		verdicts []checkers.Verdict
		want     checkers.Verdict
	}{
		{nil, checkers.Unknown}, {[]checkers.Verdict{checkers.Valid, checkers.Valid}, checkers.Valid}, {[]checkers.Verdict{checkers.Valid, checkers.Unknown, checkers.Valid}, checkers.Unknown},
		{[]checkers.Verdict{checkers.Invalid, checkers.Unknown, checkers.Valid}, checkers.Invalid}, {[]checkers.Verdict{checkers.Unknown, checkers.Invalid}, checkers.Invalid},
	} {
		var results []checkers.Result
		for _, v := range test.verdicts {
			results = append(results, checkers.Result{Verdict: v})
		}
		if got := Overall(results); got != test.want {
			t.Errorf("%v: %s, want %s", test.verdicts, got, test.want)
		}
	}
}
