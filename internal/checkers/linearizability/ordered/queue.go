package ordered

import (
	"cmp"
	"math"
	"slices"
)

// QueueKind is the kind of an operation on a queue.
type QueueKind uint8

const (
	Enqueue QueueKind = iota // added Element
	Dequeue                  // removed Element; if its Return is Never, it may have removed any
	Empty                    // a dequeue that found the queue empty
	ReadAll                  // returned all Elements, oldest first
)

// QueueOp is an operation on a first-in-first-out queue.
type QueueOp struct {
	Kind         QueueKind
	Element      int64
	Elements     []int64
	Call, Return int64 // as in Op
}

// CheckQueue decides the history of a queue in O(n log n). There are four kinds of violations, and a
// history without them is linearizable (Henzinger, Sezgin, Vafeiadis, "Aspect-Oriented Linearizability
// Proofs", 2013): an element is dequeued that was not enqueued before; an element is dequeued twice; an
// element that was enqueued first is still in the queue after the second was dequeued; and a queue is
// found empty although at each time some element was certainly in it.
//
// Reads are only supported at the end, without concurrent operations: there a read is equivalent to
// dequeues of all its elements, in order, and one that finds the queue empty. An indeterminate dequeue
// may have removed a missing element. Then it is a violation, too, if there are fewer such dequeues than
// missing elements.
func CheckQueue(ops []QueueOp) Verdict {
	_, verdict := decideQueue(ops)
	return verdict
}

// decideQueue also returns, if the verdict is Linearizable, the history in which the indeterminate
// dequeues have their elements.
func decideQueue(ops []QueueOp) (*unread, Verdict) {
	u, ok := drain(ops)
	if !ok {
		return nil, undecided("a queue was read during other operations, or two reads differ")
	}
	verdict := checkQueue(u.ops, true)
	if verdict.Outcome == Linearizable && checkQueue(u.ops, false).Outcome != Linearizable {
		verdict = u.takeMissing()
		if verdict.Outcome == Linearizable && checkQueue(u.ops, false).Outcome != Linearizable {
			return nil, undecided("an indeterminate dequeue may have removed a missing element")
		}
	}
	for i, position := range verdict.Core {
		verdict.Core[i] = u.at[position]
	}
	slices.Sort(verdict.Core)
	verdict.Core = slices.Compact(verdict.Core)
	return u, verdict
}

// unread is the history of a queue with its reads replaced by dequeues.
type unread struct {
	ops  []QueueOp
	at   []int // the original position of each operation
	last int64 // the last time before the reads
}

// drain replaces reads by dequeues.
func drain(ops []QueueOp) (u *unread, ok bool) {
	u = &unread{}
	read, end := -1, int64(math.MaxInt64)
	for i, op := range ops {
		switch {
		case op.Kind != ReadAll:
			u.add(op, i)
			if u.last = max(u.last, op.Call); op.Return != Never {
				u.last = max(u.last, op.Return)
			}
		case op.Return == Never:
		case read >= 0 && !slices.Equal(op.Elements, ops[read].Elements):
			return nil, false
		default:
			read, end = i, min(end, op.Call)
		}
	}
	if read < 0 {
		return u, true
	}
	if u.last > end {
		return nil, false
	}
	now := u.last
	for _, element := range ops[read].Elements {
		u.add(QueueOp{Kind: Dequeue, Element: element, Call: now + 1, Return: now + 2}, read)
		now += 2
	}
	u.add(QueueOp{Kind: Empty, Call: now + 1, Return: now + 2}, read)
	return u, true
}

func (u *unread) add(op QueueOp, at int) { u.ops, u.at = append(u.ops, op), append(u.at, at) }

// takeMissed assigns missing elements to the indeterminate dequeues. An element is missing if it was
// enqueued before one that was dequeued, or before the queue was found empty: so it must have been
// removed by then. The earlier it was enqueued, the earlier it must have been removed. So the dequeue
// that started first takes the first element, and so on. If one started too late, or if there are too
// few, the history is a violation.
func (u *unread) takeMissing() Verdict {
	// proof: the elements enqueued before from must have been removed by end, as the operations in core show.
	type proof struct {
		from, end int64
		core      []int
	}
	var proofs []proof
	var takers []int
	for i, op := range u.ops {
		switch {
		case op.Kind == Dequeue && op.Return == Never:
			takers = append(takers, i)
		case op.Kind == Empty && op.Return != Never:
			proofs = append(proofs, proof{op.Call, op.Return, []int{i}})
		}
	}
	stays, _ := staysOf(u.ops, false)
	var missing []stay
	for _, s := range stays {
		if s.out >= 0 {
			proofs = append(proofs, proof{u.ops[s.in].Call, u.ops[s.out].Return, []int{s.in, s.out}})
		} else if s.from != Never {
			missing = append(missing, s)
		}
	}
	slices.SortFunc(proofs, func(a, b proof) int { return cmp.Compare(a.from, b.from) })
	for i := len(proofs) - 2; i >= 0; i-- {
		if next := proofs[i+1]; next.end < proofs[i].end {
			proofs[i].end, proofs[i].core = next.end, next.core
		}
	}
	slices.SortFunc(missing, func(a, b stay) int { return cmp.Compare(a.from, b.from) })
	byCall(takers, func(i int) interval { return interval{u.ops[i].Call, Never} })
	for n, s := range missing {
		first, _ := slices.BinarySearchFunc(proofs, s.from+1, func(p proof, at int64) int { return cmp.Compare(p.from, at) })
		if first == len(proofs) {
			break // it may still be in the queue, and so may the later ones
		}
		if n == len(takers) || u.ops[takers[n]].Call > proofs[first].end {
			core := slices.Concat(proofs[first].core, takers[:n])
			verdict := coreOf(Missing, missing[:n+1], core...)
			if in := u.ops[core[0]]; in.Kind == Enqueue {
				verdict.Elements = append(verdict.Elements, in.Element)
			}
			return verdict
		}
		taker := &u.ops[takers[n]]
		taker.Element, taker.Return = s.element, u.last
	}
	return Verdict{Outcome: Linearizable}
}

// stay is the time during which an element was certainly in the queue: after from, before until.
type stay struct {
	element     int64
	in, out     int // positions; out is -1 if it was not dequeued
	from, until int64
}

// coreOf adds the operations on some elements to a core.
func coreOf(reason Reason, stays []stay, core ...int) Verdict {
	var elements []int64
	for _, s := range stays {
		elements, core = append(elements, s.element), append(core, s.in)
		if s.out >= 0 {
			core = append(core, s.out)
		}
	}
	return violation(reason, elements, core...)
}

// certainty finds elements that were certainly in the queue.
type certainty struct {
	byFrom  []stay
	longest []int // of the elements up to here, the one that stayed longest
}

func newCertainty(stays []stay) certainty {
	c := certainty{slices.Clone(stays), make([]int, len(stays))}
	slices.SortFunc(c.byFrom, func(a, b stay) int { return cmp.Compare(a.from, b.from) })
	for i := range c.byFrom {
		if c.longest[i] = i; i > 0 && c.byFrom[c.longest[i-1]].until >= c.byFrom[i].until {
			c.longest[i] = c.longest[i-1]
		}
	}
	return c
}

// before returns the element that stayed longest, of those that were in the queue before a time.
func (c *certainty) before(time int64) (longest stay, there bool) {
	n, _ := slices.BinarySearchFunc(c.byFrom, time, func(s stay, at int64) int { return cmp.Compare(s.from, at) })
	if n == 0 {
		return stay{}, false
	}
	return c.byFrom[c.longest[n-1]], true
}

// emptyAt returns the first time during an operation at which the queue may have been empty, or else
// elements of which one was in the queue at each time.
func (c *certainty) emptyAt(op QueueOp) (time int64, never []stay) {
	for time = op.Call; ; {
		next, there := c.before(time)
		if !there || next.until <= time {
			return time, nil
		}
		if never = append(never, next); next.until > op.Return {
			return 0, never
		}
		time = next.until
	}
}

// checkQueue decides a queue without reads. With taken, any indeterminate dequeue may have removed a
// missing element; else none has.
func checkQueue(ops []QueueOp, taken bool) Verdict {
	stays, found := staysOf(ops, taken)
	if found.Outcome != Linearizable {
		return found
	}
	sure := newCertainty(stays)
	for _, s := range stays {
		if s.out < 0 {
			continue
		}
		if first, there := sure.before(ops[s.in].Call); there && first.until > ops[s.out].Return {
			return coreOf(Order, []stay{first, s})
		}
	}
	for i, op := range ops {
		if op.Kind != Empty || op.Return == Never {
			continue
		}
		if _, never := sure.emptyAt(op); never != nil {
			return coreOf(Missing, never, i)
		}
	}
	return Verdict{Outcome: Linearizable}
}

// staysOf returns the stay of each element, or a violation that concerns one element alone.
func staysOf(ops []QueueOp, taken bool) ([]stay, Verdict) {
	byElement := make(map[int64]int)
	var stays []stay
	missing := Never // the time until which elements that were not dequeued were certainly in the queue
	for i, op := range ops {
		if op.Kind == Dequeue && op.Return == Never && taken {
			missing = min(missing, op.Call)
		}
		if op.Kind != Enqueue {
			continue
		}
		if _, twice := byElement[op.Element]; twice {
			return nil, undecided("an element was enqueued twice")
		}
		byElement[op.Element] = len(stays)
		stays = append(stays, stay{element: op.Element, in: i, out: -1, from: op.Return})
	}
	for i, op := range ops {
		if op.Kind != Dequeue || op.Return == Never {
			continue
		}
		n, known := byElement[op.Element]
		if !known {
			return nil, violation(Phantom, []int64{op.Element}, i)
		}
		switch s := &stays[n]; {
		case s.out >= 0:
			return nil, violation(Duplicate, []int64{op.Element}, s.in, s.out, i)
		case op.Return < ops[s.in].Call:
			return nil, violation(Phantom, []int64{op.Element}, s.in, i)
		default:
			s.out, s.until = i, op.Call
		}
	}
	for i := range stays {
		if stays[i].out < 0 {
			stays[i].until = missing
		}
	}
	return stays, Verdict{Outcome: Linearizable}
}
