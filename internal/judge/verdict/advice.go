package verdict

import (
	"cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// adviceWithoutFile words the needs whose usual advice names a key of the system file, for users who have none.
var adviceWithoutFile = map[checkers.Need]string{
	checkers.NeedTraces:    "traces of the protocol",
	checkers.NeedLeaders:   "leaders with their terms, from logs or from a status that reads both at once",
	checkers.NeedStates:    "the nodes' states",
	checkers.NeedRevisions: "revisions in the answers",
	checkers.NeedIndexes:   "the last index and the commit index in the status of each node",
	checkers.NeedErrors:    "the errors that the system documents",
}

// adviseWithoutFile words what checkers have lacked for the user of a Maelstrom program, a library or an adapter in Go.
func adviseWithoutFile(results []checkers.Result, o Options) {
	for i, result := range results {
		results[i].Advice = cmp.Or(o.Advice[result.Needs], adviceWithoutFile[result.Needs])
	}
}

// leaderNotes says how the user can reveal the leader, if faults took effect without a known one.
func leaderNotes(facts *rundir.Facts, results []checkers.Result, o Options) []string {
	if faults := checkers.MeasurementsOf(results...).Faults; !faults.LeaderUnknown || faults.Landed == 0 {
		return nil
	}
	source := cmp.Or(facts.StatusAdvice, "Status or LeaderLine in the adapter's Capabilities")
	if o.HasSystemFile {
		source = "a working `status` or `leader-line` in the system file"
	}
	return []string{"faults can aim at the leader only with " + source}
}
