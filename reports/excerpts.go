package reports

import (
	"cmp"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// Excerpts of the nodes' logs and traces around a violation, a column for each, next to the operations and faults.

const (
	excerptRows = 16 // for the end of a proof
	leadRows    = 8  // for the time before that
	maxCell     = 8  // lines of a file in a cell
	lineText    = 220
	maxExcerpt  = 400 * time.Millisecond // of a longer proof only the end is shown in detail
)

// excerptView has the excerpts of a time.
type excerptView struct {
	From, To time.Duration
	Detailed time.Duration // from then on the rows are shorter, and the traces are shown
	Cut      time.Duration // when the proof began, if that is before From; otherwise 0
	// Zero is the time of day in the files at the time 0, if the logs have the times at which the harness saw the lines.
	Zero    string
	Derived bool // as in [Run]
	Nodes   []excerptNode
	Rows    []excerptRow
	group   string // the Raft group whose part of the traces is shown; empty: all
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
	At      time.Duration // of its first entry
	Before  bool          // the last lines before From
	Untimed bool          // the last lines of logs without timestamps
	Cells   []excerptCell
}

// ShowsTimeOf reports whether an entry needs its own time, because the heading of the row does not give it. The lines
// of files have none within the excerpt, since their columns are narrow.
func (r excerptRow) ShowsTimeOf(e entry) bool {
	if r.Before {
		return e.Timed
	}
	isOfFile := e.Kind == "log" || e.Kind == "trace"
	return !isOfFile && clock(e.At) != clock(r.At)
}

// excerptCell has the lines of one node within a row. The first cell of a row has the operations, faults and elections.
type excerptCell struct {
	Entries []entry
	More    int    // lines left out
	Next    entry  // the first of them
	Of      string // the heading of the column
}

// entry is a line of a file, or an event of an operation or a fault.
type entry struct {
	Kind   string // "log", "trace", "operation", "fault", "election", "exit"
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
	// Only an observed library has members and messages.
	members  loglines.PeerMembers
	messages []loglines.PeerMessage
}

func newNodeFiles(r *Run) *nodeFiles {
	f := &nodeFiles{run: r, open: make(map[string]*excerpt.File), errors: make(map[string]string)}
	f.members, f.messages = loglines.LoadPeerMessages(r.Dir)
	return f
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

// excerptScope is the failure whose excerpts are wanted.
type excerptScope struct {
	from, to time.Duration // of its proof
	group    string
	core     []histories.Operation // the operations of the proof
	events   []happening           // the events of the proof
	crash    *crash                // which the page shows elsewhere; nil: none
	isStall  bool                  // the excerpts must cover all of the time from from to to
}

// around returns the excerpts of a failure, in which its operations and events are marked. They begin at the fault or
// the election that has led to it. A node without lines has no column, and around returns nil if no node has any.
func (f *nodeFiles) around(scope excerptScope) *excerptView {
	if f.run.Started.IsZero() || len(f.run.Traces)+len(f.run.Logs) == 0 {
		return nil
	}
	happened := f.run.inGroup(scope.group).Timeline
	v := &excerptView{Detailed: max(scope.from, scope.to-maxExcerpt), Derived: f.run.Derived, group: scope.group}
	margin := min(max((scope.to-v.Detailed)/4, 10*time.Millisecond), 250*time.Millisecond)
	v.Detailed -= margin
	v.From = min(v.Detailed, scope.origin(happened))
	v.To = scope.to + margin
	if scope.from < v.From && len(scope.core)+len(scope.events) > 0 {
		v.Cut = scope.from
	}
	now, past := scope.clusterEntries(happened, v.From, v.To)
	columns, earlier := [][]entry{now}, [][]entry{past}
	for _, node := range f.run.Nodes {
		head := excerptNode{Name: node, Log: f.link(f.run.Logs[node]), Trace: f.link(f.run.Traces[node])}
		log, before := f.readLog(&head, v, scope.crash)
		for _, entries := range [][]entry{log, before, head.last} {
			f.reword(entries)
		}
		trace, started := f.readTrace(&head, v, scope.events)
		if len(log)+len(before)+len(head.last)+len(trace)+len(started) == 0 {
			continue
		}
		v.Nodes = append(v.Nodes, head)
		columns, earlier = append(columns, slices.Concat(log, trace)), append(earlier, slices.Concat(before, started))
	}
	if len(v.Nodes) == 0 {
		return nil
	}
	v.lay(columns, earlier)
	return v
}

// reword removes the timestamps from lines of a log, and gives the nodes in them the names that the report uses.
func (f *nodeFiles) reword(lines []entry) {
	for i := range lines {
		lines[i].Text = f.members.Name(excerpt.Untimed(lines[i].Text))
	}
}

// fileOf returns the log or the trace of a node, or nil. It notes in the heading why lines are missing.
func (f *nodeFiles) fileOf(head *excerptNode, kind string, paths map[string]string) *excerpt.File {
	if len(paths) == 0 {
		return nil // no node has any
	}
	if paths[head.Name] == "" {
		head.addTrouble("no " + kind)
		return nil
	}
	file, trouble := f.file(paths[head.Name])
	if file == nil {
		head.addTrouble(trouble)
	} else if !file.Timed() {
		head.addTrouble("no timestamps in the " + kind)
	}
	return file
}

func (n *excerptNode) addTrouble(trouble string) {
	n.Trouble = strings.TrimPrefix(n.Trouble+"; "+trouble, "; ")
}

// readLog returns the lines of a node's log within the time of the excerpt, and the last ones before it.
func (f *nodeFiles) readLog(head *excerptNode, v *excerptView, shown *crash) (lines, earlier []entry) {
	file := f.fileOf(head, "log", f.run.Logs)
	if file == nil {
		return nil, nil
	}
	if file.HasRunTimes() {
		v.Zero = f.run.Started.UTC().Format("15:04:05.000")
	}
	if shown != nil && shown.Node == head.Name {
		file = file.Before(shown.texts())
	}
	if !file.Timed() {
		head.last = entriesOf("log", head.Log, file.Around(v.From, v.To).Earlier)
		return nil, nil
	}
	// Each row is read by itself, because only the end of a long part is returned.
	for from := v.From; from < v.Detailed; from += v.leadStep() {
		part := file.Around(from, min(from+v.leadStep(), v.Detailed)-1)
		if from == v.From {
			earlier = entriesOf("log", head.Log, part.Earlier)
		}
		lines = append(lines, entriesOf("log", head.Log, part.Lines)...)
	}
	part := v.detailedPart(head, "log", file)
	if v.From == v.Detailed {
		earlier = entriesOf("log", head.Log, part.Earlier)
	}
	return append(lines, entriesOf("log", head.Log, part.Lines)...), earlier
}

// readTrace returns the lines of a node's trace within the detailed part of the excerpt, and the events of the proof.
func (f *nodeFiles) readTrace(head *excerptNode, v *excerptView, events []happening) (lines, earlier []entry) {
	file := f.fileOf(head, "trace", f.run.Traces)
	if file == nil {
		return nil, nil
	}
	shown := v.detailedPart(head, "trace", file).Lines
	var marks []int
	for _, h := range events {
		if !h.Guilty || h.Node != head.Name || !h.Timed() {
			continue
		}
		// It is not summarized with the events of other entries.
		shown = slices.DeleteFunc(shown, func(line excerpt.Line) bool { return line.Number > 0 && line.Number == h.Number })
		marks = append(marks, h.Number)
		marked := entry{
			Kind: "trace", At: h.At, Timed: true, Text: "✗ " + h.Text, File: head.Trace, Line: h.Number, Guilty: true,
		}
		if h.At < v.From {
			earlier = append(earlier, marked)
		} else {
			lines = append(lines, marked)
		}
	}
	shown = v.summarized(excerpt.OfGroup(shown, v.group), marks)
	lines = append(entriesOf("trace", head.Trace, shown), lines...)
	// Events often have the same time, and then only their lines have their order.
	slices.SortStableFunc(lines, func(a, b entry) int { return cmp.Or(cmp.Compare(a.At, b.At), a.Line-b.Line) })
	return lines, earlier
}

// detailedPart reads the end of the excerpt from a file.
func (v *excerptView) detailedPart(head *excerptNode, kind string, file *excerpt.File) excerpt.Part {
	part := file.Around(v.Detailed, v.To)
	if part.Cut && len(part.Lines) > 0 {
		head.addTrouble(kind + " omitted from " + clock(v.Detailed) + " to " + clock(part.Lines[0].At))
	}
	return part
}

func entriesOf(kind, link string, lines []excerpt.Line) []entry {
	return lists.Map(lines, func(line excerpt.Line) entry {
		return entry{Kind: kind, At: line.At, Timed: line.Timed, Text: line.Text, File: link, Line: line.Number}
	})
}

// summarized shortens a trace, row by row. No summary reaches across one of the marked line numbers, because it would
// show a later event before the marked one.
func (v *excerptView) summarized(lines []excerpt.Line, marks []int) []excerpt.Line {
	summarize := excerpt.Summarize
	if v.Derived {
		summarize = excerpt.SummarizeDerived
	}
	var list []excerpt.Line
	for len(lines) > 0 {
		end := slices.IndexFunc(lines, func(line excerpt.Line) bool {
			isBetween := func(mark int) bool { return lines[0].Number < mark && mark < line.Number }
			return v.row(line.At) != v.row(lines[0].At) || slices.ContainsFunc(marks, isBetween)
		})
		if end < 0 {
			end = len(lines)
		}
		list = append(list, summarize(lines[:end])...)
		lines = lines[end:]
	}
	return list
}

// step and leadStep return the duration of a row after and before Detailed.
func (v *excerptView) step() time.Duration { return pictures.RoundStep(v.To-v.Detailed, excerptRows) }

func (v *excerptView) leadStep() time.Duration { return max(v.step(), (v.Detailed-v.From)/leadRows+1) }

// row returns the beginning of the row of a time.
func (v *excerptView) row(at time.Duration) time.Duration {
	if at < v.Detailed {
		return at - (at-v.From)%v.leadStep()
	}
	return at - (at-v.Detailed)%v.step()
}

// lay divides the columns into rows, and omits empty rows.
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
			at := v.row(max(e.At, v.From)) // the lines of a log may be out of order
			if rows[at] == nil {
				rows[at] = &excerptRow{At: e.At, Cells: make([]excerptCell, len(columns))}
			}
			rows[at].At = min(rows[at].At, e.At)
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
	for _, at := range slices.Sorted(maps.Keys(rows)) {
		v.Rows = append(v.Rows, *rows[at])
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

// brief shortens a line for its column.
func (e entry) brief() entry {
	e.Text = short(oneLine(e.Text), lineText)
	return e
}

// asked returns an operation as it was when it started, without its result.
func asked(op histories.Operation) histories.Operation {
	op.Type, op.Output, op.Refused = histories.Info, histories.Nil, false
	return op
}
