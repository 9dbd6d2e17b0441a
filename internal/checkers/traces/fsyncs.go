package traces

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// Fsyncs compares the traces with the fsyncs that reached the nodes' disks. Between the append of an entry and the
// report that the entry is durable, an fsync must begin and succeed. A power failure reveals a missing fsync only in
// the millisecond before the next one; this checker needs no crash.
//
// Any fsync in the data directory counts, so a concurrent fsync of another file can hide a violation. Terms and votes
// are not checked.
type Fsyncs struct {
	// Records has the path of each node's record. A line has the start and the end of a successful fsync, in Unix
	// nanoseconds of the trace's clock. The lines are in the order of their ends.
	Records map[string]string
}

// Name is "fsyncs".
func (*Fsyncs) Name() string { return checkers.FsyncsName }

const maxUnsyncedRows = 20

// Check judges the entries between the first and the last fsync of a record, since a record can begin late or end
// early. It skips a node whose host or disk layer was lost, or whose files are damaged. The run has recorded either
// fact, and is not valid because of it.
func (c *Fsyncs) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	var found syncFindings
	var problems error
	cut := checkers.CutTraces(run)
	for _, node := range slices.Sorted(maps.Keys(c.Records)) {
		intact := min(checkers.IntactLines(run, run.Traces[node]), checkers.IntactLines(run, c.Records[node])) == math.MaxInt
		if cut[node] == "" && run.Traces[node] != "" && intact {
			problems = errors.Join(problems, found.compare(ctx, node, run.Traces[node], c.Records[node]))
		}
	}
	switch {
	case found.violations > 0:
		return found.result(run.Started)
	case problems != nil:
		return checkers.Result{
			Verdict: checkers.Unknown, Summary: fmt.Sprintf("traces and fsyncs could not be compared: %v", problems),
		}
	case found.writes == 0:
		return checkers.Skipped(checkers.NeedMoreWrites, "no write of an entry lies between two recorded fsyncs", nil)
	}
	return checkers.Result{
		Verdict: checkers.Valid,
		Summary: fmt.Sprintf("each of %s had its fsync", words.Plural(found.writes, "durable write")),
	}
}

// syncFindings is the result for the nodes so far.
type syncFindings struct {
	writes, violations int
	// unsynced has the first violations of each node.
	unsynced []unsyncedEntry
}

// appendedEntry is an entry with the time of its append.
type appendedEntry struct {
	invariants.Position
	at int64
}

// unsyncedEntry is an entry that a node reported as durable without an fsync.
type unsyncedEntry struct {
	appendedEntry
	node     string
	group    string
	reported int64
	// next is the end of the next fsync.
	next int64
}

// compare checks the trace of a node.
func (f *syncFindings) compare(ctx context.Context, node, trace, record string) error {
	file, err := os.Open(record)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // The file is only read.
	fsyncs := newFsyncCursor(file)
	first, before := fsyncs.next.began, f.violations
	fresh := make(map[string]*freshEntries) // Each Raft group has its own entries.
	err = invariants.Read(ctx, trace, node, func(e invariants.Event) {
		if fresh[e.Group] == nil {
			fresh[e.Group] = new(freshEntries)
		}
		entry, durable := fresh[e.Group].add(&e)
		if !durable || entry.at < first || !fsyncs.advance(e.Time) {
			return
		}
		if f.writes++; fsyncs.latestStart >= entry.at {
			return
		}
		if f.violations++; f.violations-before <= maxUnsyncedRows {
			f.unsynced = append(f.unsynced, unsyncedEntry{entry, node, e.Group, e.Time, fsyncs.next.ended})
		}
	})
	if fsyncs.err != nil {
		return fmt.Errorf("read %s: %w", record, fsyncs.err)
	}
	return err
}

func (f *syncFindings) result(started time.Time) checkers.Result {
	slices.SortStableFunc(f.unsynced, func(a, b unsyncedEntry) int { return cmp.Compare(a.reported, b.reported) })
	clock := func(at int64) string { return checkers.Clock(time.Unix(0, at).Sub(started)) }
	between := func(from, to int64) string { return fmt.Sprintf("%.3f ms", float64(to-from)/1e6) }
	table := &checkers.Table{
		Title: "Entries that were reported as durable without an fsync",
		Text: "No fsync of the node began after the append and succeeded before the report. A power failure at the time " +
			"of the report would have removed the entry.",
		Columns: []string{"node", "entry", "term", "reported as durable at", "after the append", "before the next fsync"},
	}
	for _, u := range f.unsynced[:min(len(f.unsynced), maxUnsyncedRows)] {
		table.Rows = append(table.Rows, []string{
			u.node, fmt.Sprint(u.Index), fmt.Sprint(u.Term), clock(u.reported), between(u.at, u.reported),
			between(u.reported, u.next),
		})
	}
	u := f.unsynced[0]
	when := "at " + clock(u.reported)
	if u.reported < started.UnixNano() {
		when = "before the first operation"
	}
	title := "Entry reported as durable before its fsync on " + u.node
	summary := checkers.InGroup(u.group) + fmt.Sprintf(
		"%s %s reported entry %d as durable, but no fsync had covered the entry (%d of %s)",
		when, u.node, u.Index, f.violations, words.Plural(f.writes, "write"))
	result := checkers.Result{Verdict: checkers.Invalid, Evidence: table, Title: title, Group: u.group, Summary: summary}
	return result.WithFindings(checkers.Finding{
		Class: checkers.ClassSafety, Nodes: []string{u.node}, Group: u.group, Title: title, Text: summary,
		From: time.Unix(0, u.at).Sub(started), To: time.Unix(0, u.reported).Sub(started),
		MayHideOthers: true,
	})
}

// freshEntries has the appended entries of a node that its disk cannot have from an earlier write: each is later than
// every entry since the start of the node.
type freshEntries struct {
	latest invariants.Position
	// pending has the entries that are not reported as durable yet, in the order of their positions.
	pending []appendedEntry
}

// add takes the next event of the node. If the event reports a pending entry as durable, add returns that entry.
func (f *freshEntries) add(e *invariants.Event) (entry appendedEntry, durable bool) {
	switch e.Kind {
	case invariants.Boot:
		*f = freshEntries{latest: invariants.Position{Term: e.LastTerm, Index: e.Last}}
	case invariants.Append:
		if p := (invariants.Position{Term: e.Term, Index: e.Index}); f.latest.Before(p) {
			f.latest, f.pending = p, append(f.pending, appendedEntry{p, e.Time})
		}
	case invariants.Persist:
		upTo := invariants.Position{Term: e.UpToTerm, Index: e.UpTo}
		for len(f.pending) > 0 && !upTo.Before(f.pending[0].Position) {
			entry, f.pending = f.pending[0], f.pending[1:]
			durable = entry.Position == upTo
		}
	}
	return entry, durable
}

// fsyncCursor reads a record in step with a trace.
type fsyncCursor struct {
	lines *bufio.Reader
	line  int
	next  struct{ began, ended int64 }
	// more is true if next is an fsync.
	more bool
	// latestStart is the latest start of the fsyncs before next.
	latestStart int64
	err         error
}

func newFsyncCursor(record io.Reader) *fsyncCursor {
	c := &fsyncCursor{lines: bufio.NewReader(record)}
	c.read()
	return c
}

// advance passes the fsyncs that ended until a time. It reports whether the record continues after that time.
func (c *fsyncCursor) advance(until int64) bool {
	for c.more && c.next.ended <= until {
		c.latestStart = max(c.latestStart, c.next.began)
		c.read()
	}
	return c.more
}

// read reads the next line. It ignores an incomplete last line: the writer was interrupted.
func (c *fsyncCursor) read() {
	c.line++
	line, err := c.lines.ReadSlice('\n')
	if c.more = false; errors.Is(err, io.EOF) {
		return
	}
	if err == nil {
		_, err = fmt.Sscanln(string(line), &c.next.began, &c.next.ended)
	}
	if c.more = err == nil; err != nil {
		c.err = fmt.Errorf("line %d: want two times: %w", c.line, err)
	}
}
