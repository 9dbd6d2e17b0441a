package checkers

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers/invariants"
)

// checkObserved checks the traces of [Invariants].Observed. They can end early, so the terms of the statuses are
// checked too.
func (c *Invariants) checkObserved(ctx context.Context, run *Run) Result {
	pass := checkTraces(ctx, run, false, nil)
	evidence := pass.evidence
	if len(run.Damaged) > 0 || run.HistoryCut {
		evidence = withoutGaps(ctx, run, pass)
	}
	evidence.Untraced = nil // such a node has not started the library
	unobservable := invariants.Unobservable()
	evidence.Unsupported = unobservable
	evidence.Report.Retain(func(i invariants.Invariant) bool { return !slices.Contains(unobservable, i) })
	result := evidence.judge(ctx)
	if result.Verdict == Invalid {
		return result
	}
	if byStatus := c.checkStatuses(run); byStatus.Verdict == Invalid {
		return byStatus
	}
	return result
}
