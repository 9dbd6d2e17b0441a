package coverage

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// missedData returns the problem of a run whose disk faults did not reach the state of some node. A store that never
// syncs would pass such faults.
func missedData(events []histories.Event) []string {
	problems := histories.StorageProblems(histories.StorageIn(events))
	if len(problems) == 0 {
		return nil
	}
	others := ""
	if len(problems) > 1 {
		others = fmt.Sprintf(" (likewise %s)", words.Plural(len(problems)-1, "other node"))
	}
	return []string{"disk faults did not reach the data: " + problems[0] + others +
		"; let the program store everything in the directory that `data` names (in Go, Process.Data; for Maelstrom, " +
		"its working directory)"}
}
