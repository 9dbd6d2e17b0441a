package linearizability

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// demand selects the reads that must show all completed changes, by their position. Every read must return only what
// some operation wrote.
type demand func(read int) bool

func allReads(int) bool { return true }

// irregular returns operations that contradict a model below linearizability, and why; nothing if none do. Regular
// demands all reads, and eventual only the last ones. The dequeues of a queue are left to [irregularQueue].
//
// A regular object is what Lamport calls a regular register, with several writers: a read returns what the changes made
// that completed before it, with or without each concurrent one. Its reads may disagree with each other.
func irregular(
	object Object, operations []histories.Operation, demanded demand,
) (core []histories.Operation, why string) {
	switch object {
	case Register:
		return irregularRegister(operations, demanded)
	case Set:
		return irregularSet(operations, demanded)
	case Counter:
		return irregularCounter(operations, demanded)
	case Queue:
		return irregularQueueRead(operations, demanded)
	}
	return nil, ""
}

// irregularRegister looks for a read of a value that was not written yet, or of one that had been replaced by a write
// that began after it and ended before the read. A stale read and a refused swap may find any value that was written.
func irregularRegister(operations []histories.Operation, demanded demand) (core []histories.Operation, why string) {
	writers := make(map[int64][]int)
	var ended []int // writes, in order of completion
	for i := range operations {
		op := &operations[i]
		if value, writes := writtenValue(*op); writes && op.Type != histories.Fail {
			writers[value] = append(writers[value], i)
			if op.Type == histories.OK {
				ended = append(ended, i)
			}
		}
	}
	slices.SortFunc(ended, func(a, b int) int { return cmp.Compare(operations[a].Returned, operations[b].Returned) })
	next, newest := 0, -1
	for i := range operations {
		read := &operations[i]
		if !observes(*read) {
			continue
		}
		mustBeCurrent := demanded(i) && !read.Stale && !read.Refused
		for ; next < len(ended) && operations[ended[next]].Returned < read.Invoked; next++ {
			if newest < 0 || operations[ended[next]].Invoked > operations[newest].Invoked {
				newest = ended[next]
			}
		}
		mayBeSeen := func(w int) bool {
			return operations[w].Invoked < read.Returned && end(operations[w]) > operations[newest].Invoked
		}
		if mustBeCurrent && newest >= 0 && read.Output.IsNil() &&
			!slices.ContainsFunc(writers[registers.Nothing], mayBeSeen) {
			return []histories.Operation{operations[newest], *read}, fmt.Sprintf("%s, although %s had completed before",
				clause(*read), describe(operations[newest]))
		}
		value, is := read.Output.Int()
		if !is {
			continue
		}
		begun, current := -1, false
		for _, w := range slices.Backward(writers[value]) {
			if write := &operations[w]; write.Invoked < read.Returned {
				begun = w
				if current = newest < 0 || write.Type == histories.Info || write.Returned > operations[newest].Invoked; current {
					break
				}
			}
		}
		switch {
		case begun < 0:
			return []histories.Operation{*read}, fmt.Sprintf("%s, which no operation had written", clause(*read))
		case !current && mustBeCurrent:
			return []histories.Operation{operations[begun], operations[newest], *read},
				fmt.Sprintf("%s, although %s had replaced it before", clause(*read), describe(operations[newest]))
		}
	}
	return nil, ""
}

// irregularSet looks for a read with an element twice or one that no operation had added, or without one that was
// known: its addition was acknowledged, or another read had returned it.
func irregularSet(operations []histories.Operation, demanded demand) (core []histories.Operation, why string) {
	added := make(map[int64]int)
	known := make(map[int64]int) // element to the event from which on it is known
	for i := range operations {
		op := &operations[i]
		element, is := op.Input.Int()
		if is && op.F == "add" && op.Type != histories.Fail {
			if _, again := added[element]; !again {
				added[element] = i
			}
			if op.Type == histories.OK {
				known[element] = min(op.Returned, cmp.Or(known[element], math.MaxInt))
			}
		}
	}
	for i := range operations {
		read := &operations[i]
		elements, is := read.Output.Elements()
		if read.F != "read" || read.Type != histories.OK || !is {
			continue
		}
		present := make(map[int64]bool, len(elements))
		for _, element := range elements {
			if present[element] {
				return []histories.Operation{*read}, fmt.Sprintf("%s contains %s twice", describe(*read), histories.Int(element))
			}
			present[element] = true
			if by, ever := added[element]; !ever || operations[by].Invoked > read.Returned {
				return []histories.Operation{*read}, fmt.Sprintf("%s contains %s, which no operation had added",
					describe(*read), histories.Int(element))
			}
			known[element] = min(read.Returned, cmp.Or(known[element], math.MaxInt))
		}
		if !demanded(i) {
			continue
		}
		missing := math.MaxInt // the first addition without an effect
		for element, since := range known {
			if !present[element] && since < read.Invoked {
				missing = min(missing, added[element])
			}
		}
		if missing < math.MaxInt {
			return []histories.Operation{operations[missing], *read},
				fmt.Sprintf("%s does not contain %s, which was known to be in the set before",
					describe(*read), operations[missing].Input)
		}
	}
	return nil, ""
}

// bounds are the least and the greatest sum that some additions allow.
type bounds struct{ lowest, highest int64 }

// with returns the bounds after an addition, which they have allowed for since it began, is known to have taken effect.
func (b bounds) with(delta int64) bounds {
	return bounds{b.lowest + max(0, delta), b.highest + min(0, delta)}
}

// irregularCounter looks for a sum beyond the bounds that the additions leave: each one counts if it had completed
// before the read, and may count if it had begun.
func irregularCounter(operations []histories.Operation, demanded demand) (core []histories.Operation, why string) {
	type boundary struct{ event, operation int }
	var boundaries []boundary
	for i := range operations {
		if op := &operations[i]; op.Type != histories.Fail {
			boundaries = append(boundaries, boundary{op.Invoked, i})
			if op.Type == histories.OK {
				boundaries = append(boundaries, boundary{op.Returned, i})
			}
		}
	}
	slices.SortFunc(boundaries, func(a, b boundary) int { return cmp.Compare(a.event, b.event) })
	before := make(map[int]bounds) // of open operations: what completed changes make of both bounds
	var begun, ended bounds
	for _, b := range boundaries {
		op := &operations[b.operation]
		delta, _ := op.Input.Int()
		if b.event == op.Invoked {
			begun = bounds{begun.lowest + min(0, delta), begun.highest + max(0, delta)}
			before[b.operation] = ended.with(delta) // an add-and-get sees its own addition
			continue
		}
		lowest, highest := before[b.operation].lowest+begun.lowest, before[b.operation].highest+begun.highest
		delete(before, b.operation)
		ended = ended.with(delta)
		sum, is := op.Output.Int()
		returnsSum := op.F == "read" && (is || op.Output.IsNil()) || op.F == "add-and-get" && is
		if returnsSum && (sum < lowest || sum > highest) && demanded(b.operation) {
			return []histories.Operation{*op}, fmt.Sprintf(
				"%s is beyond the bounds: what had completed and what had begun leave %d to %d", describe(*op), lowest, highest)
		}
	}
	return nil, ""
}

// irregularQueue looks for an element that came out without being enqueued, or more often than it was, or that never
// came out although the queue was empty at the end. The order does not matter. An eventual queue may deliver an element
// again.
func irregularQueue(operations []histories.Operation, eventual bool) (core []histories.Operation, why string) {
	enqueued, dequeued := make(map[int64][]int), make(map[int64]int)
	// indeterminate dequeues; the end of the last enqueue; a later answer that the queue is empty
	unknown, lastChange, empty := 0, -1, -1
	for i := range operations {
		op := &operations[i]
		if element, is := op.Input.Int(); is && op.F == "enqueue" && op.Type != histories.Fail {
			enqueued[element] = append(enqueued[element], i)
			lastChange = max(lastChange, op.Returned)
		}
		if op.F == "dequeue" && op.Type == histories.Info {
			unknown++
		}
	}
	for i := range operations {
		op := &operations[i]
		if eventual && op.F == "read" && op.Type == histories.OK {
			empty = -1 // that was not the end, and the elements may have appeared since
		}
		if op.F != "dequeue" || op.Type != histories.OK {
			continue
		}
		element, is := op.Output.Int()
		if !is {
			if op.Invoked > lastChange {
				empty = i
			}
			continue
		}
		dequeued[element]++
		puts := enqueued[element]
		switch {
		case len(puts) == 0 || operations[puts[0]].Invoked > op.Returned:
			return []histories.Operation{*op}, fmt.Sprintf("%s returned an element that no operation had enqueued",
				describe(*op))
		case dequeued[element] > len(puts) && !eventual:
			return []histories.Operation{operations[puts[0]], *op},
				fmt.Sprintf("%s returned an element that had been dequeued before", describe(*op))
		}
	}
	if empty < 0 {
		return nil, ""
	}
	for i := range operations {
		op := &operations[i]
		element, is := op.Input.Int()
		if !is || op.F != "enqueue" || op.Type != histories.OK || dequeued[element] > 0 {
			continue
		}
		if unknown--; unknown < 0 { // each indeterminate dequeue may have removed one
			return []histories.Operation{*op, operations[empty]},
				fmt.Sprintf("%s was acknowledged, and the element never came out, although %s found the queue empty",
					describe(*op), describe(operations[empty]))
		}
	}
	return nil, ""
}

// irregularQueueRead looks for a read with an element that was not enqueued, or without more acknowledged elements than
// the dequeues can have removed.
func irregularQueueRead(operations []histories.Operation, demanded demand) (core []histories.Operation, why string) {
	enqueued := make(map[int64]int) // element to the invocation of its first enqueue
	dequeued := make(map[int64]int) // likewise of its first dequeue
	var unknown []int               // the invocations of the indeterminate dequeues
	for i := range slices.Backward(operations) {
		op := &operations[i]
		if element, is := op.Input.Int(); is && op.F == "enqueue" && op.Type != histories.Fail {
			enqueued[element] = op.Invoked
		}
		if element, is := op.Output.Int(); is && op.F == "dequeue" && op.Type == histories.OK {
			dequeued[element] = op.Invoked
		}
		if op.F == "dequeue" && op.Type == histories.Info {
			unknown = append(unknown, op.Invoked)
		}
	}
	slices.Reverse(unknown)
	isBefore := func(invocations map[int64]int, element int64, event int) bool {
		invoked, ever := invocations[element]
		return ever && invoked < event
	}
	var waiting []*histories.Operation // the acknowledged enqueues whose elements may still be there
	for i := range operations {
		op := &operations[i]
		if op.F == "enqueue" && op.Type == histories.OK {
			waiting = append(waiting, op)
		}
		elements, is := op.Output.Elements()
		if op.F != "read" || op.Type != histories.OK || !is {
			continue
		}
		if at := slices.IndexFunc(elements, func(e int64) bool { return !isBefore(enqueued, e, op.Returned) }); at >= 0 {
			return []histories.Operation{*op}, fmt.Sprintf("%s contains %s, which no operation had enqueued",
				describe(*op), histories.Int(elements[at]))
		}
		if !demanded(i) {
			continue
		}
		waiting = slices.DeleteFunc(waiting, func(enqueue *histories.Operation) bool {
			element, _ := enqueue.Input.Int()
			return isBefore(dequeued, element, op.Invoked)
		})
		present := lists.Set(elements)
		missing := lists.Filter(waiting, func(enqueue *histories.Operation) bool {
			element, _ := enqueue.Input.Int()
			return enqueue.Returned < op.Invoked && !present[element] && !isBefore(dequeued, element, op.Returned)
		})
		if removable, _ := slices.BinarySearch(unknown, op.Returned); len(missing) > removable {
			return []histories.Operation{*missing[removable], *op}, fmt.Sprintf(
				"%s was acknowledged, and the element never came out, but %s does not contain it",
				describe(*missing[removable]), describe(*op))
		}
	}
	return nil, ""
}
