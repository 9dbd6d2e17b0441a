package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// figures returns the summary of a result for a terminal, and a table that belongs below it. Only the coverage of the
// faults has a table, because its summary would fill several lines.
func (r *Run) figures(result checkers.Result) (summary, table string) {
	if result.Verdict != checkers.Valid {
		return r.summaryOf(result), ""
	}
	switch e := result.Evidence.(type) {
	case *checkers.CoverageEvidence:
		if len(e.Faults) > 0 {
			return r.coverageFigures(e)
		}
	case *checkers.LeadersEvidence:
		if len(e.Terms) > 0 && !hasGroups(e) {
			return leadersOfTerms(e), ""
		}
	}
	return r.summaryOf(result), ""
}

// hasGroups reports whether the leaders are those of several Raft groups, which are too many to list.
func hasGroups(e *checkers.LeadersEvidence) bool {
	return slices.ContainsFunc(e.Terms, func(l checkers.Leadership) bool { return l.Group != "" })
}

// leadersOfTerms names the leaders of the first terms.
func leadersOfTerms(e *checkers.LeadersEvidence) string {
	const maxShown = 20 // A run of 30 seconds rarely has more terms.
	shown := e.Terms[:min(len(e.Terms), maxShown)]
	text := lists.Join(shown, ", ", func(l checkers.Leadership) string {
		return fmt.Sprintf("%s in term %d", l.Node, l.Term)
	})
	if more := len(e.Terms) - len(shown); more > 0 {
		text += fmt.Sprintf(", and %d more in the report", more)
	}
	return text
}

func (r *Run) coverageFigures(e *checkers.CoverageEvidence) (summary, table string) {
	const indent = "    " // The table must fit into 80 columns.
	rows := [][]string{{indent + "fault", "times", "with last-seen leader", "until heal", "operations"}}
	total := 0
	for _, f := range e.Faults {
		total += f.Landed
		onLeader := fmt.Sprint(f.OnLeader)
		if e.LeaderUnknown {
			onLeader = "unknown"
		} else if f.LeaderInMinority > 0 {
			onLeader += fmt.Sprintf(" (%d in a minority of all nodes)", f.LeaderInMinority)
		}
		rows = append(rows, []string{
			indent + oneLine(f.Title()), fmt.Sprint(f.Landed), onLeader, fmt.Sprintf("%.1f s", f.InForce.Seconds()),
			fmt.Sprint(f.During),
		})
	}
	summary = r.effectiveFaults(total)
	if e.LeaderUnknown {
		summary += "; " + (&checkers.FaultsEvidence{LeaderUnknown: true}).OnLeaderText()
	}
	return summary, Table(rows)
}

// effectiveFaults says how many faults have taken effect, and why the other planned ones have not.
func (r *Run) effectiveFaults(effective int) string {
	e := checkers.Find[*checkers.FaultsEvidence](r.Results...)
	if e == nil || e.Planned <= effective {
		return words.Plural(effective, "fault") + " took effect"
	}
	// The evidence also counts a fault as skipped that another one has ended early, but the table has such a fault.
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

// faultCounts says what has become of the planned faults.
func faultCounts(e *checkers.FaultsEvidence) string {
	return fmt.Sprintf("%d planned, %d took effect%s, %d healed, %s", e.Planned, e.Landed,
		whatPrevented(e.Skipped, e.Late), e.Healed, e.OnLeaderText())
}
