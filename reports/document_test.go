package reports

import (
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

// formatsOf returns the writers that every kind of result has.
func formatsOf[R Result](result R) map[string]func(io.Writer) error {
	return map[string]func(io.Writer) error{
		"text":    func(w io.Writer) error { return WriteText(w, result, false) },
		"summary": of(WriteSummary, result),
		"page":    of(WriteHTML, result),
	}
}

func allFormatsOf[R Tested](result R) map[string]func(io.Writer) error {
	formats := formatsOf(result)
	formats["brief"] = func(w io.Writer) error { return WriteBrief(w, result, false) }
	formats["junit"] = of(WriteJUnit, result)
	formats["annotations"] = of(WriteAnnotations, result)
	formats["message"] = of(WriteMessage, result)
	return formats
}

func TestEveryWriterMasksAndEscapesEveryKindOfResult(t *testing.T) {
	const text = "marker \x1b[2J\x07<script>\n::error::forged [a](javascript:b) --password swordfish"
	run := &Run{Verdict: "unknown", Headline: text, Notes: []string{text}}
	failed := ran("etcd", "set", "kill", results.Invalid, text)
	failed.Searches = []results.SearchSummary{{Items: []results.SummaryItem{{Key: "<script>\x1b", Value: text}}}}
	compared := results.Compared{Name: "a\n::error::", Runs: []results.ComparedRun{{Verdict: "unknown", Headline: text}}}
	for kind, formats := range map[string]map[string]func(io.Writer) error{
		"run":        allFormatsOf(run),
		"search":     allFormatsOf(&results.Exploration{Verdict: "unknown", Status: 2, Headline: text}),
		"night":      allFormatsOf(&results.Night{Status: 1, Tests: []results.NightTest{failed}}),
		"comparison": formatsOf(&results.Comparison{Systems: []results.Compared{compared}}),
	} {
		for format, write := range formats {
			t.Run(kind+" "+format, func(t *testing.T) {
				var report strings.Builder
				if err := write(&report); err != nil {
					t.Fatal(err)
				}
				wants(t, report.String(), "marker")
				lacks(t, report.String(), "swordfish", "\x1b", "\x07")
				switch format {
				case "text", "brief", "annotations":
					lacks(t, report.String(), "\n::error::")
				case "summary":
					staysText(t, strings.ReplaceAll(report.String(), "](<", "] ("))
				default:
					lacks(t, report.String(), "<script> ", "<script>\n::")
				}
			})
		}
	}
}
