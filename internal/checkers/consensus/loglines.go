package consensus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Votes checks in the nodes' logs that a node votes for at most one candidate in a term (Raft paper, section 5.2).
type Votes struct {
	// Line has the groups "term" and "candidate", and optionally "group".
	Line *regexp.Regexp
	// AfterSync is true if a vote is durable when it is logged. Otherwise a correct node may log a vote, crash before it
	// has sent it, and vote again.
	AfterSync bool
	// Groups has the same meaning as in [Leaders].
	Groups int
}

// Name is "one-vote-a-term".
func (*Votes) Name() string { return checkers.VotesName }

// Check compares the votes of each node.
func (v *Votes) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	all, unread := readRecords(ctx, run, v.Line, "term", "candidate")
	allowed := judging.AllowedValues(run, v.Groups)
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
		if c := findConflict(own, allowed, ofProcess); c != nil { // A node loses data only at a restart.
			found.add(run, c, checkers.OwnCorruption, checkers.Finding{Title: title, Text: describe(c)})
		} else if c := findConflict(own, allowed, ofNode); c != nil && v.AfterSync {
			found.add(run, c, checkers.OwnDamage, checkers.Finding{Title: title, Text: describe(c)})
		}
	}
	if len(found.findings) > 0 {
		return found.result()
	}
	conflict := findConflict(all, allowed, ofNode)
	switch {
	case conflict != nil:
		return checkers.Result{Verdict: checkers.Unknown, Summary: describe(conflict) +
			", with a restart in between. That is " +
			"a violation if a vote is durable when it is logged: say so with vote-line-after-sync"}
	case len(all) == 0 && len(run.Nodes) == 1:
		return checkers.Skipped("", "a single node needs no votes", nil)
	}
	return unrefuted(all, unread, "vote-line",
		words.Plural(len(all), "logged vote")+", none for a second candidate of a term")
}

// AppliedEntries checks state machine safety in the nodes' logs: all nodes apply the same entry at an index, also after
// a restart (Raft paper, figure 3).
type AppliedEntries struct {
	// Line has the groups "index" and "digest", and optionally "group".
	Line *regexp.Regexp
	// Groups has the same meaning as in [Leaders].
	Groups int
}

// Name is "state-machine-safety".
func (*AppliedEntries) Name() string { return checkers.AppliedEntriesName }

// Check compares the digests at each index.
func (a *AppliedEntries) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	all, unread := readRecords(ctx, run, a.Line, "index", "digest")
	c := findConflict(all, judging.AllowedValues(run, a.Groups), func(r logRecord) slot {
		return slot{generation: r.generation, group: r.Group, number: r.Number}
	})
	if c == nil {
		return unrefuted(all, unread, "apply-line",
			words.Plural(len(all), "logged digest")+", no two different ones at an index")
	}
	var found logConflicts
	found.add(run, c, checkers.AnyDamage, checkers.Finding{
		Title: fmt.Sprintf("Different entries applied at index %d", c[0].Number),
		Text: fmt.Sprintf("different entries were applied at index %d%s: %s", c[0].Number, ofGroup(c[0].Group),
			lists.Join(c, " and ", logRecord.String)),
	})
	return found.result()
}

// logRecord is a line of a log that a pattern matches.
type logRecord struct {
	loglines.Record
	node, file string
	// line is the number of the line, and restarts counts the restarts before it.
	line, restarts int
	generation     uint64
}

func (r logRecord) String() string { return fmt.Sprintf("%.80s (%s)", r.Value, r.source()) }

func (r logRecord) source() string { return fmt.Sprintf("%s/%s:%d", r.node, r.file, r.line) }

// readRecords returns the matching lines of all logs, and why some logs could not be read.
func readRecords(
	ctx context.Context, run *checkers.Run, pattern *regexp.Regexp, number, value string,
) (all []logRecord, unread []string) {
	for _, node := range slices.Sorted(maps.Keys(run.Logs)) {
		restarts := 0
		var generation uint64
		file := filepath.Base(run.Logs[node])
		err := eachLine(ctx, run, run.Logs[node], []*regexp.Regexp{pattern}, func(line int, text string) {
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

const (
	// virtualLineSize is the length beyond which a simulated process may have its line divided.
	virtualLineSize = 64 << 10
	// releasedLineSize is the length at which earlier releases have cut the lines of a large log.
	releasedLineSize = 4096
)

// eachLine calls do with the lines of a log. It leaves out a line that may have been cut within a value of the
// patterns, and then returns an error, because that value can neither accuse a node nor clear it.
func eachLine(
	ctx context.Context, run *checkers.Run, path string, patterns []*regexp.Regexp, do func(int, string),
) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	isLarge := info.Size() > logfile.HeadSize
	var cut error
	err = checkers.EachWholeLine(run, ctx, path, func(number int, text string) {
		mayBeCut := run.Virtual && len(text) > virtualLineSize || isLarge && len(text) == releasedLineSize
		if why := logfile.Gap(text); why != "" {
			cut = fmt.Errorf("%s lacks lines at line %d, because %s", filepath.Base(path), number, why)
		} else if !mayBeCut || !loglines.EndsWithValue(text, patterns...) {
			do(number, text)
		} else if cut == nil {
			cut = fmt.Errorf("line %d of %s is so long that the value at its end may be incomplete; log a shorter value, "+
				"or let the pattern match some text after it", number, filepath.Base(path))
		}
	})
	return cmp.Or(err, cut)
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
	findings []checkers.Finding
	rows     [][]string
}

// add completes the finding of a conflict. The lines of a log have no reliable time.
func (l *logConflicts) add(run *checkers.Run, conflict []logRecord, damage checkers.DamageScope, f checkers.Finding) {
	f.Damage = damage
	f.Class = checkers.ClassSafety
	f.Group = conflict[0].Group
	f.To = run.End()
	f.MayHideOthers = true
	for _, r := range conflict {
		l.rows = append(l.rows, []string{r.source(), r.Value})
		if !f.IsOn(r.node) {
			f.Nodes = append(f.Nodes, r.node)
		}
	}
	l.findings = append(l.findings, f)
}

func (l *logConflicts) result() checkers.Result {
	first := l.findings[0]
	return checkers.Result{
		Verdict: checkers.Invalid, Title: first.Title, Group: first.Group,
		Summary:  first.Text + checkers.AndMore(len(l.findings)-1, "node"),
		Evidence: &checkers.Table{Title: first.Title, Columns: []string{"line of the log", "value"}, Rows: l.rows},
	}.WithFindings(l.findings...)
}

// unrefuted returns the result for records without a conflict. key names their pattern in a system file.
func unrefuted(all []logRecord, unread []string, key, summary string) checkers.Result {
	switch {
	case len(unread) > 0:
		return checkers.Result{Verdict: checkers.Unknown, Summary: "incomplete input: " + strings.Join(unread, "; ")}
	case len(all) == 0:
		return checkers.Result{
			Verdict: checkers.Unknown, Summary: "no line of the logs matches " + key + ": nothing to check",
		}
	}
	return checkers.Result{Verdict: checkers.Valid, Summary: summary}
}
