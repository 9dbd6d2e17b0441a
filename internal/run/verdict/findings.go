package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// finding is a finding with its operations.
type finding struct {
	checkers.Finding
	violation *checkers.Violation // nil if it is not about operations
	entry     known.Entry         // by which it is known, if it is
}

// named gives a finding a title, and the kind that the run would have if it were the only one.
func named(f checkers.Finding, result checkers.Result, run *judged) finding {
	if f.Kind != "" {
		return finding{Finding: f}
	}
	alone := []checkers.Result{result.About(f)}
	symptom := failureOf(withLoss(&alone[0], run), evidence.NewWallClock(run.Started, run.History, alone))
	if slices.Contains(lossKinds, symptom.kind) { // only the cause says where, and a run may have thousands of findings
		symptom.place = ""
	}
	f.Title = cmp.Or(f.Title, words.SafeLine(symptom.name+symptom.place, maxTitle))
	f.Kind = entryKind(symptom.kind)
	violations := evidence.Violations(alone)
	if len(violations) == 0 {
		f.To = min(f.To, completedAt(alone[0].Evidence, symptom, run))
		return finding{Finding: f}
	}
	f.Kind = kindOfConflict(f.Kind, violations[0])
	return finding{Finding: f, violation: &violations[0]}
}

// completedAt returns the latest time of a violation in traces or logs, so that a later known bug does not explain it.
// Its checker leaves a margin for the other excuses, which only make a run unknown.
func completedAt(found checkers.Evidence, symptom failure, run *judged) time.Duration {
	switch e := found.(type) {
	case *checkers.InvariantsEvidence:
		if symptom.to > 0 {
			return symptom.to
		}
	case *checkers.LeadersEvidence:
		for _, conflict := range e.Conflicts {
			return endOfTerm(conflict, run.History)
		}
	}
	return histories.Forever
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

// kindOfConflict returns the kind that an entry needs for a conflict between operations. A user who accepts stale reads
// has not accepted a compare-and-swap that acts on an old value.
func kindOfConflict(kind string, v checkers.Violation) string {
	subject, hasSubject := evidence.Subject(v)
	if kind == string(checkers.StaleRead) && hasSubject && histories.IsUpdate(subject.F, subject.Input) {
		return staleUpdate
	}
	return kind
}

const staleUpdate = "stale-update"

// withoutKnown names the findings of a result, so that the table of excuses can compare them with the known ones. It
// returns those that have turned out to be known. Exits and log lines had their names from the beginning.
func withoutKnown(result checkers.Result, run *judged) (_ checkers.Result, familiar []finding) {
	if result.EffectiveVerdict() != checkers.Invalid {
		return result, nil
	}
	all := slices.Clone(result.Findings())
	open := make(map[int]finding)
	for i, f := range all {
		if f.Excuse == nil {
			open[i] = asKnownStaleRead(named(f, result, run), run)
			all[i] = open[i].Finding
		}
	}
	result = checkers.ApplyExcuses(run.Run, result.WithFindings(all...))
	for i, f := range result.Findings() {
		if before, wasOpen := open[i]; wasOpen && f.IsExcusedBy(checkers.RuleKnown) {
			occurrence := run.Occurrences[slices.IndexFunc(run.Occurrences, f.IsExplainedBy)]
			familiar = append(familiar, finding{f, before.violation, occurrence.Entry})
		}
	}
	return result, familiar
}
