package reports

import (
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestEveryReportHasTheTitleAndTheProofOnce(t *testing.T) {
	r := invalidRun(100)
	v := &checkers.Find[*checkers.LinearizabilityEvidence](r.Results...).Violations[0]
	v.Anomaly, v.Order = checkers.StaleRead, []checkers.Precedence{
		{From: 2, To: 3, Kind: checkers.ByRealTime},
		{From: 3, To: 1, Kind: checkers.ReadWrite, Values: "100046 unseen", Contradicts: true},
	}
	title, _ := TitleOf(r)
	wants(t, title, "Stale read on n1")
	wants(t, written(t, WriteHTML, r), "<h1>"+title+"</h1>")
	wants(t, written(t, WriteAnnotations, r), title)
	if got := parsed(t, r).Cases[0].Failure.Message; got != title {
		t.Errorf("JUnit has %q", got)
	}
	for _, write := range []func(io.Writer, *Run) error{plainText, WriteSummary, WriteMessage} {
		text := written(t, write, r)
		wants(t, text, title, "C returned before D started; but D did not see the effect of B")
		if strings.Count(text, "read → 100045") != 1 || strings.Contains(text, v.Explanation[20:60]) {
			t.Errorf("the proof is not there once:\n%s", text)
		}
	}
	test := results.NightTest{Name: "a", Outcome: results.Invalid, Run: &results.NightRun{Verdict: "invalid", Title: title, Headline: r.Headline}}
	for _, write := range []func(io.Writer, *results.Night) error{WriteHTML, WriteSummary, WriteJUnit, WriteMessage} {
		var b strings.Builder
		if err := write(&b, &results.Night{Status: 1, Tests: []results.NightTest{test}}); err != nil {
			t.Fatal(err)
		}
		wants(t, b.String(), title)
	}
}
