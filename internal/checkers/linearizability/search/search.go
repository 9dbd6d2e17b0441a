// Package search decides linearizability by searching for a legal order of the operations. It is for
// histories that no exact algorithm of linear time decides: any [porcupine.Model], unchanged, and
// registers with repeated values. The search is exponential in the worst case, so it has limits and
// returns Unknown when it reaches them.
//
// The algorithm is that of Wing and Gong with Lowe's cache, in the order of Porcupine: depth first; the
// next operation is always one that started before any remaining one ended. These changes make it
// cheaper:
//
//   - A cache entry is a 128-bit hash of the set of operations in the order, updated in one step, together with the
//     number of the state. Porcupine copies a set of n bits instead. Two sets with one hash would make the search miss
//     orders: for 10^9 sets, the probability is 10^-21.
//   - Equal states have one number, so that a state is stored and compared once.
//   - A read that may be next and is legal is put next without an alternative. If there is a legal order at all, there
//     is one with the read here: take that order and move the read to this position. No remaining operation ended
//     before the read started, and the others find the same states, since the read changes none. This is only true for
//     operations that never change a state: a write of the current value may be needed later.
//
// [Check] returns an order with its result, and [Replay] verifies one independently.
package search

import (
	"context"
	"fmt"
	"math"
	"runtime/debug"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Outcome is the result of a search.
type Outcome uint8

const (
	// Unknown: a limit was reached first.
	Unknown Outcome = iota
	// Linearizable: there is a legal order.
	Linearizable
	// Illegal: there is no legal order.
	Illegal
)

// String returns the name of the outcome.
func (o Outcome) String() string {
	return [...]string{"unknown", "linearizable", "illegal"}[min(o, Illegal)]
}

// Never is the Return of an indeterminate operation: it has no end.
const Never = math.MaxInt64

// Limits bound a search. Its context bounds the time.
type Limits struct {
	Memory int64 // bytes for the search itself, estimated; 0: no limit
	Steps  int64 // of [CheckSequential]: operations that are tried, estimated; 0: no limit
}

// Model is a Porcupine model with optional knowledge about it.
type Model struct {
	porcupine.Model
	// Reads reports whether an operation never changes any state, by its input. Nil: not known.
	Reads func(input any) bool
	// Optional makes [Check] put an operation that never returned into the order only where it changes the state.
	Optional bool
}

// Uncertain is a state that stands for one or more others, because the model allows several results of a step.
// [Check] follows each of them by itself, since the same state is reached in many orders, but the same set is not.
type Uncertain interface {
	// Alternatives returns those states, which stand only for themselves. They must be comparable with ==.
	Alternatives() []any
}

// Result is the result of a search.
type Result struct {
	Outcome Outcome
	// Order has positions in the input: all operations of a Linearizable history in a legal order, else
	// the longest partial linearization that was found.
	Order  []int
	Last   int    // of [CheckSums], if Illegal: the operation whose return left no legal order
	State  any    // of [Check]: the model's state after Order
	Reason string // Unknown: the limit that was reached
	Steps  int64  // calls of the model
}

// Check searches for a legal order of a history under a model. The times of operations are closed
// intervals, as in Porcupine: of two that touch, neither comes first. As in Porcupine, every operation
// must be in the order, including those that never returned. Partitions of the model are not used: the
// caller partitions histories. If the model panics, the outcome is Unknown.
func Check(ctx context.Context, model Model, operations []porcupine.Operation, limits Limits) (result Result) {
	m := &modelStates{
		operations: operations, do: stepOf(ctx, model.Model), reads: model.Reads, equal: model.Equal, hash: model.Hash,
	}
	defer func() {
		if cause := recover(); cause != nil {
			if !m.stepping {
				panic(cause) // not the model's
			}
			result = Result{Reason: fmt.Sprintf("the model failed: %v\n%s", cause, debug.Stack())}
		}
	}()
	m.begin(model.Model)
	times := lists.Map(operations, func(op porcupine.Operation) interval { return interval{op.Call, op.Return} })
	var all states = m
	if model.Optional {
		all = optional{m}
	}
	e := newEngine(times, all, limits)
	if _, is := m.known[0].(Uncertain); is {
		m.split = make(map[int32][]int32)
		m.results = make(map[[2]int32]int32)
		e.branching = m
	}
	result, state := e.run(ctx)
	result.State = m.known[state]
	return result
}

// Replay verifies that an order is legal: every completed operation is in it once, none comes after one
// that started after it ended, and the model accepts each step. It shares no code with the search. An
// operation that never returned may be missing.
func Replay(model porcupine.Model, operations []porcupine.Operation, order []int) error {
	placed := make([]bool, len(operations))
	step := stepOf(context.Background(), model)
	state := model.Init()
	latest := int64(math.MinInt64) // the latest Call in the order so far
	for position, i := range order {
		if i < 0 || i >= len(operations) || placed[i] {
			return fmt.Errorf("position %d: operation %d does not exist or is repeated", position, i)
		}
		op := operations[i]
		placed[i] = true
		if op.Return < latest {
			return fmt.Errorf("position %d: operation %d ended at %d, before one in front of it started at %d",
				position, i, op.Return, latest)
		}
		latest = max(latest, op.Call)
		ok, next := step(state, op.Input, op.Output)
		if !ok {
			return fmt.Errorf("position %d: the model rejects operation %d", position, i)
		}
		state = next
	}
	for i, op := range operations {
		if !placed[i] && op.Return != Never {
			return fmt.Errorf("operation %d is not in the order", i)
		}
	}
	return nil
}

func stepOf(ctx context.Context, model porcupine.Model) func(state, input, output any) (bool, any) {
	if model.StepContext != nil {
		return func(state, input, output any) (bool, any) { return model.StepContext(ctx, state, input, output) }
	}
	return model.Step
}
