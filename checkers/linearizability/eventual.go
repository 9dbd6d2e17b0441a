package linearizability

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// A stale read does not refute eventual consistency by itself, because the store may converge a moment later. It does
// if the store had time to converge.

// ending is what is known about the end of a history.
type ending struct {
	finalReads bool // some reads are marked as final, so the others were made too early
	recorded   bool // it is of a run, whose first final reads do not wait for the store
}

// endOf trusts the marks of final reads in a file only if these took the time to wait for the store. Otherwise they may
// have been inferred, and say nothing about a key whose test had ended earlier.
func endOf(run *checkers.Run) ending {
	end := ending{recorded: len(run.Nodes) > 0}
	isFinal := func(e histories.Event) bool { return e.Final && e.Type == histories.Invoke }
	if first := slices.IndexFunc(run.History, isFinal); first >= 0 {
		end.finalReads = end.recorded || slices.ContainsFunc(run.History[first:], func(e histories.Event) bool {
			return isFinal(e) && e.Time-run.History[first].Time >= consistency.Convergence
		})
	}
	return end
}

// eventual decides whether a key is eventually consistent. Whoever promises that for the history of another tool says
// that its last read came late enough, as Jepsen's checkers assume.
func (c *Checker) eventual(operations []histories.Operation, end ending) standing {
	promised := c.Promised == consistency.Eventual
	if c.Object == Queue {
		s := standingOf(irregularQueue(operations, true))
		if !promised && len(s.core) > 1 { // an element did not come out, but it still may
			s.outcome = search.Unknown
		}
		if s.outcome != search.Linearizable {
			return s
		}
	}
	last, late := lastReads(operations, end)
	s := standingOf(irregular(c.Object, operations, func(read int) bool { return late[read] }))
	if s.outcome == search.Illegal {
		return s
	}
	s = standingOf(irregular(c.Object, operations, func(read int) bool { return read == last }))
	if s.outcome == search.Illegal && (!promised || end.recorded) {
		return standing{why: fmt.Sprintf("%s, but no read shows whether the store had converged %s later", s.why,
			consistency.Convergence)}
	}
	return s
}

// lastReads returns the position of a key's last read, or -1. Late has the last final read of each node, if it began
// long enough after the first final read.
func lastReads(operations []histories.Operation, end ending) (last int, late map[int]bool) {
	first, last := -1, -1
	byNode := make(map[string]int)
	for i := range operations { // they are in order of invoke
		op := &operations[i]
		if op.F != "read" || op.Type != histories.OK || end.finalReads && !op.Final {
			continue
		}
		last = i
		if first < 0 && op.Final {
			first = i
		}
		if op.Final && op.Call-operations[first].Call >= consistency.Convergence {
			byNode[op.Node] = i
		}
	}
	late = make(map[int]bool)
	for _, i := range byNode {
		late[i] = true
	}
	return last, late
}
