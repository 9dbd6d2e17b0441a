// Package lag decides whether a replica that lags can still explain an outdated read. Until it cannot, the history
// proves a stale read, but neither a lost write nor a diverged replica.
package lag

import (
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
)

// Limit decides that for one history. Its zero value is that of a history without faults.
type Limit struct {
	healed time.Duration // when the last fault ended; [histories.Forever] if one did not
}

// LimitOf returns the limit of a history.
func LimitOf(history []histories.Event) (l Limit) {
	for _, step := range histories.FaultIntervals(history) {
		if healed := step.Last(histories.Healed); healed.Happened() || step.First(histories.TookEffect).Happened() {
			l.healed = max(l.healed, healed.Time)
		}
	}
	return l
}

// IsExceeded reports whether the replicas had [consistency.Convergence] without faults between the first outdated read
// and another one.
func (l Limit) IsExceeded(first, again histories.Operation) bool {
	return again.Call-max(first.Call, l.healed) >= consistency.Convergence
}
