package reports

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestAPassingSearchFitsOnAScreenAndKeepsWhatQualifiesItsVerdict(t *testing.T) {
	e := &results.Exploration{Verdict: "valid", Headline: "No violation", Rules: results.Checklist{{Result: results.RuleNotReached, NotTried: true}}}
	for i := range 12 {
		e.Advice = append(e.Advice, fmt.Sprint("advice ", i))
		e.Known = append(e.Known, known.Count{Name: fmt.Sprint("bug ", i), Count: 1, Report: "a.html"})
	}
	if text := (search{e}).screen(false); strings.Count(text, "advice") != 3 || strings.Count(text, "known") != 1 {
		t.Errorf("with room for more:\n%s", text)
	}
	filler := strings.Repeat(" and so on", 60)
	for i := range 12 {
		e.Notes = append(e.Notes, fmt.Sprint("remark ", i, filler))
		e.Caveats = append(e.Caveats, fmt.Sprintf("the field f%d is not compared", i))
	}
	e.Caveats = append(e.Caveats, "the states could not be compared"+filler)
	e.Caveats = append(e.Caveats, e.Caveats[12]+" for another reason")
	e.FirstWarnings = []rundir.Warning{{Text: "a node was slow" + filler}, {Text: "the states differ" + filler}}
	var text, junit strings.Builder
	if err := errors.Join(WriteText(&text, e, false), WriteJUnit(&junit, e)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"1 not tried", "bug 0", "the states differ", "could not be compared", "11 more like this"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing:\n%s", want, &text)
		}
	}
	if lines := strings.Count(Wrap(text.String(), 80), "\n"); lines > 20 {
		t.Errorf("%d lines:\n%s", lines, &text)
	}
	for _, want := range []string{"advice 11", "bug 11", "remark 11"} {
		if !strings.Contains(junit.String(), want) {
			t.Errorf("JUnit lacks %q", want)
		}
	}
}
