package reports

import (
	"strings"

	"github.com/capsize-raft/capsize/checkers"
)

// excusedFindings lists what the checkers have found, but the verdict does not hold against the system.
func excusedFindings(results []checkers.Result) checkers.Table {
	t := checkers.Table{
		Title:   "Findings that do not count against the system",
		Columns: []string{"checker", "class", "nodes", "time", "finding", "excuse", "counts as"},
	}
	for _, result := range results {
		for _, f := range result.Findings() {
			if f.Excuse == nil {
				continue
			}
			when := clock(f.To)
			if f.From != f.To {
				when = clock(f.From) + " to " + when
			}
			t.Rows = append(t.Rows, []string{
				result.Checker, string(f.Class), strings.Join(f.Nodes, " "), when, short(f.Text, 500),
				f.Excuse.Rule + ": " + f.Excuse.Reason, string(f.Excuse.Verdict),
			})
		}
	}
	return t
}
