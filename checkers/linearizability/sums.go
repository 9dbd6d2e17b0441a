package linearizability

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

const (
	// BySums: a search for the additions that each result includes (package search).
	BySums Method = "sums"
	// ByBounds: that search reached its limits, so the key is undecided. Each result was only compared with the completed
	// and the begun additions, as Jepsen's checkers do.
	ByBounds Method = "bounds"
)

// Sums describes an object that consists of numbers, to which operations add: the accounts of a bank.
type Sums struct {
	search.Sums
	// Of translates an operation, without its times. It is not ok if the operation does not belong to the object.
	Of func(op *histories.Operation) (sum search.SumOp, ok bool)
}

// counters are numbers without a floor. Most of their histories are decided by their order.
var counters = Sums{First: []int64{0}, Of: func(op *histories.Operation) (o search.SumOp, ok bool) {
	result, returned := op.Output.Int()
	if op.F == "read" {
		if op.Type == histories.OK {
			o.Before = []int64{result}
		}
		return o, returned || op.Output.IsNil()
	}
	delta, ok := op.Input.Int()
	o.Changes = []search.Change{{By: delta}}
	if op.F == "add-and-get" && op.Type == histories.OK {
		o.Before = []int64{result - delta}
		return o, ok && returned
	}
	return o, ok && (op.F == "add" || op.F == "add-and-get")
}}

// decideSums decides an object that consists of numbers. It is not ok if the method does not apply.
func (c *Checker) decideSums(ctx context.Context, operations []histories.Operation) (d decision, ok bool) {
	sums := c.Sums
	if c.Object == Counter {
		sums = &counters
	}
	if sums == nil {
		return d, false
	}
	refusals := false // they depend on the numbers, but do not show them
	ops, at, ok := translate(operations, func(op *histories.Operation) (o search.SumOp, ok bool) {
		refusals = refusals || op.Refused
		if o, ok = sums.Of(op); op.Refused {
			o.Changes = nil
		}
		o.Call, o.Return = interval(*op)
		return o, ok
	})
	if !ok {
		return d, false
	}
	result := search.CheckSums(ctx, sums.Sums, ops)
	d = decision{outcome: result.Outcome, method: BySums, reason: reasonOf(result)}
	switch {
	case result.Outcome == search.Illegal:
		d.last = at[result.Last]
	case result.Outcome == search.Unknown && ctx.Err() == nil:
		d.method = ByBounds
		if c.Object == Counter {
			d.reason += "; --consistency regular checks only the bounds of each result, as Jepsen does"
		}
		if core, _ := irregular(c.Object, operations, allReads); core != nil {
			wrong := core[len(core)-1].Invoked
			d.outcome, d.method = search.Illegal, BySums
			d.last = slices.IndexFunc(operations, func(op histories.Operation) bool { return op.Invoked == wrong })
		}
	}
	return d, !refusals || result.Outcome == search.Illegal
}
