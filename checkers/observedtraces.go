package checkers

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers/invariants"
)

// unobservable are the invariants for which the hooks in a Raft library report too little: they have no configurations,
// snapshots, reads or match indexes, and do not see when a write becomes durable.
var unobservable = []invariants.Invariant{
	invariants.VoteQuorum, invariants.UpToDateVotes, invariants.CommitRule, invariants.PersistBeforeSend,
	invariants.Snapshots, invariants.Membership, invariants.LinearizableReads, invariants.ReplicationView,
}

// checkObserved checks the traces of [Invariants].Observed. They can end early, so the terms of the statuses are
// checked too.
func (c *Invariants) checkObserved(ctx context.Context, run *Run) Result {
	pass := checkTraces(ctx, run, false, nil)
	evidence := pass.evidence
	if len(run.Damaged) > 0 || run.HistoryCut {
		evidence = withoutGaps(ctx, run, pass)
	}
	evidence.Untraced = nil // such a node has not started the library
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
