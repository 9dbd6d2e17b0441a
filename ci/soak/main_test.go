package main

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/reports"
)

func night(verdicts ...harness.Status) *reports.Night {
	n := new(reports.Night)
	for _, verdict := range verdicts {
		run := reports.NightRun{Path: "a/b", Verdict: verdict.String(), Headline: "the reason"}
		n.Tests = append(n.Tests, reports.NightTest{Run: &run, Outcome: reports.Outcome(run.Verdict)})
	}
	return n
}

func TestStatusCountsVerdicts(t *testing.T) {
	valid, invalid, unknown, failed := harness.StatusValid, harness.StatusInvalid, harness.StatusUnknown, harness.StatusFailed
	for name, test := range map[string]struct {
		night *reports.Night
		want  harness.Status
	}{
		"all valid":                {night(valid, valid, valid, valid), valid},
		"one of four undecided":    {night(valid, valid, valid, unknown), valid},
		"two of four undecided":    {night(valid, failed, valid, unknown), unknown},
		"one invalid":              {night(valid, valid, valid, invalid), invalid},
		"no run":                   {night(), unknown},
		"no fault took effect":     {&reports.Night{Tests: []reports.NightTest{{Run: &reports.NightRun{Verdict: "valid"}, Outcome: reports.Calm}}}, unknown},
		"harness failed, then not": {&reports.Night{Tests: []reports.NightTest{{Run: night(valid).Tests[0].Run, Failed: []reports.NightRun{{Verdict: failed.String()}}}}}, unknown},
	} {
		if got := count(test.night).status(26); got != test.want {
			t.Errorf("%s: status %s, want %s", name, got, test.want)
		}
	}
}

func TestTableExplainsEachRunThatIsNotValid(t *testing.T) {
	table := count(night(harness.StatusValid, harness.StatusUnknown)).table("runs")
	if strings.Count(table, "the reason") != 1 || !strings.Contains(table, "2 runs, 1 valid, 0 invalid, 1 unknown, 0 harness failed") {
		t.Errorf("table:\n%s", table)
	}
}

func TestMatrixIsValid(t *testing.T) {
	m, err := nightly.Parse("soak.yaml", matrix)
	if err != nil {
		t.Fatal(err)
	}
	tests, leftOut, err := nightly.Tests(m, nil, 1)
	if err != nil || len(tests) != 39 || leftOut > 0 {
		t.Errorf("%d tests, %d left out, %v", len(tests), leftOut, err)
	}
}
