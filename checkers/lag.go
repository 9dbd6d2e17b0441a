package checkers

// This file decides whether a replica that lags can still explain an outdated read. Until it cannot, the history
// proves a stale read, but neither a lost write nor a diverged replica.

import (
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
)

// LagLimit decides that for one history. Its zero value is that of a history without faults.
type LagLimit struct {
	healed time.Duration // when the last fault ended; [histories.Forever] if one did not
}

// LagLimitOf returns the limit of a history.
func LagLimitOf(history []histories.Event) (l LagLimit) {
	for _, step := range histories.FaultIntervals(history) {
		if healed := step.Last(histories.Healed); healed.Happened() || step.First(histories.TookEffect).Happened() {
			l.healed = max(l.healed, healed.Time)
		}
	}
	return l
}

// IsExceeded reports whether the replicas had [consistency.Convergence] without faults between the first outdated read
// and another one.
func (l LagLimit) IsExceeded(first, again histories.Operation) bool {
	return again.Call-max(first.Call, l.healed) >= consistency.Convergence
}
