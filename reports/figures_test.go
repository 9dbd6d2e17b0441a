package reports

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestAValidRunHasOneTotalOfOperationsAndEndsWithItsReport(t *testing.T) {
	counts := checkers.Counts{OK: 7, Fail: 2, P50: 2 * time.Millisecond, P99: 30 * time.Millisecond}
	run := &Run{Verdict: "valid", Headline: "7 operations are fine.", Dir: "d", Command: "again", Next: "rules", Seed: 5}
	run.Results = []checkers.Result{
		checkers.Skipped(checkers.NeedLongerFaults, "no fault was long enough", nil),
		{Verdict: checkers.Valid, Summary: "n1 led", Evidence: new(checkers.LeadersEvidence)},
		{Verdict: checkers.Valid, Summary: "long", Evidence: &checkers.CoverageEvidence{
			Faults: []checkers.FaultCoverage{{Name: "kill", Landed: 2}, {Name: "partition", Landed: 3}},
		}},
		{Verdict: checkers.Valid, Summary: "9 operations", Evidence: &checkers.Statistics{Operations: map[string]checkers.Counts{"": counts}}},
	}
	for i, name := range []string{"quorum-serves", "one-leader-a-term", "coverage", "statistics"} {
		run.Results[i].Checker = name
	}
	want := `  ✓ valid    one-leader-a-term, coverage
  – skipped  quorum-serves: no fault was long enough
  measured   5 faults took effect
             latency p50 2.0 ms, p99 30.0 ms

VALID  7 operations are fine.

  rerun    again
  next     rules
  report   ` + run.reportFile() + "\n"
	if got := written(t, plainText, run); got != want {
		t.Errorf("the text is\n%s\nwant\n%s", got, want)
	}
	run.Verdict = "unknown" // Such a headline has no total.
	wants(t, written(t, plainText, run), "9 operations")
}

func TestTheTerminalSaysWhyFewerFaultsTookEffectThanWerePlanned(t *testing.T) {
	run := &Run{Results: []checkers.Result{{Evidence: &checkers.FaultsEvidence{Planned: 4}}}}
	for _, fault := range []histories.Fault{
		{ID: 1, Phase: histories.TookEffect},
		{ID: 1, Phase: histories.Missed, Beside: []string{"kill (step 9)"}},
		{ID: 2, Phase: histories.Missed, Beside: []string{"kill (step 9)"}},
		{ID: 3, Phase: histories.Missed, Late: true},
		{ID: 4, Phase: histories.Missed, Late: true, Beside: []string{"kill (step 9)"}},
	} {
		run.History = append(run.History, histories.Event{Process: histories.Nemesis, Fault: &fault})
	}
	const want = "1 of 4 planned faults took effect (other active faults prevented 1, and 2 did not take full effect before the run ended)"
	if got := run.effectiveFaults(1); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := run.effectiveFaults(4); got != "4 faults took effect" {
		t.Errorf("without a missing fault: %q", got)
	}
}
