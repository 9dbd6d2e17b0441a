package checkers

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// SubjectOperation returns the operation that a violation is about: the one that its checker names, or else the one
// whose answer completed the violation.
func (v Violation) SubjectOperation() (op histories.Operation, known bool) {
	i := -1
	for at, other := range v.Core { // Many answers can have one time, above all in a history without times.
		if other.Return == v.At && (i < 0 || other.Returned > v.Core[i].Returned) {
			i = at
		}
	}
	if v.Subject != nil {
		i = *v.Subject
	}
	if i < 0 || i >= len(v.Core) {
		return op, false
	}
	return v.Core[i], true
}

// Suspects returns the operations of a violation whose answers may be the wrong one, beginning with its subject. It
// returns none if the violation has no subject. For a diverged replica they are the reads that show which nodes lack
// the newer value.
//
// The answer that completes a violation need not be wrong. If two writes are concurrent, a deposed leader can return
// the older value, which is still legal. Only the next read, which a correct node answers, makes the history illegal.
func (v Violation) Suspects() []histories.Operation {
	if len(v.Lacking) > 0 {
		return v.Lacking
	}
	subject, known := v.SubjectOperation()
	if !known {
		return nil
	}
	suspects := []histories.Operation{subject}
	for i, op := range v.Core {
		hasItsTimes := op.Call == subject.Call && op.Return == subject.Return
		isSubject := op.Process == subject.Process && op.Invoked == subject.Invoked && hasItsTimes
		if !isSubject && isSuspect(v, i) {
			suspects = append(suspects, op)
		}
	}
	return suspects
}

// isSuspect reports whether a wrong answer to an operation of the core would explain a violation as well as one to its
// subject.
func isSuspect(v Violation, i int) bool {
	op := v.Core[i]
	switch v.Anomaly {
	case StaleRead, DivergedReplica, OppositeOrders:
		// A read can be too old only if the proof depends on when it began.
		dependsOnStart := func(p Precedence) bool { return p.Kind == ByRealTime && p.To == i }
		return (op.F == "read" || op.Refused) && slices.ContainsFunc(v.Order, dependsOnStart)
	case WrongRevision:
		return op.Revision > 0
	case MissingElement:
		// If each of two concurrent reads lacks an element of the other, either may be wrong.
		subject, _ := v.SubjectOperation()
		return op.F == "read" && subject.F == "read" && op.Returned > subject.Invoked
	case DoubleSwap, WrongOrder:
		return observesState(op)
	case "":
		isUnexplained := v.Kind == ""
		isCycle := len(v.Order) > 0
		return (isUnexplained || isCycle) && observesState(op)
	}
	return false
}

// blindUpdates are the operations whose answers do not depend on the state.
var blindUpdates = []string{"write", "put", "delete", "append", "add", "enqueue", "send"}

func observesState(op histories.Operation) bool {
	return op.Refused || op.Type == histories.OK && !slices.Contains(blindUpdates, op.F)
}

// NodesOf returns the sorted nodes of some operations, or nil if one of them is unknown.
func NodesOf(operations []histories.Operation) (nodes []string) {
	for _, op := range operations {
		if op.Node == "" {
			return nil
		}
		nodes = append(nodes, op.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
