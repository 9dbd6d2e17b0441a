package ordered

import (
	"cmp"
	"container/heap"
	"slices"
)

// CounterKind is the kind of an operation on a counter.
type CounterKind uint8

const (
	// Add added 1 and did not return the sum.
	Add CounterKind = iota
	// AddAndGet added 1 and returned the sum.
	AddAndGet
	// Get returned the sum.
	Get
)

// CounterOp is one operation on a counter that starts at 0. Every addition adds 1.
type CounterOp struct {
	Kind         CounterKind
	Result       int64 // of a completed AddAndGet or Get
	Call, Return int64 // a precedes b if and only if a.Return < b.Call
}

func (o *CounterOp) interval() interval { return interval{o.Call, o.Return} }

// reportsSum reports whether an operation returned a sum.
func (o *CounterOp) reportsSum() bool { return o.Kind != Add && o.Return != Never }

// CheckCounter decides the history of a counter in O(n log n).
//
// The additions take the sums 1, 2, 3 … in turn. One that returned its sum has this position, and a read
// comes behind the position of its result: these form groups with a fixed order. Every position up to
// the greatest returned sum must be taken by one of the other additions, called fillers: those that did
// not return their sum, and indeterminate ones. A filler may take a position if it started no later than
// all ends of the groups behind it, and ended no earlier than all calls of the groups before it. Both
// bounds grow from position to position. So a filler may take the positions from a first to a last one,
// and this is scheduling of unit tasks with release times and deadlines: it is optimal to take the one
// with the earliest deadline, which is the earliest end.
//
// The fillers must respect each other, too: none may precede one that ended before it started. That one
// started and ended earlier, so it could take the position as well and has the earlier end: it was taken
// before. A remaining filler comes behind all positions if it completed, or nowhere if it is
// indeterminate; a completed one must not have ended before a call in any group.
func CheckCounter(ops []CounterOp) Verdict {
	_, verdict := fill(ops)
	return verdict
}

// OrderCounter returns the positions of a counter's operations in a legal order, if there is one.
// Indeterminate additions that are not needed are missing.
func OrderCounter(ops []CounterOp) (order []int, ok bool) {
	order, verdict := fill(ops)
	return order, verdict.Outcome == Linearizable
}

// place is a sum with the addition that returned it and the reads that returned it.
type sum struct {
	taker  int // -1: none
	reads  []int
	ends   int64 // the earliest end of this group and the later ones
	number int64
}

// fill assigns a position to every operation, or returns why that is impossible.
func fill(ops []CounterOp) (order []int, verdict Verdict) {
	sums, impossible := sumsOf(ops)
	if impossible != nil {
		return nil, *impossible
	}
	var fillers []int
	for i := range ops {
		if op := &ops[i]; op.Kind != Get && !op.reportsSum() {
			fillers = append(fillers, i)
		}
	}
	byCall(fillers, func(i int) interval { return ops[i].interval() })
	ready := &byEnd{ops: ops}
	walk := newLine()
	enter := func(i int) {
		order = append(order, i)
		walk.enter(i, ops[i].interval())
	}
	last := int64(0)
	for p := range sums {
		group := &sums[p]
		// The sums between the last group and this one need fillers, and this one if no addition returned it.
		empty := group.number - last
		if group.taker >= 0 {
			empty--
		}
		last = group.number
		for range empty {
			for len(fillers) > 0 && ops[fillers[0]].Call <= group.ends {
				heap.Push(ready, fillers[0])
				fillers = fillers[1:]
			}
			if ready.Len() == 0 {
				return nil, violation(Phantom, nil, group.member())
			}
			next := heap.Pop(ready).(int)
			if walk.early(ops[next].interval()) {
				return nil, violation(Missing, nil, next, walk.caller)
			}
			order = append(order, next)
			// A filler's call is no bound for later fillers, and for later groups their ends are tested.
		}
		if v := group.test(ops, &walk); v != nil {
			return nil, *v
		}
		if group.taker >= 0 {
			enter(group.taker)
		}
		byCall(group.reads, func(i int) interval { return ops[i].interval() })
		for _, i := range group.reads {
			enter(i)
		}
	}
	var rest []int
	for _, i := range append(ready.positions, fillers...) {
		if ops[i].Return == Never {
			continue
		}
		if walk.early(ops[i].interval()) {
			return nil, violation(Missing, nil, i, walk.caller)
		}
		rest = append(rest, i)
	}
	byCall(rest, func(i int) interval { return ops[i].interval() })
	return append(order, rest...), Verdict{Outcome: Linearizable}
}

// member returns an operation that returned the sum.
func (p *sum) member() int {
	if p.taker >= 0 {
		return p.taker
	}
	return p.reads[0]
}

// test looks for a member that ended before one of an earlier group started. The addition precedes the
// reads.
func (p *sum) test(ops []CounterOp, walk *line) *Verdict {
	late := -1
	for _, i := range p.reads {
		if walk.early(ops[i].interval()) || p.taker >= 0 && ops[i].Return < ops[p.taker].Call {
			late = i
		}
	}
	if p.taker >= 0 && walk.early(ops[p.taker].interval()) {
		late = p.taker
	}
	if late < 0 {
		return nil
	}
	before := walk.caller
	if !walk.early(ops[late].interval()) {
		before = p.taker
	}
	v := violation(Order, nil, late, before)
	return &v
}

// sumsOf groups the operations that returned a sum. It returns a verdict if the results alone are a
// violation.
func sumsOf(ops []CounterOp) ([]sum, *Verdict) {
	violated := func(reason Reason, core ...int) ([]sum, *Verdict) {
		v := violation(reason, nil, core...)
		return nil, &v
	}
	bySum := make(map[int64]*sum)
	for i := range ops {
		op := &ops[i]
		if !op.reportsSum() {
			continue
		}
		if op.Result < 0 || op.Kind == AddAndGet && op.Result == 0 {
			return violated(Phantom, i)
		}
		p := bySum[op.Result]
		if p == nil {
			p = &sum{taker: -1, number: op.Result}
			bySum[op.Result] = p
		}
		switch {
		case op.Kind == Get:
			p.reads = append(p.reads, i)
		case p.taker >= 0:
			return violated(Duplicate, p.taker, i)
		default:
			p.taker = i
		}
	}
	sums := make([]sum, 0, len(bySum))
	for _, p := range bySum {
		sums = append(sums, *p)
	}
	slices.SortFunc(sums, func(a, b sum) int { return cmp.Compare(a.number, b.number) })
	if len(sums) > 0 && sums[len(sums)-1].number > int64(len(ops)) {
		return violated(Phantom, sums[len(sums)-1].member())
	}
	least := Never
	for p := len(sums) - 1; p >= 0; p-- {
		for _, i := range sums[p].reads {
			least = min(least, ops[i].Return)
		}
		if taker := sums[p].taker; taker >= 0 {
			least = min(least, ops[taker].Return)
		}
		sums[p].ends = least
	}
	return sums, nil
}

// byEnd is a heap of fillers with the earliest end on top.
type byEnd struct {
	ops       []CounterOp
	positions []int
}

func (h *byEnd) Len() int { return len(h.positions) }
func (h *byEnd) Less(a, b int) bool {
	return h.ops[h.positions[a]].Return < h.ops[h.positions[b]].Return
}
func (h *byEnd) Swap(a, b int) { h.positions[a], h.positions[b] = h.positions[b], h.positions[a] }

// Push implements heap.Interface.
func (h *byEnd) Push(x any) { h.positions = append(h.positions, x.(int)) }

// Pop implements heap.Interface.
func (h *byEnd) Pop() any {
	last := len(h.positions) - 1
	x := h.positions[last]
	h.positions = h.positions[:last]
	return x
}
