package reports

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestTheTerminalShowsTheCoverageAsATable(t *testing.T) {
	result := checkers.Result{Verdict: checkers.Valid, Summary: "long", Evidence: &checkers.CoverageEvidence{
		Faults: []checkers.FaultCoverage{
			{Name: "kill", Landed: 2, OnLeader: 1, InForce: 3900 * time.Millisecond, During: 210},
			{Name: "partition", Landed: 3, OnLeader: 3, LeaderInMinority: 2, InForce: 5 * time.Second, During: 352},
		},
	}}
	const want = `
    fault      times  with last-seen leader             until heal  operations
    kill       2      1                                 3.9 s       210
    partition  3      3 (2 in a minority of all nodes)  5.0 s       352
`
	if summary, table := new(Run).figures(result); summary != "5 faults took effect" || "\n"+table != want {
		t.Errorf("%s\n%s", summary, table)
	}
	result.Verdict = checkers.Unknown // the summary names the demands that were not met
	if summary, table := new(Run).figures(result); summary != "long" || table != "" {
		t.Errorf("%s\n%s", summary, table)
	}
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
