package queue

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// busy is the history of a right queue whose clients are always busy. Some answers are lost.
func busy(random *rand.Rand, length int) (events []histories.Event) {
	type call struct {
		histories.Event
		done bool
	}
	open := make([]*call, 20)
	var state []int64
	processes, next := 0, int64(0)
	for len(events) < length {
		c := random.IntN(len(open))
		r := open[c]
		switch {
		case r == nil || r.Type != histories.Invoke:
			process := processes
			if r != nil && r.Type == histories.OK {
				process = r.Process
			} else {
				processes++
			}
			r = &call{Process: process, F: Dequeue}
			if random.IntN(2) == 0 {
				next++
				r.F, r.Value = Enqueue, histories.Int(next)
			}
			open[c] = r
		case !r.done:
			if r.done = true; r.F == Enqueue {
				element, _ := r.Value.Int()
				state = append(state, element)
			} else if len(state) > 0 {
				r.Value, state = histories.Int(state[0]), state[1:]
			}
			continue
		case random.IntN(1000) == 0:
			r.Type, r.Value = histories.Info, histories.Nil
		default:
			r.Type = histories.OK
		}
		r.Index = len(events)
		events = append(events, r.Event)
	}
	return events
}

func TestAnOrderProvesALongHistoryOfAQueue(t *testing.T) {
	testenv.Slow(t)
	w, err := New(rolling.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	run := &checkers.Run{History: busy(rand.New(rand.NewPCG(3, 5)), 200_000)}
	if err := histories.Validate(run.History); err != nil {
		t.Fatal(err)
	}
	orderer := w.Checkers(checkers.Limits{Timeout: time.Minute})[0].(checkers.Orderer)
	began := time.Now()
	err = orderer.Orders(t.Context(), run, func(o checkers.Order) error {
		if o.Verdict != checkers.Valid || o.Method != "forced order" {
			t.Errorf("%s by %s", o.Verdict, o.Method)
		}
		t.Logf("%d operations in order after %s", len(o.Invoked), time.Since(began))
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
