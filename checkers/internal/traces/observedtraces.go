package traces

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers/internal/check"
	"github.com/capsize-raft/capsize/checkers/invariants"
)

// checkObserved checks the traces of [Invariants].Observed.
func (c *Invariants) checkObserved(ctx context.Context, run *check.Run) check.Result {
	pass := checkTraces(ctx, run, false, nil)
	evidence := pass.evidence
	if len(run.Damaged) > 0 || run.HistoryCut {
		evidence = withoutGaps(ctx, run, pass)
	}
	evidence.Untraced = nil // Such a node has not started the library.
	unobservable := slices.Concat(invariants.Unobservable(), run.Unobserved)
	slices.Sort(unobservable)
	evidence.Unsupported = unobservable
	evidence.Report.Retain(func(i invariants.Invariant) bool { return !slices.Contains(unobservable, i) })
	return judgeInvariants(evidence, ctx)
}
