package linearizability

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/ordered"
)

// objectText explains why a core of operations on a list, a set, a counter or a queue has no linearization.
func (c *Checker) objectText(d decision, core []histories.Operation, k *key) string {
	switch c.Object {
	case Counter:
		return counterText(d.why, core)
	case Queue:
		return queueText(d, core)
	}
	reads := slices.DeleteFunc(slices.Clone(core), func(op histories.Operation) bool { return op.F != "read" })
	adds := slices.DeleteFunc(slices.Clone(core), func(op histories.Operation) bool { return op.F == "read" })
	element := d.elements[0]
	added := func(element int64) string {
		for _, op := range adds {
			if e, _ := op.Input.Int(); e == element {
				return describe(op)
			}
		}
		return fmt.Sprintf("the operation that added %d", element)
	}
	switch {
	case d.why == ordered.Phantom:
		return fmt.Sprintf("%s contains %d, which no operation had added", describe(reads[0]), element)
	case d.why == ordered.Duplicate:
		return fmt.Sprintf("%s contains %d twice, although only %s added it",
			describe(reads[0]), element, added(element))
	case d.why == ordered.Incompatible:
		return fmt.Sprintf("%s and %s contradict each other in any order: the first contains %s, the second %s",
			describe(reads[0]), describe(reads[1]), formatElements(reads[0], d.elements), formatElements(reads[1], d.elements))
	case d.why == ordered.Order && len(reads) == 1 && len(adds) == 1:
		return fmt.Sprintf("%s contains %d, but ended before %s started",
			describe(reads[0]), element, describe(adds[0]))
	case d.why == ordered.Order:
		return fmt.Sprintf("%s ended before %s started, but %s contains only the second element, or has it before the first",
			added(d.elements[1]), added(element), describe(reads[0]))
	case len(reads) > 1:
		return fmt.Sprintf("%d was returned by %s, but not by %s, which started later",
			element, describe(firstEnded(reads)), describe(lastStarted(reads)))
	default:
		return missingText(element, added(element), reads[0], k)
	}
}

// missingText explains that a read lacks an element that was added before. A later read that contains the
// element proves that the element was not lost.
func missingText(element int64, added string, read histories.Operation, k *key) string {
	fact := fmt.Sprintf("%s ended before %s started, which does not contain it", added, describe(read))
	without := make(map[string]bool) // nodes whose reads lack the element although they had the time to catch up
	for _, op := range k.operations {
		if op.F != "read" || op.Type != histories.OK || op.Stale || op.Invoked < read.Returned {
			continue
		}
		if list, _ := op.Output.Elements(); slices.Contains(list, element) {
			return fmt.Sprintf("a stale read: %s; a later read contains it, %s", fact, describe(op))
		}
		without[op.Node] = k.cluster.lag.IsExceeded(read, op)
	}
	if k.cluster.each(func(node string) bool { return without[node] }) {
		return fmt.Sprintf("%d was lost: %s, nor does any later read, on %s",
			element, fact, strings.Join(k.cluster.nodes, ", "))
	}
	return fmt.Sprintf("%d is missing: %s", element, fact)
}

// formatElements writes which of two elements a read returned, in their order.
func formatElements(read histories.Operation, of []int64) string {
	only, _ := restricted([]histories.Operation{read}, of)[0].Output.Ints()
	if len(only) == 2 {
		return fmt.Sprintf("%d before %d", only[0], only[1])
	}
	missing := of[0]
	if missing == only[0] {
		missing = of[1]
	}
	return fmt.Sprintf("%d but not %d", only[0], missing)
}

func firstEnded(ops []histories.Operation) histories.Operation {
	return slices.MinFunc(ops, func(a, b histories.Operation) int { return a.Returned - b.Returned })
}

func lastStarted(ops []histories.Operation) histories.Operation {
	return slices.MaxFunc(ops, func(a, b histories.Operation) int { return a.Invoked - b.Invoked })
}

func counterText(why ordered.Reason, core []histories.Operation) string {
	first, last := firstEnded(core), lastStarted(core)
	switch why {
	case ordered.Phantom:
		return fmt.Sprintf("%s needs more additions than had started", describe(core[0]))
	case ordered.Duplicate:
		return fmt.Sprintf("two additions returned the same sum: %s and %s", describe(core[0]), describe(core[1]))
	case ordered.Missing:
		return fmt.Sprintf("an addition is missing: %s ended before %s started, whose result does not include it",
			describe(first), describe(last))
	default:
		return fmt.Sprintf("the sum went back: %s ended before %s started", describe(first), describe(last))
	}
}

// mutexText explains that two critical sections overlap.
func mutexText(core []histories.Operation) string {
	acquires := slices.DeleteFunc(slices.Clone(core), func(op histories.Operation) bool { return op.F != "acquire" })
	if len(acquires) < 2 {
		return fmt.Sprintf("%s ended before the matching acquire started", describe(core[0]))
	}
	return fmt.Sprintf("two processes held the lock at the same time: no release separates %s from %s",
		describe(acquires[0]), describe(acquires[1]))
}

func queueText(d decision, core []histories.Operation) string {
	// returned describes the operation that returned an element.
	returned := func(element int64) (string, bool) {
		for _, op := range core {
			if e, one := op.Output.Int(); one && e == element && op.F == "dequeue" {
				return describe(op), true
			}
		}
		for _, op := range core {
			if list, _ := op.Output.Elements(); op.F == "read" && slices.Contains(list, element) {
				return describe(op), true
			}
		}
		return "", false
	}
	indeterminate := slices.DeleteFunc(slices.Clone(core), func(op histories.Operation) bool {
		return op.F != "dequeue" || op.Type != histories.Info
	})
	if n := len(indeterminate); n > 0 {
		answered := slices.DeleteFunc(slices.Clone(core), func(op histories.Operation) bool {
			return op.F == "enqueue" || op.Type == histories.Info
		})
		return fmt.Sprintf("one of %v is missing: all were enqueued earlier, none was in the queue when %s ended, and the "+
			"indeterminate dequeues can have removed only %d of them",
			d.elements[:n+1], describe(answered[0]), n)
	}
	element := d.elements[0]
	by, wasReturned := returned(element)
	switch d.why {
	case ordered.Phantom:
		return fmt.Sprintf("%d was not enqueued before the end of %s", element, by)
	case ordered.Duplicate:
		return fmt.Sprintf("%d was enqueued once, but returned twice: by %s and by %s",
			element, by, describe(lastStarted(core)))
	case ordered.Order:
		next, _ := returned(d.elements[1])
		if !wasReturned {
			return fmt.Sprintf("%d was enqueued before %d, but %s did not return %d first, and no dequeue had removed it",
				element, d.elements[1], next, element)
		}
		return fmt.Sprintf("%d was enqueued before %d, but %s ended before %s started: not first in, first out",
			element, d.elements[1], next, by)
	default:
		empty := core[slices.IndexFunc(core, func(op histories.Operation) bool {
			return op.F == "read" || op.F == "dequeue" && op.Output.IsNil()
		})]
		if empty.F == "read" {
			return fmt.Sprintf("%d is missing: it was enqueued before %s started, which does not contain it, and no dequeue "+
				"had removed it",
				element, describe(empty))
		}
		return fmt.Sprintf("%s returned nothing, but at each time until it ended the queue contained one of %v",
			describe(empty), d.elements)
	}
}
