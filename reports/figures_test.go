package reports

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

func TestTheTerminalShowsTheCoverageAsATable(t *testing.T) {
	result := checkers.Result{Verdict: checkers.Valid, Summary: "long", Evidence: &checkers.CoverageEvidence{
		Faults: []checkers.FaultCoverage{
			{Name: "kill", Landed: 2, OnLeader: 1, InForce: 3900 * time.Millisecond, During: 210},
			{Name: "partition", Landed: 3, OnLeader: 3, LeaderInMinority: 2, InForce: 5 * time.Second, During: 352},
		},
	}}
	const want = `
               fault      times  on the leader        active  operations
               kill       2      1                    3.9 s   210
               partition  3      3 (2 in a minority)  5.0 s   352
`
	if summary, table := new(Run).figures(result); summary != "5 faults took effect" || "\n"+table != want {
		t.Errorf("%s\n%s", summary, table)
	}
	result.Verdict = checkers.Unknown // the summary names the demands that were not met
	if summary, table := new(Run).figures(result); summary != "long" || table != "" {
		t.Errorf("%s\n%s", summary, table)
	}
}
