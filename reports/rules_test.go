package reports

import (
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func TestEveryFormatHasTheChecklist(t *testing.T) {
	e := &results.Exploration{Verdict: "invalid", OnlyRules: true, Rules: results.Checklist{
		{Name: "first", Topic: "reads", Section: "paper 8", Result: results.RuleHeld, Story: []string{"n1 leads"}},
		{Name: "second", Topic: "reads", Result: results.RuleViolated, Why: "Stale <read>", Report: "runs/a/b/report.html"},
		{Name: "third", Topic: "snapshots", Result: results.RuleNotReached, Why: "too slow"},
		{Name: "fourth", Topic: "snapshots", Result: results.RuleNotApplicable, Why: "it needs `data`"},
	}}
	text := func(w io.Writer) error { return WriteText(w, e, false) }
	for _, c := range []struct {
		write func(io.Writer) error
		want  []string
	}{
		{text, []string{"Reads\n  ✓ held", "paper 8", "✗ violated", "Stale <read>", "too slow", "– not applicable"}},
		{of(WriteHTML, e), []string{"<li>n1 leads", "Stale &lt;read&gt;", `"../../a/b/report.html"`, "<code>data</code>"}},
		{of(WriteJUnit, e), []string{`name="rule first"`, `failures="1"`, `skipped="2"`, "not reached: too slow"}},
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

func TestEveryFormatTellsConfirmedRulesFromOthers(t *testing.T) {
	e := &results.Exploration{Verdict: "valid", OnlyRules: true, Rules: results.Checklist{
		{Name: "first", Topic: "reads", Result: results.RuleHeld, Statement: "Reads are fresh", Observed: results.SituationConfirmed, Evidence: []string{"n1 has <k1>"}},
		{Name: "second", Topic: "reads", Result: results.RuleHeld, Observed: results.SituationUnobserved, Why: "a trace would show it"},
		{Name: "third", Topic: "reads", Result: results.RuleNotReached, Observed: results.SituationAbsent, Why: "n1 has too few"},
	}}
	text := func(w io.Writer) error { return WriteText(w, e, false) }
	for name, c := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"text":    {text, []string{"✓ held", "Reads are fresh", "~ unconfirmed"}},
		"page":    {of(WriteHTML, e), []string{"✓ held", "n1 has &lt;k1&gt;", "~ unconfirmed"}},
		"summary": {of(WriteSummary, e), []string{"1 held, 1 unconfirmed", "| first | n1 has &lt;k1&gt; |", "unconfirmed | second"}},
		"junit":   {of(WriteJUnit, e), []string{"<system-out>confirmed: ", "<system-out>unobserved: ", `skipped="1"`}},
	} {
		var out strings.Builder
		if err := c.write(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range append(c.want, "a trace would show it", "n1 has too few") {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q is missing in:\n%s", name, want, &out)
			}
		}
	}
}

func TestDifferentBugsOfOneKindAreDifferentCases(t *testing.T) {
	e := &results.Exploration{Failures: []results.Failure{{Kind: "lost-write", Rule: "a"}, {Kind: "lost-write", Rule: "b"}}}
	if first, second := (search{e}).caseName(0), (search{e}).caseName(1); first != "lost-write " || first == second {
		t.Errorf("the cases are %q and %q", first, second)
	}
}

func TestThePageOfASearchBeginsWithItsCommitAndCauseAndFoldsUntriedRules(t *testing.T) {
	e := &results.Exploration{
		Verdict: "invalid", Commit: "0123456789abcdef", Failures: []results.Failure{{Title: "Lost", LikelyCause: "n1 forgot"}},
		Rules: results.Checklist{{Name: "played", Result: results.RuleHeld}, {Name: "waiting", Result: results.RuleNotReached, NotTried: true}},
	}
	var page strings.Builder
	if err := WriteHTML(&page, e); err != nil {
		t.Fatal(err)
	}
	rest := page.String()
	for _, want := range []string{
		"<header", "1 January 0001 at commit 0123456789ab", "n1 forgot", "</header>", "played", "<summary>1 rule not tried",
		"waiting", "</details>",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or comes too early", want)
		}
	}
}
