package verdict

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestAGoTestNeedsAFaultThatTookEffect(t *testing.T) {
	for phase, want := range map[histories.Phase]checkers.Verdict{histories.TookEffect: checkers.Valid, histories.Missed: checkers.Unknown} {
		run := &checkers.Run{History: []histories.Event{{Fault: &histories.Fault{Name: "kill", Phase: phase}}}}
		if got := (injections{planned: 1}).Check(t.Context(), run); got.Verdict != want {
			t.Errorf("%v: %s: %s", phase, got.Verdict, got.Summary)
		}
	}
}
