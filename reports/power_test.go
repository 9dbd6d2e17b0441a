package reports

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

func powerTable(day int, found Detection) *Power {
	found.Finding = "<script>alert(1)</script>\x1b[2J"
	return &Power{
		Started: time.Date(2026, 12, day, 1, 0, 0, 0, time.UTC), Command: "checker power", Seeds: 9,
		Mutants: []Mutant{
			{Name: "local-reads", About: "reads | are <b>local</b>", Layer: "reads", Visible: "clients", Virtual: found, Real: Detection{Checker: "linearizability", Seeds: 2, Seconds: 31}},
			{Name: "lost", Layer: "log", About: "an entry is lost", Virtual: Detection{Seeds: 9, Seconds: 2}},
			{Name: "rare", Layer: "log", Needs: "luck", Virtual: Detection{Seeds: 9, Seconds: 2}},
			{Name: "slow", Layer: "log", Correct: true, Virtual: Detection{Seeds: 9, Seconds: 2}},
			{Name: "fast", Layer: "log", Correct: true, Virtual: Detection{Checker: "liveness", Seeds: 1}},
			{Name: "stuck", Layer: "log", Correct: true, Virtual: Detection{Seeds: 9, Undecided: 9}},
			{Name: "stale", Layer: "log", Problem: "the patch does not apply"},
		},
	}
}

func TestPowerCountsWhatWasDetected(t *testing.T) {
	p := powerTable(1, Detection{Checker: "linearizability", Seeds: 3, Seconds: 0.4})
	want := []string{
		"virtual time: 1 of 3 mutants detected, after a median of 0.4 s of CPU time; 1 of 3 correct variants valid",
		"real runs: 1 of 1 mutant detected, after a median of 31 s of elapsed time; 0 of 0 correct variants valid",
	}
	if got := p.Summary(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	var wrong, undecided []string
	for _, m := range p.Mutants {
		if m.Wrong() {
			wrong = append(wrong, m.Name)
		}
		if m.Undecided() {
			undecided = append(undecided, m.Name)
		}
	}
	if !slices.Equal(wrong, []string{"lost", "fast"}) || !slices.Equal(undecided, []string{"stuck"}) {
		t.Errorf("wrong are %v, undecided %v", wrong, undecided)
	}
}

func TestPowerIsWrittenForPeople(t *testing.T) {
	earlier := []*Power{powerTable(1, Detection{Seeds: 9}), powerTable(2, Detection{Checker: "c", Seeds: 7, Seconds: 0.8})}
	p := powerTable(3, Detection{Checker: "linearizability", Seeds: 3, Seconds: 0.4})
	var text, markdown, page bytes.Buffer
	if err := WritePowerText(&text, p); err != nil {
		t.Fatal(err)
	}
	if err := WritePowerMarkdown(&markdown, p); err != nil {
		t.Fatal(err)
	}
	if err := WritePowerHTML(&page, p, earlier); err != nil {
		t.Fatal(err)
	}
	for output, wanted := range map[*bytes.Buffer][]string{
		&text:     {"lost: MISSED: an entry is lost", "fast: ACCUSED", "stuck: undecided", "stale: the patch does not apply"},
		&markdown: {"| `local-reads` | reads | reads \\| are", "| linearizability, 3 seeds, 0.4 s | linearizability, 2 seeds, 31 s |", "| MISSED, 9 seeds | – |"},
		&page:     {"2026-12-02: detected", "median CPU time to detection: 0.8 s at first, 0.4 s now", "MISSED"},
	} {
		for _, want := range wanted {
			if !strings.Contains(output.String(), want) {
				t.Errorf("%q is not in\n%s", want, output)
			}
		}
		if s := output.String(); strings.Contains(s, "<script") || strings.Contains(s, "\x1b") || strings.Contains(s, "ZgotmplZ") {
			t.Errorf("a finding becomes markup or a control sequence:\n%s", s)
		}
	}
}
