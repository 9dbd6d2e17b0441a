package shrink

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheSuspectsAreTheActiveFaultsAndThenTheLastHealedOne(t *testing.T) {
	steps := []schedule.Step{
		{Fault: "a", At: 1, Duration: 1}, {Fault: "b", At: 3, Duration: 6}, {Fault: "c", At: 4, Duration: 1},
		{Fault: "d", At: 11, Duration: 1},
	}
	var history []histories.Event
	for i, step := range steps {
		history = append(history,
			histories.Event{Time: step.At, Fault: &histories.Fault{ID: i + 1, Phase: histories.TookEffect}},
			histories.Event{Time: step.At + step.Duration, Fault: &histories.Fault{ID: i + 1, Phase: histories.Healed}})
	}
	for at, want := range map[time.Duration]string{0: "[]", 1: "[a]", 7: "[b bc]", 10: "[b]"} {
		sets := lists.Map(suspects(steps, history, checkers.Finding{To: at}), func(set []schedule.Step) string {
			return lists.Join(set, "", func(step schedule.Step) string { return step.Fault })
		})
		if got := fmt.Sprint(sets); got != want {
			t.Errorf("at %d: %s, want %s", at, got, want)
		}
	}
}

// expiring is a context whose deadline passes when it is canceled.
type expiring struct{ context.Context }

func (c expiring) Value(any) any { return nil } // or a derived context would take the error from the parent

func (c expiring) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestShrinkingSaysWhenItsTimeHasEnded(t *testing.T) {
	testenv.Slow(t)
	plan, dir := simulated(t, "local-reads")
	ctx, cancel := context.WithCancel(t.Context())
	result, err := Run(expiring{ctx}, harness.Runner{}, dir, Options{Confidence: 0.9, Runs: plan.Runs}, atFirst(cancel))
	if err != nil || !result.BudgetEnded {
		t.Errorf("%+v, %v", result, err)
	}
}
