package observer_test

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/simulated"
)

func TestAStatusThatAnotherOneHasOvertakenStillNamesItsLeader(t *testing.T) {
	for term, want := range map[uint64]checkers.Verdict{2: checkers.Invalid, 1: checkers.Valid} {
		history := simulated.NewHistory(clock.Goroutines{Origin: time.Now()})
		history.BeginAt(0)
		o := observer.New(history, "")
		o.Report("n1", histories.Status{Up: true, Role: "leader", Term: 2})
		reportLate := o.Await("n2")
		o.Report("n2", histories.Status{Up: true, Role: "follower", Term: 3})
		reportLate(histories.Status{Up: true, Role: "leader", Term: term})

		run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: history.Events()}
		if result := new(consensus.Leaders).Check(t.Context(), run); result.Verdict != want {
			t.Errorf("n2 has led the term %d: %s: %s", term, result.Verdict, result.Summary)
		}
		if latest := o.Polled("n2"); latest.Term != 3 {
			t.Errorf("the term of n2 seems to have decreased to %d", latest.Term)
		}
	}
}
