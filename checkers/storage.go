package checkers

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// missedData returns the problem of a run whose disk faults did not reach the state of some node. A store that never
// syncs would pass such faults.
func missedData(events []histories.Event) []string {
	latest := make(map[string]histories.Storage) // an earlier record may be from before the node had any state
	for i := range events {
		if fault := events[i].Fault; fault != nil {
			for _, storage := range fault.Storage {
				latest[storage.Node] = storage
			}
		}
	}
	var nodes []histories.Storage
	for _, node := range slices.Sorted(maps.Keys(latest)) {
		nodes = append(nodes, latest[node])
	}
	problems := histories.StorageProblems(nodes)
	if len(problems) == 0 {
		return nil
	}
	others := ""
	if len(problems) > 1 {
		others = fmt.Sprintf(" (likewise %s)", plural(len(problems)-1, "other node"))
	}
	return []string{"disk faults did not reach the data: " + problems[0] + others +
		"; let the program store everything in the directory that `data` names (in Go, Process.Data)"}
}
