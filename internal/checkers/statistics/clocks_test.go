package statistics

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestClocksAreGathered(t *testing.T) {
	run := &checkers.Run{Nodes: []string{"n1"}}
	if r := (&Clocks{}).Check(context.Background(), run); !strings.Contains(r.Summary, "not recorded") {
		t.Error(r.Summary)
	}
	for i, offset := range []time.Duration{time.Millisecond, -2 * time.Second, 0} {
		run.History = append(run.History, histories.Event{Time: time.Duration(i), Process: histories.Observer, F: "clock", Node: "n1", Clock: &histories.Clock{Offset: offset}})
	}
	r := (&Clocks{}).Check(context.Background(), run)
	if r.Verdict != checkers.Valid || len(checkers.Find[*checkers.ClocksEvidence](r).Nodes["n1"]) != 3 || !strings.Contains(r.Summary, "n1 −2s to +1ms") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
