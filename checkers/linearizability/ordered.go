package linearizability

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/ordered"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// ByOrder: the results force the order of the operations (package ordered).
const ByOrder Method = "forced order"

// decideOrdered decides an object whose results force the order of its operations. It is not ok if an
// operation does not belong to the object, or if the method does not apply to the values.
func (c *Checker) decideOrdered(operations []histories.Operation) (d decision, ok bool) {
	var verdict ordered.Verdict
	var at []int
	switch c.Object {
	case List:
		verdict, at, ok = check(operations, growOp("append"), ordered.CheckList)
	case Set:
		verdict, at, ok = check(operations, growOp("add"), ordered.CheckSet)
	case Counter:
		verdict, at, ok = check(operations, counterOp, ordered.CheckCounter)
	case Queue:
		verdict, at, ok = check(operations, queueOp, ordered.CheckQueue)
	}
	if !ok {
		return d, false
	}
	switch verdict.Outcome {
	case ordered.Linearizable:
		return decision{outcome: search.Linearizable, method: ByOrder}, true
	case ordered.Violation:
		d = decision{outcome: search.Illegal, method: ByOrder, why: verdict.Reason, elements: verdict.Elements}
		for _, position := range verdict.Core {
			d.core = append(d.core, at[position])
		}
		return d, true
	}
	return d, false
}

// check translates operations and checks them. at maps the results back to positions in operations.
func check[Op any](
	operations []histories.Operation, one func(op *histories.Operation) (Op, bool), decide func([]Op) ordered.Verdict,
) (verdict ordered.Verdict, at []int, ok bool) {
	ops, at, ok := translate(operations, one)
	if ok {
		verdict = decide(ops)
	}
	return verdict, at, ok
}

// translate converts the operations that belong into a linearization. at has the position of each.
func translate[Op any](
	operations []histories.Operation, one func(op *histories.Operation) (Op, bool),
) (ops []Op, at []int, ok bool) {
	ops = make([]Op, 0, len(operations))
	at = make([]int, 0, len(operations))
	for i := range operations {
		if !inOrder(operations[i]) {
			continue
		}
		op, ok := one(&operations[i])
		if !ok {
			return nil, nil, false
		}
		ops, at = append(ops, op), append(at, i)
	}
	return ops, at, true
}

// growOp translates an operation of a list or a set. add is the name of its additions.
func growOp(add string) func(op *histories.Operation) (ordered.Op, bool) {
	return func(op *histories.Operation) (o ordered.Op, ok bool) {
		o.Call, o.Return = interval(*op)
		switch op.F {
		case add:
			o.Element, ok = op.Input.Int()
		case "read":
			o.Read = true
			o.Elements, ok = op.Output.Elements()
		}
		return o, ok
	}
}

func counterOp(op *histories.Operation) (o ordered.CounterOp, ok bool) {
	o.Call, o.Return = interval(*op)
	delta, _ := op.Input.Int()
	switch op.F {
	case "add":
		return o, delta == 1
	case "add-and-get":
		o.Kind = ordered.AddAndGet
		o.Result, ok = op.Output.Int()
		return o, delta == 1 && (ok || op.Type == histories.Info)
	case "read":
		o.Kind = ordered.Get
		o.Result, ok = op.Output.Int()
		return o, ok || op.Output.IsNil()
	}
	return o, false
}

func queueOp(op *histories.Operation) (o ordered.QueueOp, ok bool) {
	o.Call, o.Return = interval(*op)
	switch op.F {
	case "enqueue":
		o.Element, ok = op.Input.Int()
	case "dequeue":
		if o.Kind = ordered.Dequeue; op.Type == histories.OK && op.Output.IsNil() {
			o.Kind = ordered.Empty
		}
		o.Element, ok = op.Output.Int()
		ok = ok || op.Type != histories.OK || o.Kind == ordered.Empty
	case "read":
		o.Kind = ordered.ReadAll
		o.Elements, ok = op.Output.Elements()
		ok = ok || op.Type != histories.OK
	}
	return o, ok
}

// asMutex translates a mutex to a register. A critical section is a value, its acquire the write and its
// release a read of this value. The sections exclude each other if and only if the register is
// linearizable, since the operations on a value are adjacent then.
func asMutex(operations []histories.Operation) (ops []registers.Op, at []int, ok bool) {
	const late = registers.Never - 1 // after all events, but the operation takes effect
	acquired := make(map[int]int)    // process to its acquire without a release
	add := func(op registers.Op, i int) { ops, at = append(ops, op), append(at, i) }
	for i := range operations {
		op := &operations[i]
		if !inOrder(*op) {
			continue
		}
		if op.Refused {
			return nil, nil, false // it has no effect, which no register operation can express
		}
		call, end := interval(*op)
		switch op.F {
		case "acquire":
			add(registers.Op{Kind: registers.Write, Value: int64(i), Call: call, Return: end}, i)
			if op.Type == histories.OK {
				acquired[op.Process] = i
			}
		case "release":
			acquire, held := acquired[op.Process]
			if !held {
				return nil, nil, false
			}
			delete(acquired, op.Process)
			// An indeterminate release may not end the section, but the section lasted until the release started.
			add(registers.Op{Kind: registers.Read, Value: int64(acquire), Call: call, Return: min(end, late)}, i)
		default:
			return nil, nil, false
		}
	}
	for _, acquire := range acquired { // never released
		add(registers.Op{Kind: registers.Read, Value: int64(acquire), Call: late, Return: late}, acquire)
	}
	return ops, at, true
}

// restricted returns operations whose reads returned only some elements.
func restricted(core []histories.Operation, to []int64) []histories.Operation {
	if to == nil {
		return core
	}
	core = slices.Clone(core)
	for i := range core {
		if list, ok := core[i].Output.Elements(); ok && core[i].F == "read" {
			core[i].Output = histories.Ints(slices.DeleteFunc(slices.Clone(list), func(e int64) bool {
				return !slices.Contains(to, e)
			})...)
		}
	}
	return core
}
