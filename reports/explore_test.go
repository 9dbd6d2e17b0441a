package reports

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheReportsOfASearchNameEachFailureAsText(t *testing.T) {
	const title = "Crash \x1b[2J<b>[link](https://example.com)\n::error::"
	failed := results.Exploration{Verdict: "invalid", Status: 1, Name: "explore-mine", Failures: []results.Failure{
		{Kind: "crash", Title: title, Command: "checker run --config plan.yaml", Run: &results.Run{Verdict: "invalid"}},
	}}
	for _, c := range []struct {
		results.Exploration
		failures, errors int
	}{
		{failed, 2, 0}, {results.Exploration{Verdict: "unknown", Status: 2}, 0, 1}, {results.Exploration{Verdict: "valid"}, 0, 0},
	} {
		var text, summary, junit, annotations, page strings.Builder
		var parsed testsuites
		if err := errors.Join(WriteText(&text, &c.Exploration, false), WriteSummary(&summary, &c.Exploration), WriteJUnit(&junit, &c.Exploration),
			WriteAnnotations(&annotations, &c.Exploration), WriteHTML(&page, &c.Exploration), xml.Unmarshal([]byte(junit.String()), &parsed)); err != nil {
			t.Fatal(err)
		}
		if suite := parsed.Suites[0]; suite.Failures != c.failures || suite.Errors != c.errors || suite.Tests != len(suite.Cases) {
			t.Errorf("%s: %s", c.Verdict, junit.String())
		}
		for _, report := range []string{text.String(), summary.String(), junit.String(), annotations.String()} {
			if strings.Contains(report, "Crash") != (c.failures > 0) || strings.ContainsRune(report, '\x1b') ||
				strings.Contains(report, "\n::") {
				t.Errorf("%s: %q", c.Verdict, report)
			}
		}
		if strings.Contains(summary.String(), "[link](") {
			t.Error(summary.String())
		}
		if strings.Contains(page.String(), "<b>[link]") || strings.Contains(page.String(), "Crash") != (c.failures > 0) {
			t.Errorf("%s: %s", c.Verdict, page.String())
		}
	}
}

func TestThePageOfASearchHasItsFailuresCoverageAndGaps(t *testing.T) {
	e := &results.Exploration{
		Verdict: "invalid", Dir: "/runs/explore/1", Spent: 100 * time.Second, Tests: 3, Decided: 2,
		Failures: []results.Failure{{
			Hint: "known:\n- kind: stale-read", Title: "Stale read on n2", After: 25 * time.Second, First: "/runs/a #1/2/report.html",
			Report: "/runs/a #1/3/report.html", Run: new(results.Run), Headline: "login with password=correcthorse",
			LookAt: "Look at <reads>.",
		}},
		Undecided: []results.Undecided{{Reason: "statistics", Tests: 1, Report: "/runs/b/4/report.html"}},
		LeftOut:   []string{"clusters of 1 node"},
		Known:     []known.Count{{Count: 7}},
		Advice:    []string{"`<data>` in the system file"},
		Coverage: results.Coverage{
			Faults: map[string]int{"kill": 4, "pause": 1}, States: 8,
			Growth:   []results.StatesAt{{At: 10 * time.Second, States: 6}, {At: 90 * time.Second, States: 8}},
			Untested: []results.Untested{{Kind: "fault", Name: "clock", Why: "needs root"}, {Kind: "fault", Name: "disk", Why: "needs root"}},
			Listed: []results.ListedTest{
				{Seed: 11, Verdict: "valid", Rule: "late-vote", Faults: map[string]int{"partition": 3}},
				{Seed: 12, Verdict: "unknown", Title: "Too <few>", Report: "/runs/c/5/report.html"},
			},
		},
		Job: rundir.Job{Link: "https://ci.example/7", Files: "https://ci.example/7/runs/explore/1"},
	}
	var page, summary, text strings.Builder
	if err := errors.Join(WriteHTML(&page, e), WriteSummary(&summary, e), WriteText(&text, e, false)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`<a href="../../a%20%231/3/report.html">Stale read on n2</a>`, `href="../../a%20%231/2/report.html"`,
		`href="../../b/4/report.html"`, `d="M0 100H10.00V25.00H90.00V0.00H100"`, `x1="25.00%"`, "2 new in the last quarter",
		`<rect width="25%"`, `<span class="kind">clock</span> <span class="kind">disk</span>`, "clusters of 1 node",
		"<code>&lt;data&gt;</code> in the system file", "in 7 tests", "<p>Look at &lt;reads&gt;.</p>",
		"known:\n- kind: stale-read", "2 of 3 tests", "<code>late-vote</code>", "partition 3", "Too &lt;few&gt;",
		`href="../../c/5/report.html"`,
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page.String(), "correcthorse") {
		t.Error("the page has a password")
	}
	if !strings.Contains(summary.String(), "<https://ci.example/7/runs/explore/1/index.html>") ||
		!strings.HasSuffix(text.String(), e.Page()+"\n") {
		t.Errorf("the page is not named:\n%s\n%s", summary.String(), text.String())
	}
}

func TestASearchPrintsTheLikelyCauseOfAFailure(t *testing.T) {
	run := crashedRun(t, true)
	var text strings.Builder
	e := &results.Exploration{Verdict: "invalid", Failures: []results.Failure{{Title: "Crash", Run: &run.Run}, {Title: "Other", Run: &results.Run{}}}}
	if err := WriteText(&text, e, false); err != nil || strings.Count(text.String(), "\n  cause ") != 1 {
		t.Errorf("%v: %s", err, text.String())
	}
}
