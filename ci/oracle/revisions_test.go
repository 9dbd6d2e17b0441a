package oracle

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// This file has the rules for revisions:
//
//   - An operation has no lower revision than one on its key that ended before it began, and a change other than a
//     dequeue has a higher one. Stale reads may lag, and weaker models omit this rule.
//   - The same holds within each process, whose change also has a higher revision than it has seen of any other key in
//     its Raft group. A process that has seen a revision of a key does not find that key empty and without a revision,
//     unless a client deletes it.
//   - All answers with one revision of a register agree on its value, and all answers with one value on its revision.
//
// Some systems give the revision of the whole store if they have no value to report. So only the first two rules apply
// to the revision of a read that finds nothing, and only the first to that of a refusal without a value.

// hasPair reports whether two operations that both have a revision are in some relation.
func hasPair(h history, related func(a, b *operation) bool) bool {
	h = h.where(func(op *operation) bool { return op.revision != 0 })
	return slices.ContainsFunc(h, func(a *operation) bool {
		return slices.ContainsFunc(h, func(b *operation) bool { return a != b && related(a, b) })
	})
}

// isChange reports whether an operation must have a revision of its own.
func (o *operation) isChange() bool {
	return o.outcome == ok && !slices.Contains([]string{"read", "range", "dequeue"}, o.f)
}

// goesBack reports whether the revision of b is impossible if it took effect after a.
func goesBack(a, b *operation) bool {
	return b.revision < a.revision || b.revision == a.revision && b.isChange()
}

// withRisingRevisions adds to an oracle that the revisions of a key agree with real time.
func withRisingRevisions(judge func(history) truth) func(history) truth {
	return func(h history) truth {
		if hasPair(h, func(a, b *operation) bool { return a.key == b.key && inRealTime(a, b) && goesBack(a, b) }) {
			return violation
		}
		return judge(h)
	}
}

// withSessions adds to an oracle that a process never reads an older revision of a key than it has seen, and that its
// changes are newer than all that it has seen of any key. A key that was never written is older than all revisions.
func withSessions(judge func(history) truth) func(history) truth {
	return func(h history) truth {
		fresh := h.where(func(op *operation) bool { return op.outcome == ok && !op.isStale })
		if hasPair(fresh, func(a, b *operation) bool {
			return inEachProcess(a, b) && (a.key == b.key || b.isChange()) && goesBack(a, b)
		}) {
			return violation
		}
		for _, read := range fresh.acknowledged("read") {
			mayBeDeleted := func(op *operation) bool { return op.f == "delete" && op.key == read.key && op.mayTakeEffect() }
			hasSeenMore := func(op *operation) bool { return op.key == read.key && op.revision != 0 && inEachProcess(op, read) }
			isOldest := read.value.IsNil() && read.revision == 0 && !slices.ContainsFunc(h, mayBeDeleted)
			if isOldest && slices.ContainsFunc(fresh, hasSeenMore) {
				return violation
			}
		}
		return judge(h)
	}
}

// hasOneValueForEachRevision reports whether each revision of a register has one value, and each value one revision.
func hasOneValueForEachRevision(h history) bool {
	valueOf := func(op *operation) histories.Value {
		if op.isChange() {
			return written(op)
		}
		return op.value
	}
	h = h.where(func(op *operation) bool { return op.isChange() || !op.value.IsNil() })
	return !hasPair(h, func(a, b *operation) bool {
		isSame := valueOf(a).Equal(valueOf(b))
		isWritten := !valueOf(a).IsNil()
		return a.key == b.key && (a.revision == b.revision && !isSame || a.revision != b.revision && isSame && isWritten)
	})
}
