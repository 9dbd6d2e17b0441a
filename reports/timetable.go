package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
)

const (
	maxChanges   = 300
	maxIncidents = 200
)

// tablesOf returns the violations and the lanes of the time axis as tables.
func tablesOf(t *timeAxis, stays []stay, signs []laneSign) []tableView {
	violations := checkers.Table{Title: "Violations by time", Columns: []string{"time", "violation"}}
	for _, v := range t.Violations {
		violations.Rows = append(violations.Rows, []string{clock(v.At), v.Text})
	}
	changes := checkers.Table{
		Title:   "Elections and unresponsive nodes",
		Text:    "Changes of the nodes' polled status, the faults that stopped a silent node, and errors in the logs.",
		Columns: []string{"time", "node", "status"},
		Rows:    changesOf(stays, signs),
	}
	truncate(&violations, maxIncidents, "verdict.json")
	truncate(&changes, maxChanges, "history.jsonl")
	return viewTables(tablesWithRows(violations, changes).Tables)
}

// truncate removes the last rows of a long table, and names the file that has all.
func truncate(t *checkers.Table, most int, file string) {
	if more := len(t.Rows) - most; more > 0 {
		t.Rows = t.Rows[:most]
		t.Text = strings.TrimSpace(fmt.Sprintf("%s %s omitted: see %s.", t.Text, plural(more, "later row"), file))
	}
}
