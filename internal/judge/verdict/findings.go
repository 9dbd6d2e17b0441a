package verdict

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// knownFinding is a finding with the entry by which it is known.
type knownFinding struct {
	checkers.Finding
	entry known.Entry
}

// refine adds to a finding what only the rest of the run shows. A stale read may turn out to be a lost write. The time
// of a violation in traces or logs loses its margin, so that a later known bug does not explain it. The other excuses
// keep that margin, because they only make a run unknown.
func (r *judged) refine(f checkers.Finding) checkers.Finding {
	switch {
	case f.Invariant != nil && f.Seen > 0:
		f.To = min(f.To, f.Seen)
	case f.Leaders != nil:
		f.To = min(f.To, endOfTerm(*f.Leaders, r.History))
	case f.Conflict != nil && f.Conflict.Anomaly == checkers.StaleRead && f.RunKind == string(checkers.StaleRead):
		return r.withLoss(f)
	}
	return f
}

// withLoss renames a stale read if the write that it has missed was lost. The checker says so only after a wait of
// several seconds, which most runs do not have.
func (r *judged) withLoss(f checkers.Finding) checkers.Finding {
	v := *f.Conflict
	write, found := r.timeline.DecisiveWrite(v)
	if !found || !write.IsLost() {
		return f
	}
	v.Anomaly = checkers.LostWrite
	v.Subject = new(slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Invoked == write.Op.Invoked }))
	lost := v.Finding()
	f.Kind, f.RunKind = lost.Kind, lost.RunKind
	f.Title, f.Name, f.Place = lost.Title, lost.Name, lost.Place
	return f
}

// endOfTerm returns when all leaders of a conflict had reported a later term.
func endOfTerm(conflict checkers.LeaderConflict, events []histories.Event) time.Duration {
	remaining := slices.Clone(conflict.Claims)
	for i := range events {
		e := &events[i]
		if e.Status == nil || e.Status.Term <= conflict.Term || conflict.Group != "" {
			continue
		}
		remaining = slices.DeleteFunc(remaining, func(claim checkers.Leadership) bool { return claim.Node == e.Node })
		if len(remaining) == 0 {
			return e.Time
		}
	}
	return histories.Forever
}

// withoutKnown lets the table of excuses compare the findings of a result with the known ones, and returns those that
// have turned out to be known.
func withoutKnown(result checkers.Result, run *judged) (_ checkers.Result, familiar []knownFinding) {
	if result.EffectiveVerdict() != checkers.Invalid {
		return result, nil
	}
	before := slices.Clone(result.Findings())
	for i, f := range before {
		if f.Excuse == nil {
			before[i] = asKnownStaleRead(run.refine(f), run)
		}
	}
	result = excuses.ApplyExcuses(run.Run, result.WithFindings(before...))
	for i, f := range result.Findings()[:len(before)] {
		if before[i].Excuse == nil && f.IsExcusedBy(checkers.RuleKnown) {
			occurrence := run.Occurrences[slices.IndexFunc(run.Occurrences, f.IsExplainedBy)]
			familiar = append(familiar, knownFinding{f, occurrence.Entry})
		}
	}
	return result, familiar
}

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
