package ordered

import (
	"cmp"
	"container/heap"
	"slices"
)

// OrderQueue returns the positions of a queue's operations in a legal order, if [CheckQueue] returns
// Linearizable. Indeterminate operations without an observed effect are missing. It takes O(n log n).
//
// The order follows the proof. For each dequeue that found the queue empty, there is a time at which no
// element was certainly in it. These times cut the history: an element whose enqueue or dequeue ended
// before such a time had been removed by then, all others came later. Between two cuts, the elements get
// an order that contradicts neither their enqueues nor their dequeues, and then the two sequences of
// operations are merged.
func OrderQueue(ops []QueueOp) (order []int, ok bool) {
	u, verdict := decideQueue(ops)
	if verdict.Outcome != Linearizable {
		return nil, false
	}
	for _, i := range orderUnread(u.ops) {
		if ops[u.at[i]].Kind != ReadAll {
			order = append(order, u.at[i])
		}
	}
	var reads []int // at the end, all with the same result
	for i, op := range ops {
		if op.Kind == ReadAll && op.Return != Never {
			reads = append(reads, i)
		}
	}
	byCall(reads, func(i int) interval { return interval{ops[i].Call, ops[i].Return} })
	return append(order, reads...), true
}

// passage is the enqueue and the dequeue of an element.
type passage struct {
	in, out int // positions; out is -1 if it remained
	// The times of both. The enqueue precedes the dequeue, so it took effect by the end of the dequeue, and
	// the dequeue after the start of the enqueue.
	enqueue, dequeue interval
}

// orderUnread orders a linearizable history without reads.
func orderUnread(ops []QueueOp) (order []int) {
	stays, _ := staysOf(ops, false)
	var passages []passage
	for _, s := range stays {
		p := passage{s.in, s.out, interval{ops[s.in].Call, ops[s.in].Return}, interval{Never, Never}}
		if s.out >= 0 {
			p.enqueue.end = min(p.enqueue.end, ops[s.out].Return)
			p.dequeue = interval{max(ops[s.out].Call, p.enqueue.call), ops[s.out].Return}
		}
		if p.enqueue.end != Never {
			passages = append(passages, p)
		}
	}
	slices.SortFunc(passages, func(a, b passage) int { return cmp.Compare(a.enqueue.end, b.enqueue.end) })

	type cut struct {
		time  int64
		empty int
	}
	var cuts []cut
	sure := newCertainty(stays)
	for i, op := range ops {
		if op.Kind == Empty && op.Return != Never {
			time, _ := sure.emptyAt(op)
			cuts = append(cuts, cut{time, i})
		}
	}
	slices.SortFunc(cuts, func(a, b cut) int { return cmp.Compare(a.time, b.time) })
	for _, c := range cuts {
		n, _ := slices.BinarySearchFunc(passages, c.time, func(p passage, at int64) int {
			return cmp.Compare(p.enqueue.end, at)
		})
		order = append(merge(order, inTurn(passages[:n])), c.empty)
		passages = passages[n:]
	}
	return merge(order, inTurn(passages))
}

// inTurn sorts elements, given by the end of their enqueues, into a possible order of enqueues and
// dequeues. The next element is one whose enqueue started before any remaining one ended, and the same
// for its dequeue. There always is one: in a cycle of elements that must each precede the next, two
// would have to precede each other, since of two pairs of consecutive intervals, the first of one pair
// always precedes the second of the other.
func inTurn(passages []passage) []passage {
	later := slices.Clone(passages)
	slices.SortFunc(later, func(a, b passage) int { return cmp.Compare(a.enqueue.call, b.enqueue.call) })
	var ready byDequeue // elements whose enqueue may be next
	turn, taken := make([]passage, 0, len(passages)), make(map[int]bool, len(passages))
	for _, first := range passages { // the remaining enqueue that ended first
		for len(later) > 0 && later[0].enqueue.call <= first.enqueue.end {
			heap.Push(&ready, later[0])
			later = later[1:]
		}
		for !taken[first.in] {
			next := heap.Pop(&ready).(passage)
			turn, taken[next.in] = append(turn, next), true
		}
	}
	return turn
}

// byDequeue is a heap with the dequeue that started first on top.
type byDequeue []passage

func (h byDequeue) Len() int           { return len(h) }
func (h byDequeue) Less(i, j int) bool { return h[i].dequeue.call < h[j].dequeue.call }
func (h byDequeue) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *byDequeue) Push(x any)        { *h = append(*h, x.(passage)) }
func (h *byDequeue) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	*h = (*h)[:last]
	return p
}

// merge appends the enqueues and dequeues of elements in their order. An enqueue is next if no remaining
// dequeue ended before it started.
func merge(order []int, turn []passage) []int {
	ended := make([]int64, len(turn)+1) // the first end of the dequeues from here on
	ended[len(turn)] = Never
	for i := len(turn) - 1; i >= 0; i-- {
		ended[i] = min(ended[i+1], turn[i].dequeue.end)
	}
	for in, out := 0, 0; out < len(turn); {
		if in < len(turn) && turn[in].enqueue.call <= ended[out] {
			order = append(order, turn[in].in)
			in++
			continue
		}
		if turn[out].out >= 0 {
			order = append(order, turn[out].out)
		}
		out++
	}
	return order
}
