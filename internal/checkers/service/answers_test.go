package service

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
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
