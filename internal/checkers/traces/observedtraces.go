package traces

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// checkObserved checks the traces of [Invariants].Observed.
func (c *Invariants) checkObserved(ctx context.Context, run *checkers.Run) checkers.Result {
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
	for i := range evidence.Report.Violations {
		rewordTruncation(&evidence.Report.Violations[i])
	}
	return judgeInvariants(evidence, ctx)
}

// rewordTruncation says less about a truncation, because the hooks do not see the log. They only conclude from a later
// answer that a node has replaced entries, although it may have kept them.
func rewordTruncation(v *invariants.Violation) {
	at := slices.IndexFunc(v.Events, func(e invariants.Event) bool { return e.Kind == invariants.Truncate })
	if at < 0 {
		return
	}
	from := v.Events[at].From
	v.Explanation = strings.Replace(v.Explanation, fmt.Sprintf("truncated its log from entry %d on", from),
		fmt.Sprintf("acted as if its entries from %d on had been replaced", from), 1)
}
