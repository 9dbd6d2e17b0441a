package clientloop

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// watchedNode has the revisions from 4 to 6, and answers at once with the next one.
type watchedNode struct{ slowClient }

func (watchedNode) Perform(_ context.Context, op workloads.Op) Answer {
	after, _ := op.Value.Int()
	if after < 3 {
		return Answer{Err: &histories.Refusal{Found: histories.Int(3), Said: true}}
	}
	return Answer{Reply: histories.Reply{Revision: min(after+1, 6)}}
}

func TestAFinalWatchContinuesUntilItsRevisionOrTheLimit(t *testing.T) {
	for until, want := range map[int64][]int64{2: {1}, 5: {1, 3, 4}, 7: {1, 3, 4, 5, 6, 6, 6}} {
		synctest.Test(t, func(t *testing.T) {
			var asked []int64
			loop := &Loop{Clock: clock.Goroutines{Origin: time.Now()}, OpTimeout: time.Second, Nodes: []string{"n1"}}
			loop.Open = func(string, bool) Client { return watchedNode{} }
			loop.Record = func(e histories.Event) histories.Event { return e }
			loop.Completed = func(op histories.Operation) {
				after, _ := op.Input.Int()
				asked = append(asked, after)
			}
			ctx, cancel := context.WithTimeout(t.Context(), DefaultBackoff.Max*5/2)
			defer cancel()
			ops := []workloads.Op{{F: watch, Value: histories.Int(1), Final: true, Until: until}}
			if _, err := loop.StartReads(ctx, ops).Await(t.Context()); err != nil || !slices.Equal(asked, want) {
				t.Errorf("until %d: it asked after %v, want %v: %v", until, asked, want, err)
			}
		})
	}
}

// endlessQueue always has another element.
type endlessQueue struct{ slowClient }

func (endlessQueue) Perform(context.Context, workloads.Op) Answer {
	time.Sleep(time.Second)
	return Answer{Reply: histories.Reply{Value: histories.Int(1)}}
}

func TestADrainMakesProgressOnlyWithAsManyElementsAsThereWereOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop := &Loop{Clock: clock.Goroutines{Origin: time.Now()}, OpTimeout: time.Minute}
		loop.Open = func(string, bool) Client { return endlessQueue{} }
		loop.Record = func(e histories.Event) histories.Event { return e }
		loop.invoked.Store(30)
		drain := []workloads.Op{{F: "dequeue", Final: true, Drains: true}}
		reading := loop.StartShares(t.Context(), SameShares([]string{"n1"}, drain), func() func() bool {
			began := time.Now()
			return func() bool { return time.Since(began) >= 5*time.Second }
		})
		_, err := reading.Await(t.Context())
		if err != nil || reading.Steps() != 30 || len(reading.Left()["n1"]) != 1 {
			t.Errorf("it has made %d steps, and left %v: %v", reading.Steps(), reading.Left(), err)
		}
	})
}
