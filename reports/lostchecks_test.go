package reports

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheScreenOfASearchHasTheWholeReasonForEachLostHook(t *testing.T) {
	e := &results.Exploration{Verdict: "valid", LostChecks: []string{"first", "second"}}
	for i := range 20 {
		e.Caveats = append(e.Caveats, fmt.Sprintf("%sthe field number%d is missing", strings.Repeat("a long note, ", 20), i))
	}
	screen := (search{e}).screen(false)
	for _, caveat := range e.Caveats {
		if !strings.Contains(screen, caveat) {
			t.Fatalf("the screen lacks %q:\n%s", caveat, screen)
		}
	}
}

func TestLostChecksStandBesideTheVerdictOfASearch(t *testing.T) {
	for _, lost := range [][]string{nil, {"snapshots", "membership"}} {
		e := &results.Exploration{Verdict: "valid", LostChecks: lost}
		for name, write := range map[string]func(io.Writer) error{
			"brief":   func(w io.Writer) error { return WriteBrief(w, e, false) },
			"full":    func(w io.Writer) error { return WriteJUnit(w, e) },
			"summary": of(WriteSummary, e),
		} {
			var text strings.Builder
			err := write(&text)
			if err != nil || strings.Contains(text.String(), "hooks for snapshots and membership") != (lost != nil) {
				t.Errorf("%s with %q: %v\n%s", name, lost, err, &text)
			}
		}
	}
}
