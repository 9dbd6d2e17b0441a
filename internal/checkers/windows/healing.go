package windows

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// LastHeal returns the time of the last heal or failed heal, or without faults the time of the first final read. If
// there is no such time, it returns the reason.
func LastHeal(events []histories.Event) (at time.Duration, why string) {
	faulty := false
	for _, step := range histories.FaultIntervals(events) {
		if end := step.Last(histories.Healed, histories.Stuck); end.Happened() {
			at = max(at, end.Time)
			faulty = true
		} else if why == "" && !step.First(histories.Missed).Happened() {
			why = fmt.Sprintf("fault %d (%s) was still active at the end of the recording", step.Fault.ID, step.Fault.Name)
		}
	}
	if faulty {
		return at, why
	}
	if final := FirstFinal(events); final != histories.Forever {
		return final, why
	}
	return 0, cmp.Or(why, "the run has no final reads")
}

// FirstFinal returns the time of the first final read, or the end of time.
func FirstFinal(events []histories.Event) time.Duration {
	for i := range events {
		if events[i].Final {
			return events[i].Time
		}
	}
	return histories.Forever
}

// Unhealed returns the faults whose healing has failed in the end, and the nodes on which a part of one is left.
func Unhealed(steps []histories.FaultInterval) (stuck []*histories.Fault, pending []string) {
	for _, step := range steps {
		if end := step.Last(histories.Stuck, histories.Healed); end.Happened() && end.Fault.Phase == histories.Stuck {
			stuck = append(stuck, end.Fault)
			pending = append(pending, end.Fault.Pending...)
		}
	}
	slices.Sort(pending)
	return stuck, slices.Compact(pending)
}
