package linearizability

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// All deletes of a register write the same value, so an operation that finds nothing does not name its write. This file
// reduces and explains the violations of such registers.

func isDelete(op histories.Operation) bool { return op.F == "delete" }

func hasDeletes(operations []histories.Operation) bool {
	return slices.ContainsFunc(operations, isDelete)
}

// findsNothing reports whether an operation observed that the register had no value.
func findsNothing(op histories.Operation) bool { return observes(op) && op.Output.IsNil() }

// withoutUnneeded reduces an illegal history with deletes. Most of these can only be left out after the reads that may
// have observed them.
func (s *shrinker) withoutUnneeded(operations []histories.Operation) []histories.Operation {
	operations = s.withoutMany(operations, foundUnreported)
	operations = s.withoutMany(operations, observes)
	if slices.ContainsFunc(operations, foundUnreported) {
		return operations // it may have found the effect of any write or delete
	}
	operations = s.withoutValues(operations)
	observed := observableDeletes(operations)
	return s.withoutMany(operations, func(op histories.Operation) bool { return isDelete(op) && !observed(op) })
}

// withoutMany leaves out optional operations as long as the rest stays illegal, first all at once.
func (s *shrinker) withoutMany(
	operations []histories.Operation, optional func(histories.Operation) bool,
) []histories.Operation {
	candidates := lists.Map(lists.Filter(operations, optional), func(op histories.Operation) int { return op.Invoked })
	for size := len(candidates); size >= 1 && !s.budget.over(); size /= 2 {
		var kept []int
		for piece := range slices.Chunk(candidates, size) {
			removed := lists.Set(piece)
			rest := lists.Filter(operations, func(op histories.Operation) bool { return !removed[op.Invoked] })
			if !s.budget.over() && s.illegalByResults(rest) {
				operations = rest
			} else {
				kept = append(kept, piece...)
			}
		}
		candidates = kept
	}
	return operations
}

// observableDeletes returns a function that reports whether an operation that found nothing may have observed a delete.
// It has not if it ended before the delete, or if a change or a value certainly lies between them.
func observableDeletes(operations []histories.Operation) func(histories.Operation) bool {
	type window struct{ from, to int }
	var windows []window
	for _, read := range lists.Filter(operations, findsNothing) {
		w := window{-1, read.Returned}
		for _, op := range operations {
			if end(op) < start(read) && !findsNothing(op) && !foundUnreported(op) {
				w.from = max(w.from, start(op))
			}
		}
		windows = append(windows, w)
	}
	return func(op histories.Operation) bool {
		return slices.ContainsFunc(windows, func(w window) bool { return end(op) > w.from && op.Invoked < w.to })
	}
}

// acrossDelete explains an operation that observed a value although the register had been empty since it was written.
func (v *registerViolation) acrossDelete() string {
	for _, again := range slices.Backward(v.core) {
		value, observed := observedValue(again)
		if !observed || again.Type == histories.Info || v.writers(&block{value: value}) != 1 {
			continue
		}
		first := endsFirst(lists.Filter(v.core, func(op histories.Operation) bool { return hasValue(op, value) }))
		at := slices.IndexFunc(v.core, func(op histories.Operation) bool {
			return (isDelete(op) || findsNothing(op)) && end(first) < start(op) && end(op) < start(again)
		})
		if at < 0 {
			continue
		}
		v.subject = again
		if observes(again) {
			v.anomaly = checkers.StaleRead
		}
		return fmt.Sprintf("a deleted value was observed: %s, but %s had completed before, and had started after %s ended",
			clause(again), describe(v.core[at]), describe(first))
	}
	return ""
}

// hasValue reports whether an operation wrote or observed a value.
func hasValue(op histories.Operation, value int64) bool {
	written, writes := writtenValue(op)
	observed, finds := observedValue(op)
	return writes && written == value || finds && observed == value
}
