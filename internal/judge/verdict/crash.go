package verdict

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// putEarlierCrashFirst moves the result of an unexpected exit to the front if the node exited before the violation that
// would otherwise name the run. That violation may only be a consequence: without its leader, a follower serves old
// values.
func putEarlierCrashFirst(results []checkers.Result, run *checkers.Run) {
	first := evidence.FirstFinding(run, evidence.Deciding(string(checkers.Invalid), results))
	at := slices.IndexFunc(results, func(r checkers.Result) bool {
		f := evidence.FirstFinding(run, &r)
		return f.Exit != nil && f.Seen < first.Seen && r.EffectiveVerdict() == checkers.Invalid
	})
	if at >= 0 {
		moveToFront(results, at)
	}
}
