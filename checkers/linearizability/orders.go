package linearizability

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/ordered"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// Orders finds a linearization of each key and verifies it with the model alone, which shares no code
// with the search. If the model rejects it, Orders returns an error: that is a bug in the checker. For a
// key without a linearization, or without one within the limits, it passes the verdict only.
func (c *Checker) Orders(ctx context.Context, run *checkers.Run, yield func(checkers.Order) error) error {
	c = c.completed()
	b := newBudget(ctx, c.Limits)
	defer b.close()
	for _, k := range c.byKey(histories.Operations(run.History)) {
		o := checkers.Order{Key: k.name, Verdict: checkers.Unknown}
		d := c.decide(b, k.operations)
		o.Method = string(d.method)
		switch d.outcome {
		case search.Illegal:
			o.Verdict = checkers.Invalid
		case search.Linearizable:
			operations := lists.Filter(k.operations, inOrder)
			order, found := c.order(b, operations, d.method)
			if !found {
				break
			}
			if err := search.Replay(c.Model, forPorcupine(operations), order); err != nil {
				return fmt.Errorf("%s: the linearization found by %s is illegal, which is a bug in the checker: %w",
					keyName(k.name), d.method, err)
			}
			o.Verdict = checkers.Valid
			for _, i := range order {
				o.Invoked = append(o.Invoked, operations[i].Invoked)
			}
		}
		if err := yield(o); err != nil {
			return err
		}
	}
	return nil
}

// order returns the positions of operations in a legal order. None of the operations may be one that
// definitely failed.
func (c *Checker) order(b *budget, operations []histories.Operation, by Method) (order []int, ok bool) {
	switch {
	case c.Object == Mutex && by == ByValues:
		return orderMutex(operations)
	case c.Object == Register && (by == ByValues || by == ByRegisterSearch):
		ops, _, _ := translate(operations, registerOp)
		if order, ok = registers.Order(ops); ok {
			return order, true
		}
	case by == ByOrder && c.Object == List:
		ops, _, _ := translate(operations, growOp("append"))
		return ordered.OrderList(ops)
	case by == ByOrder && c.Object == Set:
		ops, _, _ := translate(operations, growOp("add"))
		return ordered.OrderSet(ops)
	case by == ByOrder && c.Object == Counter:
		ops, _, _ := translate(operations, counterOp)
		return ordered.OrderCounter(ops)
	case by == ByOrder && c.Object == Queue:
		ops, _, _ := translate(operations, queueOp)
		return ordered.OrderQueue(ops)
	}
	ctx, done := b.begin()
	defer done()
	result := search.Check(ctx, c.model(), forPorcupine(operations), search.Limits{Memory: int64(b.memory)})
	return result.Order, result.Outcome == search.Linearizable
}

// orderMutex returns the positions of a mutex's operations in a legal order: that of the equivalent
// register (see asMutex), without the reads that represent locks never released.
func orderMutex(operations []histories.Operation) (order []int, ok bool) {
	ops, at, _ := asMutex(operations)
	order, ok = registers.Order(ops)
	var positions []int
	for _, o := range order {
		if i := at[o]; ops[o].Kind == registers.Write || operations[i].F == "release" {
			positions = append(positions, i)
		}
	}
	return positions, ok
}
