package reports

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

// causeIn returns the likely cause on a run's page; "" for none.
func causeIn(t *testing.T, r *Run) string {
	t.Helper()
	_, rest, found := strings.Cut(written(t, WriteHTML, r), `<p class="cause"><strong>Likely cause:</strong> `)
	text, _, _ := strings.Cut(rest, "</p>")
	if found && text == "" {
		t.Error("the cause is empty")
	}
	return text
}

func TestTheCauseOfAStaleReadIsTheFirstFindingAboutANode(t *testing.T) {
	stale := invalidRun(100)
	if got := causeIn(t, stale); strings.Contains(got, "proven") {
		t.Errorf("a violation without a finding about a node has the cause %q", got)
	}

	exit := checkers.Result{Checker: "exits", Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{
		{Node: "n3", Time: time.Second, Text: "n3: exit status 1", Excused: "under a fault"},
		{Node: "n2", Time: 3 * time.Second, Text: "n2: exit status 2: panic: <index>"},
	}}}
	stale.Results = append(stale.Results, exit)
	if got := causeIn(t, stale); !strings.HasPrefix(got, "by 3.000 s n2: exit status 2: panic: &lt;index&gt;") {
		t.Errorf("an exit: %q", got)
	}

	traced := promiseBroken(t, "n2#2") // at 5 s
	if got := causeIn(t, traced); !strings.Contains(got, "layer: consensus") || !strings.HasPrefix(traced.furtherCause(), "the finding above") {
		t.Errorf("the headline already has the cause %q", got)
	}
	traced.Results = append(invalidRun(100).Results, traced.Results...)
	traced.Headline = verdict.Headline(traced.Verdict, traced.Results)
	if got := causeIn(t, traced); !strings.Contains(got, "invariant I3") || !strings.Contains(got, `href="#invariant-1"`) {
		t.Errorf("a violated invariant: %q", got)
	}
	traced.Results = append(traced.Results, exit)
	if got := causeIn(t, traced); !strings.Contains(got, "exit status 2") {
		t.Errorf("an exit before the violated invariant: %q", got)
	}
}

func TestTheEvidenceOfTheCauseComesBeforeTheTimeAxis(t *testing.T) {
	r := promiseBroken(t, "n2#2")
	report := &checkers.Find[*checkers.InvariantsEvidence](r.Results...).Report
	report.Violations = append(report.Violations, invariants.Violation{
		Invariant: invariants.Membership, Name: "membership", Explanation: "a learner campaigned",
		Events: []invariants.Event{{Node: "n1", Kind: invariants.Campaign, Time: fixtureStart.Add(-time.Second).UnixNano()}},
	})
	r.Results = append(invalidRun(100).Results, r.Results...)
	r.Headline = verdict.Headline(r.Verdict, r.Results)
	above, below, _ := strings.Cut(written(t, WriteHTML, r), "<h2>Timeline")
	wants(t, above, "Why: Raft's invariant I15", "-1.0000 s")
	wants(t, below, `<details class="further"><summary>I3,`)
	for _, text := range []string{causeIn(t, r), written(t, WriteSummary, r), written(t, plainText, r), written(t, WriteMessage, r)} {
		wants(t, text, "a learner campaigned")
	}
	wants(t, causeIn(t, r), "another violation is proven")
	lacks(t, written(t, WriteHTML, validRun(100)), "Likely cause")
}

func TestTheWriteThatAFailureHidesIsDrawn(t *testing.T) {
	for outcome, drawn := range map[histories.Type]bool{histories.Fail: true, histories.Info: false} {
		history := []histories.Event{
			{Type: histories.Invoke, F: "write", Value: histories.Int(7)}, {Type: outcome, F: "write", Value: histories.Int(7), Error: "no leader"},
			{Process: 1, Type: histories.Invoke, F: "read"}, {Process: 1, Type: histories.OK, F: "read", Value: histories.Int(7)},
		}
		for i := range history {
			history[i].Index, history[i].Time, history[i].Node = i, time.Duration(i)*time.Second, "n1"
		}
		r := &Run{Verdict: "invalid", History: history, Results: []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.LinearizabilityEvidence{
			Violations: []checkers.Violation{{At: 3 * time.Second, Core: histories.Operations(history)[1:]}},
		}}}}
		page := written(t, WriteHTML, r)
		for _, text := range []string{"A: write 7, failed", "definite failure (no leader)", "the write of 7 ended with a definite failure on n1"} {
			if strings.Contains(page, text) != drawn {
				t.Errorf("%s: the page has %q: %t", outcome, text, !drawn)
			}
		}
	}
}
