package registers

import (
	"cmp"
	"math"
	"slices"
)

// A delete is a write of Nothing, so a read of Nothing does not name its write. All other values are still written
// once, and that is enough to build a legal order from its beginning without a search. Whenever the last chain is
// complete, the order continues with the first of these that no remaining operation precedes:
//
//  1. A read of Nothing, if that is the current value. It changes nothing, so it cannot harm later operations.
//  2. A whole chain. If a legal order has it later, it can be moved here: a write follows it in both places, and that
//     does not depend on the current value.
//  3. The delete that returned first. If a legal order has another delete here, the two can be exchanged.
//
// So if none of them is possible, no legal order exists.

// CheckDeletes decides a history in which only Nothing is written more than once, in O(n log n) time. The outcome is
// Ambiguous if another value is or a swap has Nothing, and Undecided if refused swaps need a search. A Violation has no
// core.
func CheckDeletes(ops []Op) Outcome {
	var values []Op // the operations on other values than Nothing, without refused swaps
	q := new(queue)
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == Swap && op.Value == Nothing, (op.Kind == Swap || op.Kind == Refused) && op.Expected == Nothing:
			return Ambiguous
		case op.Kind == Refused:
		case op.Value != Nothing:
			values = append(values, *op)
		case op.Kind == Write || op.Return != Never:
			q.units = append(q.units, unit{f: op.Return, s: op.Call, op: int32(i), kind: unitKinds[op.Kind]})
		}
	}
	h, verdict := analyse(values)
	if verdict.Outcome != Linearizable {
		return verdict.Outcome
	}
	for _, z := range h.chainOrder()[1:] {
		q.units = append(q.units, unit{f: z.f, s: z.s, kind: chainUnit})
	}
	named, ok := q.nameDeletes(ops)
	if !ok {
		return Violation
	}
	// The refused swaps may need other deletes before the reads, so only a legal order proves something.
	if slices.ContainsFunc(ops, func(op Op) bool { return op.Kind == Refused }) && Check(named).Outcome != Linearizable {
		return Undecided
	}
	return Linearizable
}

// unit is what is added to the order in one step. f and s are as in a [zone].
type unit struct {
	f, s   int64
	op     int32 // of a read or a delete
	kind   unitKind
	placed bool
}

type unitKind uint8

const (
	readUnit unitKind = iota
	chainUnit
	deleteUnit
)

var unitKinds = map[Kind]unitKind{Read: readUnit, Write: deleteUnit}

// queue has the units that are not in the order yet.
type queue struct {
	units []unit // by f
	// first and second are the positions of the first two units that remain.
	first, second int
	waiting       []int32                 // those that may still have to follow another unit, by s
	ready         [deleteUnit + 1][]int32 // the others by kind; the deletes by f
}

// nameDeletes builds the order. It returns the history with a value of its own for each delete, which the reads after
// it return. It is not ok if there is no legal order.
func (q *queue) nameDeletes(ops []Op) (named []Op, ok bool) {
	q.sort()
	named = slices.Clone(ops)
	unused := unusedValues(ops)
	current, empty := Nothing, true
	for q.advance() {
		switch {
		case empty && len(q.ready[readUnit]) > 0:
			named[q.take(readUnit).op].Value = current
		case len(q.ready[chainUnit]) > 0:
			q.take(chainUnit)
			empty = false
		case q.chainIsFirst():
			q.units[q.first].placed = true
			empty = false
		case len(q.ready[deleteUnit]) > 0:
			current, empty = unused(), true
			named[q.take(deleteUnit).op].Value = current
		default:
			return nil, false
		}
	}
	return named, true
}

func (q *queue) sort() {
	slices.SortStableFunc(q.units, func(a, b unit) int { return cmp.Compare(a.f, b.f) })
	q.waiting = make([]int32, len(q.units))
	for i := range q.waiting {
		q.waiting[i] = int32(i)
	}
	slices.SortStableFunc(q.waiting, func(a, b int32) int { return cmp.Compare(q.units[a].s, q.units[b].s) })
}

// advance finds the units that no remaining one precedes, and reports whether any remains.
func (q *queue) advance() bool {
	q.first = q.remainingFrom(q.first)
	if q.first == len(q.units) {
		return false
	}
	q.second = q.remainingFrom(max(q.second, q.first+1))
	for ; len(q.waiting) > 0 && q.units[q.waiting[0]].s <= q.units[q.first].f; q.waiting = q.waiting[1:] {
		i := q.waiting[0]
		if u := &q.units[i]; !u.placed {
			at, _ := slices.BinarySearch(q.ready[u.kind], i)
			q.ready[u.kind] = slices.Insert(q.ready[u.kind], at, i)
		}
	}
	return true
}

func (q *queue) remainingFrom(i int) int {
	for i < len(q.units) && q.units[i].placed {
		i++
	}
	return i
}

// chainIsFirst reports whether the first unit is a chain that only its own operations precede.
func (q *queue) chainIsFirst() bool {
	u := &q.units[q.first]
	return u.kind == chainUnit && (q.second == len(q.units) || u.s <= q.units[q.second].f)
}

// take adds the first ready unit of a kind to the order.
func (q *queue) take(kind unitKind) *unit {
	u := &q.units[q.ready[kind][0]]
	q.ready[kind] = q.ready[kind][1:]
	u.placed = true
	return u
}

// unusedValues returns a function that returns another value at each call, which no operation has.
func unusedValues(ops []Op) func() int64 {
	used := newValues(len(ops))
	for i := range ops {
		isNew(&used, ops[i].Value)
		isNew(&used, ops[i].Expected)
	}
	next := int64(math.MinInt64)
	return func() int64 {
		next++
		for !isNew(&used, next) {
			next++
		}
		return next
	}
}
