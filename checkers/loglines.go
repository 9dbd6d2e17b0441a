package checkers

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Votes checks in the nodes' logs that a node votes for at most one candidate in a term (Raft paper, section 5.2).
type Votes struct {
	Line *regexp.Regexp // with the groups "term" and "candidate", and optionally "group"
	// AfterSync: a vote is durable when it is logged. Otherwise a correct node may log a vote, crash before it has sent
	// it, and vote again.
	AfterSync bool
	Groups    int // see [Leaders]
}

// Name is "one-vote-a-term".
func (*Votes) Name() string { return "one-vote-a-term" }

// Check compares the votes of each node.
func (v *Votes) Check(ctx context.Context, run *Run) Result {
	all, unread := readRecords(ctx, run, v.Line, "term", "candidate")
	allowed := allowedValues(run, v.Groups)
	ofProcess := func(r logRecord) slot { return slot{r.node, r.restarts, r.generation, r.Group, r.Number} }
	ofNode := func(r logRecord) slot { return slot{r.node, 0, r.generation, r.Group, r.Number} }
	describe := func(c []logRecord) string {
		return fmt.Sprintf("%s voted in term %d%s for %s", c[0].node, c[0].Number, ofGroup(c[0].Group),
			lists.Join(c, " and for ", logRecord.String))
	}
	var found logConflicts
	for _, node := range slices.Sorted(maps.Keys(run.Logs)) {
		own := lists.Filter(all, func(r logRecord) bool { return r.node == node })
		title := node + " voted twice in a term"
		if c := findConflict(own, allowed, ofProcess); c != nil { // a node loses data only at a restart
			found.add(run, c, Finding{Title: title, Text: describe(c), damage: ownCorruption})
		} else if c := findConflict(own, allowed, ofNode); c != nil && v.AfterSync {
			found.add(run, c, Finding{Title: title, Text: describe(c), damage: ownDamage})
		}
	}
	if len(found.findings) > 0 {
		return found.result()
	}
	conflict := findConflict(all, allowed, ofNode)
	switch {
	case conflict != nil:
		return Result{Verdict: Unknown, Summary: describe(conflict) + ", with a restart in between. That is a violation " +
			"if a vote is durable when it is logged: say so with vote-line-after-sync"}
	case len(all) == 0 && len(run.Nodes) == 1:
		return skipped("", "a single node needs no votes", nil)
	}
	return unrefuted(all, unread, "vote-line", plural(len(all), "logged vote")+", none for a second candidate of a term")
}

// AppliedEntries checks state machine safety in the nodes' logs: all nodes apply the same entry at an index, also after
// a restart (Raft paper, figure 3).
type AppliedEntries struct {
	Line   *regexp.Regexp // with the groups "index" and "digest", and optionally "group"
	Groups int            // see [Leaders]
}

// Name is "state-machine-safety".
func (*AppliedEntries) Name() string { return "state-machine-safety" }

// Check compares the digests at each index.
func (a *AppliedEntries) Check(ctx context.Context, run *Run) Result {
	all, unread := readRecords(ctx, run, a.Line, "index", "digest")
	c := findConflict(all, allowedValues(run, a.Groups), func(r logRecord) slot {
		return slot{generation: r.generation, group: r.Group, number: r.Number}
	})
	if c == nil {
		return unrefuted(all, unread, "apply-line", plural(len(all), "logged digest")+", no two different ones at an index")
	}
	var found logConflicts
	found.add(run, c, Finding{
		Title: fmt.Sprintf("Different entries applied at index %d", c[0].Number),
		Text: fmt.Sprintf("different entries were applied at index %d%s: %s", c[0].Number, ofGroup(c[0].Group),
			lists.Join(c, " and ", logRecord.String)),
	})
	return found.result()
}

// logRecord is a line of a log that a pattern matches.
type logRecord struct {
	loglines.Record
	node, file     string
	line, restarts int // the number of the line, and of the restarts before it
	generation     uint64
}

func (r logRecord) String() string { return fmt.Sprintf("%.80s (%s)", r.Value, r.source()) }

func (r logRecord) source() string { return fmt.Sprintf("%s/%s:%d", r.node, r.file, r.line) }

// readRecords returns the matching lines of all logs, and why some logs could not be read.
func readRecords(
	ctx context.Context, run *Run, pattern *regexp.Regexp, number, value string,
) (all []logRecord, unread []string) {
	for _, node := range slices.Sorted(maps.Keys(run.Logs)) {
		restarts := 0
		var generation uint64
		file := filepath.Base(run.Logs[node])
		err := run.eachWholeLine(ctx, run.Logs[node], func(line int, text string) {
			if strings.HasSuffix(text, loglines.Restart) {
				restarts++
			} else if next, begins := loglines.ParseGeneration(text); begins {
				generation = next
			} else if record, ok := loglines.Parse(pattern, text, number, value); ok {
				all = append(all, logRecord{record, node, file, line, restarts, generation})
			}
		})
		if err != nil {
			unread = append(unread, err.Error())
		}
	}
	return all, unread
}

// eachWholeLine is eachLine without the lines that may be incomplete or changed, in which a number or a digest would
// be wrong.
func (r *Run) eachWholeLine(ctx context.Context, path string, do func(number int, text string)) error {
	end, err := files.Tail(path, 0, 1)
	if err != nil {
		return err
	}
	intact := r.intactLines(path)
	number, text := 0, ""
	flush := func() {
		if number > 0 && number <= intact {
			do(number, text)
		}
	}
	err = eachLine(ctx, path, func(nextNumber int, next string) {
		flush()
		number, text = nextNumber, next
	})
	if end == "\n" {
		flush()
	}
	return err
}

// slot is what must have only one value.
type slot struct {
	node       string
	restarts   int
	generation uint64
	group      string
	number     uint64
}

// findConflict returns the first record of each value in the lowest slot that has too many values, or nil.
func findConflict(all []logRecord, allowed func(group string) int, slotOf func(logRecord) slot) (conflict []logRecord) {
	values := make(map[slot][]logRecord)
	for _, r := range all {
		at := slotOf(r)
		if len(values[at]) > allowed(r.Group) ||
			slices.ContainsFunc(values[at], func(other logRecord) bool { return other.Value == r.Value }) {
			continue
		}
		values[at] = append(values[at], r)
		if len(values[at]) > allowed(r.Group) && (conflict == nil || r.Number < conflict[0].Number) {
			conflict = values[at]
		}
	}
	return conflict
}

func ofGroup(group string) string {
	if group == "" {
		return ""
	}
	return fmt.Sprintf(" of group %.80s", group)
}

// logConflicts are findings with the lines that contradict each other.
type logConflicts struct {
	findings []Finding
	rows     [][]string
}

// add completes the finding of a conflict. The lines of a log have no reliable time.
func (l *logConflicts) add(run *Run, conflict []logRecord, f Finding) {
	f.Class = ClassSafety
	f.Group = conflict[0].Group
	f.To = run.end()
	f.mayHideOthers = true
	for _, r := range conflict {
		l.rows = append(l.rows, []string{r.source(), r.Value})
		if !f.isOn(r.node) {
			f.Nodes = append(f.Nodes, r.node)
		}
	}
	l.findings = append(l.findings, f)
}

func (l *logConflicts) result() Result {
	first := l.findings[0]
	return Result{
		Verdict: Invalid, Title: first.Title, Summary: first.Text + andMore(len(l.findings)-1, "node"), Group: first.Group,
		Evidence: &Table{Title: first.Title, Columns: []string{"line of the log", "value"}, Rows: l.rows},
	}.WithFindings(l.findings...)
}

// unrefuted returns the result for records without a conflict. key is that of their pattern in a system file.
func unrefuted(all []logRecord, unread []string, key, summary string) Result {
	switch {
	case len(unread) > 0:
		return Result{Verdict: Unknown, Summary: "incomplete input: " + strings.Join(unread, "; ")}
	case len(all) == 0:
		return Result{Verdict: Unknown, Summary: "no line of the logs matches " + key + ": nothing to check"}
	}
	return Result{Verdict: Valid, Summary: summary}
}
