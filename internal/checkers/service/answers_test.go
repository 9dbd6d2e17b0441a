package service

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

func TestAQuorumWhoseAnswersAreTooLongServes(t *testing.T) {
	for cut, want := range map[bool]checkers.Verdict{false: checkers.Invalid, true: checkers.Valid} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 1, o.Nodes...)
		o.Injects(2, 1, "pause", "", "n3")
		o.Clients(3, 30)
		for i := range o.Events {
			o.Events[i].Cut = cut && o.Events[i].Process >= 0 && o.Events[i].Type == histories.Info
		}
		if got, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second}); got.Verdict != want {
			t.Errorf("cut: %v: %s: %s", cut, got.Verdict, got.Summary)
		}
	}
}

func TestANodeWhoseAnswersCannotBeReadIsNotAccusedOfSilence(t *testing.T) {
	for unmatched, want := range map[uint16]checkers.Verdict{503: checkers.Invalid, answers.Malformed: checkers.Unknown} {
		run := &checkers.Run{Nodes: []string{"n1"}, History: []histories.Event{
			{Type: histories.Invoke, Node: "n1", Final: true},
			{Index: 1, Time: time.Minute, Type: histories.Info, Node: "n1", Final: true, Unmatched: unmatched},
		}}
		if got := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), run); got.Verdict != want {
			t.Errorf("the status %d: %s: %s", unmatched, got.Verdict, got.Summary)
		}
	}
}
