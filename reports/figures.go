package reports

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// figures returns the summary of a result for a terminal, and a table that belongs below it. Only the coverage of the
// faults has a table, because its summary would fill several lines.
func (r *Run) figures(result checkers.Result) (summary, table string) {
	e, isCoverage := result.Evidence.(*checkers.CoverageEvidence)
	if !isCoverage || len(e.Faults) == 0 || result.Verdict != checkers.Valid {
		return r.summaryOf(result), ""
	}
	const indent = "             " // of the names of the checkers
	var text strings.Builder
	rows := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(rows, indent+"  fault\ttimes\ton the leader\tactive\toperations")
	total := 0
	for _, f := range e.Faults {
		total += f.Landed
		onLeader := fmt.Sprint(f.OnLeader)
		if e.LeaderUnknown {
			onLeader = "unknown"
		} else if f.LeaderInMinority > 0 {
			onLeader += fmt.Sprintf(" (%d in a minority)", f.LeaderInMinority)
		}
		fmt.Fprintf(rows, "%s  %s\t%d\t%s\t%.1f s\t%d\n", indent, printable(oneLine(histories.FaultTitle(f.Name))), f.Landed,
			onLeader, f.InForce.Seconds(), f.During)
	}
	_ = rows.Flush() // it writes to memory
	summary = Plural(total, "fault") + " took effect"
	if e.LeaderUnknown {
		summary += "; " + (&checkers.FaultsEvidence{LeaderUnknown: true}).OnLeaderText()
	}
	return summary, text.String()
}
