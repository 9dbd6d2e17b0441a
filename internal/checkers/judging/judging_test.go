package judging

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/check"
)

// fixed is a checker that answers always the same, or panics.
type fixed struct {
	verdict check.Verdict
	panics  any
}

func (f fixed) Name() string { return "fixed" }
func (f fixed) Check(context.Context, *check.Run) check.Result {
	if f.panics != nil {
		panic(f.panics)
	}
	return check.Result{Verdict: f.verdict, Summary: "as told"}
}

func TestACheckerThatPanicsIsUnknownAndTheOthersStillJudge(t *testing.T) {
	results := JudgeAll(context.Background(), &check.Run{}, []check.Checker{fixed{verdict: check.Valid}, fixed{panics: "index out of range"}, fixed{verdict: check.Valid}})
	if len(results) != 3 || results[0].Verdict != check.Valid || results[2].Verdict != check.Valid {
		t.Fatalf("%+v", results)
	}
	broken := results[1]
	if broken.Verdict != check.Unknown || broken.Defect == "" || broken.Checker != "fixed" || !strings.Contains(broken.Summary, "index out of range") || !strings.Contains(broken.Summary, "judging_test.go") {
		t.Errorf("%+v", broken)
	}
	if lines := strings.Count(broken.Summary, "\n"); lines > maxStackLines {
		t.Errorf("a summary of %d lines", lines)
	}
}

func TestTheOverallVerdictIsTheWorst(t *testing.T) {
	for _, test := range []struct {
		verdicts []check.Verdict
		want     check.Verdict
	}{
		{nil, check.Unknown}, {[]check.Verdict{check.Valid, check.Valid}, check.Valid}, {[]check.Verdict{check.Valid, check.Unknown, check.Valid}, check.Unknown},
		{[]check.Verdict{check.Invalid, check.Unknown, check.Valid}, check.Invalid}, {[]check.Verdict{check.Unknown, check.Invalid}, check.Invalid},
	} {
		var results []check.Result
		for _, v := range test.verdicts {
			results = append(results, check.Result{Verdict: v})
		}
		if got := Overall(results); got != test.want {
			t.Errorf("%v: %s, want %s", test.verdicts, got, test.want)
		}
	}
}
