package echo

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
)

// node returns each number, or the wrong one for a number.
type node struct{ wrong int64 }

func (n node) Echo(_ context.Context, number int64) (histories.Reply, error) {
	if number == n.wrong {
		number--
	}
	return histories.Reply{Value: histories.Int(number)}, nil
}

func TestANodeReturnsWhatItReceived(t *testing.T) {
	for wrong, want := range map[int64]checkers.Verdict{0: checkers.Valid, 20: checkers.Invalid} {
		workloadtest.Misuse(t, Workload{}, node{wrong})
		events := workloadtest.Run(t, Workload{}, 7, 50, func(int) any { return node{wrong} })
		if result := workloadtest.Judge(t, Workload{}, events)["echo"]; result.Verdict != want {
			t.Errorf("%d: %s: %s", wrong, result.Verdict, result.Summary)
		}
	}
}
