package reports

import (
	"io"
	"strings"
	"testing"
)

func TestLostChecksStandBesideTheVerdictOfASearch(t *testing.T) {
	for _, lost := range [][]string{nil, {"snapshots", "membership"}} {
		e := &Exploration{Verdict: "valid", LostChecks: lost}
		for name, write := range map[string]func(io.Writer) error{
			"brief":   func(w io.Writer) error { return e.WriteBrief(w, false) },
			"full":    func(w io.Writer) error { return e.writeFullText(w, false) },
			"summary": e.WriteSummary,
		} {
			var text strings.Builder
			err := write(&text)
			if err != nil || strings.Contains(text.String(), "hooks for snapshots and membership") != (lost != nil) {
				t.Errorf("%s with %q: %v\n%s", name, lost, err, &text)
			}
		}
	}
}
