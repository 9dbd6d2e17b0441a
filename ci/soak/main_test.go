package main

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/results"
)

func night(verdicts ...harness.Status) *results.Night {
	n := new(results.Night)
	for _, verdict := range verdicts {
		run := results.NightRun{Path: "a/b", Verdict: verdict.String(), Headline: "the reason"}
		n.Tests = append(n.Tests, results.NightTest{Run: &run, Outcome: results.Outcome(run.Verdict)})
	}
	return n
}

func TestStatusCountsVerdicts(t *testing.T) {
	valid, invalid, unknown, failed := harness.StatusValid, harness.StatusInvalid, harness.StatusUnknown, harness.StatusFailed
	for name, test := range map[string]struct {
		night *results.Night
		want  harness.Status
	}{
		"all valid":                {night(valid, valid, valid, valid), valid},
		"one of four undecided":    {night(valid, valid, valid, unknown), valid},
		"two of four undecided":    {night(valid, failed, valid, unknown), unknown},
		"one invalid":              {night(valid, valid, valid, invalid), invalid},
		"no run":                   {night(), unknown},
		"no fault took effect":     {&results.Night{Tests: []results.NightTest{{Run: &results.NightRun{Verdict: "valid"}, Outcome: results.Calm}}}, unknown},
		"harness failed, then not": {&results.Night{Tests: []results.NightTest{{Run: night(valid).Tests[0].Run, Failed: []results.NightRun{{Verdict: failed.String()}}}}}, unknown},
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
