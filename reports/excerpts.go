package reports

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/reports/excerpt"
	"github.com/capsize-raft/capsize/reports/pictures"
)

// Excerpts of the nodes' logs and traces around a violation, a column for each, next to the operations and faults.

const (
	excerptsDrawn = 3 // violations with excerpts
	excerptRows   = 16
	maxCell       = 8 // lines of a file in a cell
	lineText      = 220
	maxExcerpt    = 400 * time.Millisecond // the excerpt of a longer proof shows its end
)

// excerptView has the excerpts of a time.
type excerptView struct {
	From, To time.Duration
	Cut      time.Duration // when the proof began, if that is before From; otherwise 0
	Nodes    []excerptNode
	Rows     []excerptRow
	group    string // the Raft group whose part of the traces is shown; empty: all
}

// Traced reports whether any node has a trace.
func (v *excerptView) Traced() bool {
	return slices.ContainsFunc(v.Nodes, func(node excerptNode) bool { return node.Trace != "" })
}

// excerptNode heads a column.
type excerptNode struct {
	Name       string
	Log, Trace string  // links; empty: there is none
	Trouble    string  // why lines are missing
	last       []entry // of a log without timestamps
}

type excerptRow struct {
	At      time.Duration
	Before  bool // the last lines before From
	Untimed bool // the last lines of logs without timestamps
	Cells   []excerptCell
}

// excerptCell has the lines of one node within a row. The first cell of a row has the operations and faults.
type excerptCell struct {
	Entries []entry
	More    int    // lines left out
	Next    entry  // the first of them
	Of      string // the heading of the column
}

// entry is a line of a file, or an event of an operation or a fault.
type entry struct {
	Kind   string // "log", "trace", "operation", "fault"
	At     time.Duration
	Timed  bool // the line has a timestamp of its own
	Text   string
	File   string // link
	Line   int    // 0: unknown
	Guilty bool   // part of the proof
}

// nodeFiles are the logs and traces of a run, open while the page is written.
type nodeFiles struct {
	run    *Run
	open   map[string]*excerpt.File // by path
	errors map[string]string
	// changes are the events of faults and of the nodes' status, which are few.
	changes []histories.Event
}

func newNodeFiles(r *Run) *nodeFiles {
	return &nodeFiles{run: r, open: make(map[string]*excerpt.File), errors: make(map[string]string)}
}

func (f *nodeFiles) close() {
	for _, file := range f.open {
		_ = file.Close() // only read
	}
}

// file opens a file, or returns why it cannot be read.
func (f *nodeFiles) file(path string) (*excerpt.File, string) {
	if file, ok := f.open[path]; ok {
		return file, ""
	}
	if why, failed := f.errors[path]; failed {
		return nil, why
	}
	ended := f.run.Ended
	if n := len(f.run.History); n > 0 { // the end of a run whose checker was killed is not recorded
		ended = later(ended, f.run.Started.Add(f.run.History[n-1].Time))
	}
	file, err := excerpt.Open(path, f.run.Started, ended)
	if err != nil {
		f.errors[path] = err.Error()
		return nil, err.Error()
	}
	f.open[path], file.Mask = file, f.run.mask
	return file, ""
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// link returns the relative address of a file in the run directory, "" for any other file.
func (f *nodeFiles) link(path string) string {
	dir, err := filepath.Rel(f.run.Dir, path)
	if path == "" || err != nil || !filepath.IsLocal(dir) {
		return ""
	}
	return (&url.URL{Path: filepath.ToSlash(dir)}).EscapedPath()
}

// around returns the excerpts of the time of a violation, in which its operations and events are marked.
func (f *nodeFiles) around(
	from, to time.Duration, group string, core []histories.Operation, events []happening, faults []faultView,
) *excerptView {
	if f.run.Started.IsZero() || len(f.run.Traces)+len(f.run.Logs) == 0 {
		return nil
	}
	v := &excerptView{From: from, To: to, group: group}
	if to-from > maxExcerpt {
		v.From, v.Cut = to-maxExcerpt, from
	}
	margin := min(max((v.To-v.From)/4, 10*time.Millisecond), 250*time.Millisecond)
	v.From, v.To = v.From-margin, v.To+margin
	now, past := clientsAndFaults(core, faults, v.From, v.To)
	columns, earlier := [][]entry{now}, [][]entry{past}
	for _, node := range f.run.Nodes {
		head := excerptNode{Name: node, Log: f.link(f.run.Logs[node]), Trace: f.link(f.run.Traces[node])}
		log, before := f.read(&head, f.run.Logs[node], "log", v, nil)
		trace, started := f.read(&head, f.run.Traces[node], "trace", v, events)
		v.Nodes = append(v.Nodes, head)
		columns, earlier = append(columns, slices.Concat(log, trace)), append(earlier, slices.Concat(before, started))
	}
	v.lay(columns, earlier)
	return v
}

// read returns the lines of a file within the time of the excerpt and, for a log, the last ones before it.
func (f *nodeFiles) read(head *excerptNode, path, kind string, v *excerptView, events []happening) (
	lines, earlier []entry,
) {
	var file *excerpt.File
	trouble := ""
	switch {
	case path == "" && (kind == "trace" && len(f.run.Traces) == 0 || kind == "log" && len(f.run.Logs) == 0):
		return nil, nil // no node has any
	case path == "":
		trouble = "no " + kind
	default:
		if file, trouble = f.file(path); file != nil && !file.Timed() {
			trouble = "no timestamps in the " + kind
		}
	}
	if trouble != "" {
		head.Trouble = strings.TrimPrefix(head.Trouble+"; "+trouble, "; ")
	}
	if file == nil {
		return nil, nil
	}
	part := file.Around(v.From, v.To)
	if part.Cut && len(part.Lines) > 0 {
		head.Trouble = strings.TrimPrefix(head.Trouble+"; "+kind+" starts at "+clock(part.Lines[0].At), "; ")
	}
	shown, link := part.Lines, f.link(path)
	for _, h := range events {
		if h.Guilty && h.Node == head.Name && h.Timed() { // it is not summarized with the events of other entries
			shown = slices.DeleteFunc(shown, func(line excerpt.Line) bool { return line.Number > 0 && line.Number == h.Number })
			marked := entry{Kind: kind, At: h.At, Timed: true, Text: "✗ " + h.Text, File: link, Line: h.Number, Guilty: true}
			if h.At < v.From {
				earlier = append(earlier, marked)
			} else {
				lines = append(lines, marked)
			}
		}
	}
	if kind == "trace" {
		shown = v.summarized(excerpt.OfGroup(shown, v.group))
	}
	entries := func(lines []excerpt.Line) []entry {
		var list []entry
		for _, line := range lines {
			list = append(list, entry{
				Kind: kind, At: line.At, Timed: line.Timed, Text: line.Text, File: link, Line: line.Number,
			})
		}
		return list
	}
	if kind == "log" && file.Timed() {
		earlier = entries(part.Earlier)
	} else if kind == "log" {
		head.last = entries(part.Earlier)
	}
	return append(entries(shown), lines...), earlier
}

// summarized shortens a trace, row by row.
func (v *excerptView) summarized(lines []excerpt.Line) []excerpt.Line {
	var list []excerpt.Line
	for len(lines) > 0 {
		end := slices.IndexFunc(lines, func(line excerpt.Line) bool { return v.row(line.At) != v.row(lines[0].At) })
		if end < 0 {
			end = len(lines)
		}
		list = append(list, excerpt.Summarize(lines[:end])...)
		lines = lines[end:]
	}
	return list
}

func (v *excerptView) step() time.Duration { return pictures.RoundStep(v.To-v.From, excerptRows) }

// row returns the beginning of the row of a time.
func (v *excerptView) row(at time.Duration) time.Duration {
	step := v.step()
	return at - (at%step+step)%step
}

// lay divides the columns into rows of equal duration, and omits empty rows.
func (v *excerptView) lay(columns, earlier [][]entry) {
	first := excerptRow{Before: true, Cells: make([]excerptCell, len(columns))}
	any := false
	for i, entries := range earlier {
		for _, e := range entries {
			first.Cells[i].Entries = append(first.Cells[i].Entries, e.brief())
			any = true
		}
	}
	if any {
		v.Rows = append(v.Rows, first)
	}
	rows := make(map[time.Duration]*excerptRow)
	for i, entries := range columns {
		slices.SortStableFunc(entries, func(a, b entry) int { return int(a.At - b.At) })
		for _, e := range entries {
			at := v.row(e.At)
			if rows[at] == nil {
				rows[at] = &excerptRow{At: at, Cells: make([]excerptCell, len(columns))}
			}
			cell := &rows[at].Cells[i]
			if len(cell.Entries) >= maxCell && i > 0 && !e.Guilty {
				if cell.More++; cell.More == 1 {
					cell.Next = e.brief()
				}
				continue
			}
			cell.Entries = append(cell.Entries, e.brief())
		}
	}
	for at := v.row(v.From); at <= v.To; at += v.step() {
		if row := rows[at]; row != nil {
			v.Rows = append(v.Rows, *row)
		}
	}
	last := excerptRow{Untimed: true, Cells: make([]excerptCell, len(columns))}
	for i, node := range v.Nodes {
		last.Cells[i+1].Entries = lists.Map(node.last, entry.brief)
	}
	if slices.ContainsFunc(v.Nodes, func(node excerptNode) bool { return len(node.last) > 0 }) {
		v.Rows = append(v.Rows, last)
	}
	for _, row := range v.Rows {
		for i, node := range v.Nodes {
			cell := &row.Cells[i+1]
			cell.Of = node.Name
			if cell.More == 1 { // the line takes no more room than its mention
				cell.Entries, cell.More = append(cell.Entries, cell.Next), 0
			}
		}
	}
}

// brief shortens a line for its column, and removes its timestamp.
func (e entry) brief() entry {
	if e.Kind == "log" {
		e.Text = excerpt.Untimed(e.Text)
	}
	e.Text = short(oneLine(e.Text), lineText)
	return e
}

// clientsAndFaults returns the events of a proof's operations and of the faults within a time, and those before it: all
// of the operations, and those of faults that were still active.
func clientsAndFaults(core []histories.Operation, faults []faultView, from, to time.Duration) (now, before []entry) {
	add := func(kind string, at time.Duration, text string) {
		e := entry{Kind: kind, At: at, Timed: true, Text: text, Guilty: kind == "operation"}
		switch {
		case at < from:
			before = append(before, e)
		case at <= to:
			now = append(now, e)
		}
	}
	for i, op := range core {
		who := fmt.Sprintf("%d: process %d", i+1, op.Process)
		if op.Node != "" {
			who += " → " + op.Node
		}
		add("operation", op.Call, who+": "+describe(asked(op))+" starts")
		if op.Return != histories.Forever {
			add("operation", op.Return, who+": "+describe(op)+" returns, "+outcome(op.Type))
		}
	}
	for _, fault := range faults {
		if fault.HasEnded && fault.Healed < from {
			continue
		}
		name := strings.TrimSpace(fault.Name + " " + cmp.Or(fault.Detail, fault.Whom()))
		if fault.HasEffect {
			add("fault", fault.TookEffect, name+" took effect")
		}
		if fault.HasEnded {
			add("fault", fault.Healed, name+" healed")
		}
	}
	slices.SortStableFunc(before, func(a, b entry) int { return cmp.Compare(a.At, b.At) })
	return now, before[max(0, len(before)-2*maxCell):]
}

// asked returns an operation as it was when it started, without its result.
func asked(op histories.Operation) histories.Operation {
	op.Type, op.Output, op.Refused = histories.Info, histories.Nil, false
	return op
}
