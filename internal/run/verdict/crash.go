package verdict

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// putEarlierCrashFirst moves the result of an unexpected exit to the front if the node exited before the violation that
// would otherwise name the run. That violation may only be a consequence: without its leader, a follower serves old
// values.
func putEarlierCrashFirst(results []checkers.Result, run *checkers.Run) {
	first := evidence.Deciding(string(checkers.Invalid), results)
	at := slices.IndexFunc(results, func(r checkers.Result) bool {
		_, ofExits := r.Evidence.(*checkers.ExitsEvidence)
		return ofExits && r.EffectiveVerdict() == checkers.Invalid
	})
	if at < 0 || first == &results[at] {
		return
	}
	wall := evidence.NewWallClock(run.Started, run.History, results)
	if failureOf(&results[at], wall).to < noticedAt(first, wall) {
		moveToFront(results, at)
	}
}

// noticedAt returns when a violation became visible, or 0 if it may have been at any time.
func noticedAt(result *checkers.Result, wall *evidence.WallClock) time.Duration {
	if all := evidence.Violations([]checkers.Result{*result}); len(all) > 0 {
		return all[0].At
	}
	if e, is := result.Evidence.(*checkers.AgreementEvidence); is && len(e.States) > 0 {
		return e.States[0].Time
	}
	return failureOf(result, wall).to
}
