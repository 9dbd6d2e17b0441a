package results

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestTheVerdictTellsWhatTheMachineLacksFromWhatTheSystemLacks(t *testing.T) {
	rules := Checklist{
		{Topic: "elections", Result: RuleHeld},
		{Topic: "persistence", Result: RuleHeld},
		{Topic: "persistence", Result: RuleNotApplicable, Lack: faultspec.MachineLacks},
		{Topic: "transfers", Result: RuleNotApplicable, Lack: faultspec.SystemLacks},
	}
	const want = ". Not tested, because this machine lacks a privilege: persistence (1 of 2)" +
		". Not tested, because the system does not have or declare it: transfers"
	if got := rules.Omissions(faultspec.MachineLacks, faultspec.ClusterLacks, faultspec.SystemLacks); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := rules[:2].Omissions(faultspec.MachineLacks, faultspec.SystemLacks); got != "" {
		t.Errorf("with all rules tested: %q", got)
	}
}
