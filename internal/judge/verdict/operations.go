package verdict

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// failedOperations returns the problem of a run in which operations failed inside Capsize.
func failedOperations(events []histories.Event) []rundir.Problem {
	var first *histories.Event
	count := 0
	for i := range events {
		if !events[i].Harness {
			continue
		}
		if first == nil {
			first = &events[i]
		}
		count++
	}
	if first == nil {
		return nil
	}
	return []rundir.Problem{{
		Kind: rundir.HarnessFailed,
		Text: fmt.Sprintf("%d of the operations failed inside Capsize, first a %s: %s", count, first.F, first.Error),
	}}
}
