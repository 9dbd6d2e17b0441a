package linearizability

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// conflictingRevisions checks the revisions of one key's operations. A revision counts changes. So if
// one operation ended before another started, the later one must not have the lower revision, and if it
// is a change, not the same. The result is the positions of two operations that contradict each other,
// or nil.
//
// Of the operations that ended before another started, only the highest revision matters, so one pass
// over the events is enough. Reads that may be stale are not checked.
func conflictingRevisions(operations []histories.Operation) []int {
	var ended []int
	for i := range operations {
		if op := &operations[i]; op.Revision > 0 && op.Type != histories.Info && inOrder(*op) {
			ended = append(ended, i)
		}
	}
	if len(ended) < 2 {
		return nil
	}
	started := slices.Clone(ended) // in order of invoke already
	slices.SortFunc(ended, func(a, b int) int { return cmp.Compare(operations[a].Returned, operations[b].Returned) })
	highest, next := -1, 0
	for _, i := range started {
		op := &operations[i]
		for ; next < len(ended) && operations[ended[next]].Returned < op.Invoked; next++ {
			if before := &operations[ended[next]]; highest < 0 || before.Revision > operations[highest].Revision {
				highest = ended[next]
			}
		}
		if highest >= 0 && impossibleRevision(op, operations[highest].Revision) {
			return []int{highest, i}
		}
	}
	return nil
}

// impossibleRevision reports whether an operation cannot have its revision if an operation with revision
// before ended before it started.
func impossibleRevision(op *histories.Operation, before int64) bool {
	if op.Stale {
		return false
	}
	if op.Revision == before {
		return changes(op)
	}
	return op.Revision < before
}

// changes reports whether an operation succeeded and made a revision of its own.
func changes(op *histories.Operation) bool {
	return op.Type == histories.OK && makesRevision(op.F, op.Input)
}

// makesRevision reports whether a request is a change with a revision of its own. A range is a read although it has an
// argument, and a release may repeat the fencing token.
func makesRevision(f string, argument histories.Value) bool {
	return f == "delete" || !argument.IsNil() && f != "read" && f != "range" && f != "release"
}

// revisionText explains how two operations contradict each other.
func revisionText(core []histories.Operation) string {
	before, after := core[0], core[1]
	if before.Revision == after.Revision {
		return fmt.Sprintf("revision %d was assigned to two changes: %s ended before %s started",
			before.Revision, describe(before), describe(after))
	}
	return fmt.Sprintf("the revision went back from %d to %d: %s ended before %s started",
		before.Revision, after.Revision, describe(before), describe(after))
}

// revisionModel returns the model of a key whose revisions never go back.
func revisionModel() porcupine.Model {
	describe := func(op histories.Operation) string { return fmt.Sprintf("%s, revision %d", op.F, op.Revision) }
	return models.Of(0, stepRevision, describe, func(at int64) string { return fmt.Sprintf("revision %d", at) })
}

func stepRevision(at int64, op histories.Operation) (bool, int64) {
	switch {
	case op.Revision == 0 || op.Type == histories.Info:
		return true, at
	case op.Stale: // It may be behind, but what it has seen is committed.
		return true, max(at, op.Revision)
	case changes(&op):
		return op.Revision > at, op.Revision
	default:
		return op.Revision >= at, max(at, op.Revision)
	}
}
