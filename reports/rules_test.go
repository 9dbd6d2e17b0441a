package reports

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

func TestEveryFormatHasTheChecklist(t *testing.T) {
	e := &Exploration{Verdict: "invalid", OnlyRules: true, Rules: Checklist{
		{Name: "first", Topic: "reads", Section: "paper 8", Result: RuleHeld, Story: []string{"n1 leads"}},
		{Name: "second", Topic: "reads", Result: RuleViolated, Why: "Stale <read>", Report: "runs/a/b/report.html"},
		{Name: "third", Topic: "snapshots", Result: RuleNotReached, Why: "too slow"},
		{Name: "fourth", Topic: "snapshots", Result: RuleNotApplicable, Why: "it needs `data`"},
	}}
	text := func(w io.Writer) error { return e.WriteText(w, false) }
	for _, c := range []struct {
		write func(io.Writer) error
		want  []string
	}{
		{text, []string{"Reads\n  ✓ held", "paper 8", "✗ violated", "Stale <read>", "too slow", "– not applicable"}},
		{e.WriteHTML, []string{"<li>n1 leads", "Stale &lt;read&gt;", `"../../a/b/report.html"`, "<code>data</code>"}},
		{e.WriteJUnit, []string{`name="rule first"`, `failures="1"`, `skipped="2"`, "not reached: too slow"}},
	} {
		var out strings.Builder
		if err := c.write(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q is missing in:\n%s", want, &out)
			}
		}
	}
}

func TestTheStoryIsThatOfTheAttemptWithTheWrongAnswer(t *testing.T) {
	wrong := checkers.Violation{At: 9, Subject: new(0), Core: []histories.Operation{
		{F: "write", Key: "k1", Returned: 1}, {F: "read", Key: "k1", Node: "n2", Returned: 4, Return: 9},
	}}
	r := &Run{Verdict: "invalid", Results: []checkers.Result{
		{Evidence: &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{wrong}}},
	}}
	for _, text := range []string{"first", "second", "third"} {
		for _, key := range []string{evidence.ScriptBegan, evidence.ScriptMoved} {
			e := histories.Event{Process: histories.Observer, F: evidence.ScriptEvent, Key: key, Error: text}
			r.History = append(r.History, e)
		}
	}
	if got := r.story(); !slices.Equal(got, []string{"second", "n2 gives a wrong answer to a read of k1"}) {
		t.Errorf("the story is %q", got)
	}
}
