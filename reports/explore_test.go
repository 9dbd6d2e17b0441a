package reports

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"
)

func TestTheReportsOfASearchNameEachFailureAsText(t *testing.T) {
	const title = "Crash \x1b[2J<b>[link](https://example.com)\n::error::"
	failed := Exploration{Verdict: "invalid", Status: 1, Name: "explore-mine", Failures: []Failure{
		{Kind: "crash", Title: title, Command: "checker run --config plan.yaml", Run: &Run{Verdict: "invalid"}},
	}}
	for _, c := range []struct {
		Exploration
		failures, errors int
	}{
		{failed, 2, 0}, {Exploration{Verdict: "unknown", Status: 2}, 0, 1}, {Exploration{Verdict: "valid"}, 0, 0},
	} {
		var text, summary, junit, annotations strings.Builder
		var parsed testsuites
		if err := errors.Join(c.WriteText(&text, false), c.WriteSummary(&summary), c.WriteJUnit(&junit),
			c.WriteAnnotations(&annotations), xml.Unmarshal([]byte(junit.String()), &parsed)); err != nil {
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
	}
}
