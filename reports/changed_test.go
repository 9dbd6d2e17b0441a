package reports

import (
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func TestEveryReportOfASearchNamesTheChangedLinesThatNeverRan(t *testing.T) {
	e := &results.Exploration{Headline: "The headline"}
	changed := &results.ChangedCode{Base: "0123456789", BaseChoice: "v1", Ran: 5, Places: []results.ChangedPlace{
		{File: "raft.go", Line: 7, LastLine: 9, Lines: 3, State: results.LineNeverRan, Text: "<script>"},
		{File: "<script>\x1b.go", Line: 1, LastLine: 1, Lines: 1, State: results.LineNeverTrue},
	}}
	for name, write := range map[string]func(io.Writer) error{
		"page": of(WriteHTML, e), "summary": of(WriteSummary, e),
		"text":       func(w io.Writer) error { return WriteText(w, e, false) },
		"brief text": func(w io.Writer) error { return WriteBrief(w, e, false) },
	} {
		textWith := func(c *results.ChangedCode) string {
			var text strings.Builder
			e.Coverage.Changed = c
			if err := write(&text); err != nil {
				t.Fatal(err)
			}
			return text.String()
		}
		for _, e.Verdict = range []string{"valid", "unknown"} {
			text := textWith(changed)
			for _, want := range []string{"9 lines since 01234567 (v1): 3 never ran, 1 ran in part, 5 ran", "raft.go:7-9"} {
				if !strings.Contains(text, want) {
					t.Errorf("the %s lacks %q:\n%s", name, want, text)
				}
			}
			active := "<script>"
			if strings.HasSuffix(name, "text") {
				active = "\x1b"
			}
			if strings.Contains(text, active) {
				t.Errorf("the %s does not escape %q", name, active)
			}
			if name != "page" && textWith(&results.ChangedCode{Base: changed.Base}) != textWith(nil) {
				t.Errorf("the %s mentions changes although there are none", name)
			}
		}
	}
}
