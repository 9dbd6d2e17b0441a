package verdict

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// finding is one of the violations of a result.
type finding struct {
	kind, title, explanation string
	violation                *checkers.Violation // nil if it is not about operations
	entry                    int                 // its position among the known findings; -1: it is new
}

func (f finding) isKnown() bool { return f.entry >= 0 }

// parts is the evidence of a result as a list of violations.
type parts struct {
	count int
	// keep returns the evidence with only the violations at some positions.
	keep func(positions []int) checkers.Evidence
	// complete is true if the checker has listed every violation that it can see.
	complete bool
}

// partsOf divides the evidence of an invalid result. Evidence of an unknown type is one violation, and perhaps the
// first of several.
func partsOf(result *checkers.Result) parts {
	whole := parts{count: 1, keep: func([]int) checkers.Evidence { return result.Evidence }}
	if result.Title != "" {
		return whole
	}
	switch e := result.Evidence.(type) {
	case *checkers.LinearizabilityEvidence: // it has the first violation of each key
		return listed(e, false, func(e *checkers.LinearizabilityEvidence) *[]checkers.Violation { return &e.Violations })
	case *checkers.FindingsEvidence:
		return listed(e, false, func(e *checkers.FindingsEvidence) *[]checkers.Violation { return &e.Violations })
	case *checkers.LeadersEvidence:
		return listed(e, true, func(e *checkers.LeadersEvidence) *[]checkers.LeaderConflict { return &e.Conflicts })
	case *checkers.AgreementEvidence:
		return listed(e, true, func(e *checkers.AgreementEvidence) *[]checkers.Difference { return &e.Differences })
	case *checkers.ServingEvidence:
		return listed(e, true, func(e *checkers.ServingEvidence) *[]checkers.Silence { return &e.Silent })
	case *checkers.InvariantsEvidence:
		return listed(e, e.Report.More+len(e.Report.Undecided) == 0,
			func(e *checkers.InvariantsEvidence) *[]invariants.Violation { return &e.Report.Violations })
	case *checkers.LivenessEvidence:
		whole.complete = true
	}
	return whole
}

// listed returns the parts of evidence whose violations are in the field that list selects.
func listed[T, V any, E interface {
	*T
	checkers.Evidence
}](evidence E, complete bool, list func(E) *[]V) parts {
	all := *list(evidence)
	keep := func(positions []int) checkers.Evidence {
		copied := E(new(*evidence))
		*list(copied) = lists.Map(positions, func(i int) V { return all[i] })
		return copied
	}
	return parts{count: len(all), keep: keep, complete: complete}
}

// findingsOf returns the violations of a result, except for exits and log lines, which their checkers compare with the
// known findings themselves.
func findingsOf(result checkers.Result, run *checkers.Run, list known.List) (findings []finding) {
	switch result.Evidence.(type) {
	case *checkers.ExitsEvidence, *checkers.LogsEvidence:
		return nil
	}
	if result.EffectiveVerdict() != checkers.Invalid {
		return nil
	}
	all := partsOf(&result)
	for i := range all.count {
		one := result
		one.Evidence = all.keep([]int{i})
		f := finding{}
		f.title, f.kind = TitleOf(string(checkers.Invalid), []checkers.Result{one}, run)
		f.kind = entryKind(f.kind)
		switch e := one.Evidence.(type) {
		case *checkers.LinearizabilityEvidence:
			f.violation = &e.Violations[0]
		case *checkers.FindingsEvidence:
			f.violation = &e.Violations[0]
		case *checkers.InvariantsEvidence:
			f.explanation = e.Report.Violations[0].Explanation
		}
		if f.violation != nil {
			f.explanation = f.violation.Explanation
		} else if all.count == 1 {
			f.explanation = cmp.Or(f.explanation, result.Summary)
		}
		f.entry = list.Find(f.kind, f.title+"\n"+f.explanation)
		findings = append(findings, f)
	}
	return findings
}

// withoutKnown returns a result without those of its findings that are known. If all are, the result is valid only if
// no other violation can be hidden behind them.
func withoutKnown(result checkers.Result, findings []finding) checkers.Result {
	if !slices.ContainsFunc(findings, finding.isKnown) {
		return result
	}
	var fresh []int
	for i, f := range findings {
		if !f.isKnown() {
			fresh = append(fresh, i)
		}
	}
	all := partsOf(&result)
	result.Evidence = all.keep(fresh)
	result.Title = ""
	switch {
	case len(fresh) > 0:
		first := findings[fresh[0]]
		result.Summary = cmp.Or(first.explanation, first.title)
	case all.complete:
		result.Verdict = checkers.Valid
		result.Summary = "only known findings: " + findings[0].title
	default:
		result.Verdict = checkers.Unknown
		result.Summary = "the check cannot see past a known finding: " + findings[0].title
	}
	return result
}
