package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

const (
	maxBins      = 40
	maxChanges   = 300
	maxIncidents = 200
)

// tablesOf returns the data of the time axis as tables.
func tablesOf(
	t *timeAxis, operations []histories.Operation, faults []faultView, stays []stay, signs []laneSign,
) []tableView {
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
	return viewTables(tablesWithRows(violations, binsOf(t.Timeline, operations, faults, stays), changes).Tables)
}

// truncate removes the last rows of a long table, and names the file that has all.
func truncate(t *checkers.Table, most int, file string) {
	if more := len(t.Rows) - most; more > 0 {
		t.Rows = t.Rows[:most]
		t.Text = strings.TrimSpace(fmt.Sprintf("%s %s omitted: see %s.", t.Text, plural(more, "later row"), file))
	}
}

// binsOf returns a row for each of equal parts of the run.
func binsOf(t *pictures.Timeline, operations []histories.Operation, faults []faultView, stays []stay) checkers.Table {
	begin, end := time.Duration(t.Begin), time.Duration(t.End)
	width := pictures.RoundStep(end-begin, maxBins)
	first := begin.Truncate(width)
	counts := make([][pictures.Outcomes]int, (end-first)/width+1)
	latencies := make([][]time.Duration, len(counts))
	for i := range operations {
		op := &operations[i]
		at := min(max(0, int((op.Call-first)/width)), len(counts)-1)
		counts[at][kindOf(op.Type)]++
		if op.Type == histories.OK {
			latencies[at] = append(latencies[at], op.Return-op.Call)
		}
	}
	table := checkers.Table{
		Title: "Timeline as a table",
		Text:  "Operations by start time, with the active faults. A leader is listed until a poll shows its end.",
		Columns: []string{
			"from", "ok", "fail", "indeterminate", "latency p50", "max", "active faults", "leaders as last seen",
		},
	}
	for i, n := range counts {
		from := first + time.Duration(i)*width
		row := []string{
			clock(from), grouped(n[pictures.OK]), grouped(n[pictures.Fail]), grouped(n[pictures.Info]), "–", "–",
			faultsIn(faults, from, from+width), leadersIn(stays, from, from+width, end),
		}
		if len(latencies[i]) > 0 {
			row[4], row[5] = duration(rundir.Median(latencies[i])), duration(slices.Max(latencies[i]))
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// maxList is the number of faults or leaders that a row of the table names.
const maxList = 6

func listed(names []string) string {
	if more := len(names) - maxList; more > 0 {
		names = append(slices.Clone(names[:maxList]), fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

func faultsIn(faults []faultView, from, to time.Duration) string {
	var names []string
	for i := range faults {
		if f := &faults[i]; f.HasEffect && f.TookEffect < to && f.End(to) >= from {
			names = append(names, fmt.Sprintf("%d: %s %s", f.ID, f.Name, f.Whom()))
		}
	}
	return listed(names)
}

func leadersIn(stays []stay, from, to, end time.Duration) string {
	leaders := lists.Filter(stays, func(s stay) bool { return s.leads() && s.From < to && s.To > from })
	slices.SortStableFunc(leaders, func(a, b stay) int { return cmp.Compare(a.Status.Term, b.Status.Term) })
	var names []string
	for i := range stays { // of nodes with several groups, each as it was at the end of the time
		if s := &stays[i]; s.Led > 0 && s.From < to && s.To > from && s.To >= min(to, end) {
			names = append(names, s.Node+" ("+plural(s.Led, "group")+")")
		}
	}
	slices.Sort(names)
	for _, s := range leaders {
		if name := s.Node + histories.InTerm(" (term %d)", s.Status.Term); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return listed(names)
}
