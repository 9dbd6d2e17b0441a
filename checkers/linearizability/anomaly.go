package linearizability

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/ordered"
)

// nameAnomaly enters in a violation the anomaly that its core proves, if any, and the operations that it is about.
func (c *Checker) nameAnomaly(found *checkers.Violation, prefix illegalPrefix) {
	core := found.Core
	switch d := prefix.decided; {
	case len(core) == 0 || d.method == ByPorcupine || d.method == BySearch:
	case d.method == ByRevisions:
		found.Anomaly = checkers.WrongRevision
		later := core[len(core)-1]
		// Two answers with a value that was written once differ only in their revisions, so neither is stale.
		hasSameWrite := later.Output.Equal(core[0].Output) && countWrites(prefix.key.operations, later.Output) == 1
		if later.F == "read" && later.Revision < core[0].Revision && !hasSameWrite {
			found.Anomaly = checkers.StaleRead
		}
	case d.method == ByOrder && d.core != nil:
		found.Anomaly = c.Object.anomalyOf(d.why, core)
	case c.Object == Mutex && d.method == ByValues:
		if lastStarted(core).F == "acquire" && len(core) > 1 {
			found.Anomaly = checkers.LockOverlap
		}
	case c.Object == Register && len(core) <= smallCore:
		v := &registerViolation{core: core, all: prefix.key.operations, cluster: prefix.key.cluster}
		v.text()
		found.Anomaly = v.anomaly
		found.Lacking = v.lacking
		at := slices.IndexFunc(core, func(op histories.Operation) bool { return op.Invoked == v.subject.Invoked })
		if v.anomaly != "" && at >= 0 {
			found.Subject = &at
		}
	}
}

// countWrites returns how many of the operations may have written a value.
func countWrites(operations []histories.Operation, value histories.Value) (count int) {
	for _, op := range operations {
		if written, writes := writtenValue(op); writes && inOrder(op) && value.Equal(histories.Int(written)) {
			count++
		}
	}
	return count
}

// anomalyOf names the reason why the last operation on a list, a set, a counter or a queue is impossible.
func (o Object) anomalyOf(why ordered.Reason, core []histories.Operation) checkers.Anomaly {
	last := lastStarted(core)
	switch {
	case why == ordered.Phantom:
		return checkers.UnwrittenValue
	case o == Counter && last.F == "read":
		return checkers.StaleRead
	case o == Counter:
		return checkers.LostUpdate
	case why == ordered.Duplicate && o == Queue:
		return checkers.RepeatedDequeue
	case why == ordered.Duplicate:
		return checkers.AppliedTwice
	case o == Set && why == ordered.Order && len(core) == 2: // The read has ended before the addition began.
		return checkers.UnwrittenValue
	case o == Set, why == ordered.Missing: // A set has no order, so its reads can only differ in what they lack.
		return checkers.MissingElement
	}
	return checkers.WrongOrder
}
