package reports

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// isCheck reports whether a valid result shows a property of the system, unlike one that only counts something.
func isCheck(result checkers.Result) bool {
	switch result.Evidence.(type) {
	case *checkers.Statistics, *checkers.AvailabilityEvidence:
		return false
	}
	return true
}

// measurements returns what a terminal says about the figures of a run. The report has their tables.
func (r *Run) measurements() (texts []string) {
	for _, result := range r.shown(asFigures) {
		switch e := result.Evidence.(type) {
		case *checkers.CoverageEvidence:
			texts = append(texts, cmp.Or(r.coverageFigures(e), r.summaryOf(result)))
		case *checkers.AvailabilityEvidence:
			texts = append(texts, r.summaryOf(result))
		case *checkers.Statistics:
			// The headline of a valid run counts the operations, and a reader should not have to reconcile two totals.
			if all := e.Operations[""]; r.Verdict != string(checkers.Valid) {
				texts = append(texts, r.summaryOf(result))
			} else if all.P50 > 0 {
				texts = append(texts, fmt.Sprintf("latency p50 %s, p99 %s", duration(all.P50), duration(all.P99)))
			}
		}
	}
	return texts
}

// coverageFigures counts the faults that have taken effect. It returns "" if none has.
func (r *Run) coverageFigures(e *checkers.CoverageEvidence) string {
	if len(e.Faults) == 0 {
		return ""
	}
	total := 0
	for _, f := range e.Faults {
		total += f.Landed
	}
	summary := r.effectiveFaults(total)
	if e.LeaderUnknown {
		summary += "; the leader is unknown"
	}
	return summary
}

// effectiveFaults says how many faults have taken effect, and why the other planned ones have not.
func (r *Run) effectiveFaults(effective int) string {
	e := checkers.Find[*checkers.FaultsEvidence](r.Results...)
	if e == nil || e.Planned <= effective {
		return words.Plural(effective, "fault") + " took effect"
	}
	// The evidence also counts a fault as skipped that another one has ended early, but such a fault took effect.
	skipped, late := 0, 0
	for _, step := range histories.FaultIntervals(r.History) {
		switch missed := step.Last(histories.Missed); {
		case step.First(histories.TookEffect).Happened() && !step.WasInVain(), !missed.Happened():
		case missed.Fault.Late:
			late++
		case len(missed.Fault.Beside) > 0:
			skipped++
		}
	}
	return fmt.Sprintf("%d of %d planned faults took effect%s", effective, e.Planned, whatPrevented(skipped, late))
}

// whatPrevented explains the planned faults without effect, in parentheses. It returns "" if there are none.
func whatPrevented(skipped, late int) string {
	var reasons []string
	if skipped > 0 {
		reasons = append(reasons, fmt.Sprintf("other active faults prevented %d", skipped))
	}
	if late > 0 {
		reasons = append(reasons, fmt.Sprintf("%d did not take full effect before the run ended", late))
	}
	if len(reasons) == 0 {
		return ""
	}
	return " (" + strings.Join(reasons, ", and ") + ")"
}
