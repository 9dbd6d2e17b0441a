package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/reports/excerpt"
)

// logQuote is a line of a node's log that explains a failure, with the words that introduce it.
type logQuote struct{ Lead, Line string }

func (q logQuote) String() string { return q.Lead + ": " + q.Line }

const (
	maxQuotes      = 2
	maxQuoteLength = 300
	searchedBytes  = 2 << 20 // of each log
	// minRepeats is how often an error must occur during an outage to count as repeated.
	minRepeats = 10
)

// logQuotes returns what the logs say about the failure of a masked run: what a node that crashed at its start had
// restored, or the errors that nodes repeated during an outage.
func (r *Run) logQuotes() []logQuote {
	if r.Verdict != string(checkers.Invalid) {
		return nil
	}
	f := r.firstFinding(r.deciding())
	if f.Exit == nil && f.Class != checkers.ClassLiveness {
		return nil
	}
	files := newNodeFiles(r)
	defer files.close()
	if f.Exit != nil {
		return files.restoredBefore(*f.Exit)
	}
	return files.repeatedErrors(f.From, f.To)
}

// linesBetween returns the lines that a node has logged in a period, or the last of them if they are many.
func (f *nodeFiles) linesBetween(node string, from, to time.Duration) []excerpt.Line {
	if f.run.Logs[node] == "" {
		return nil
	}
	file, _ := f.file(f.run.Logs[node]) // The excerpt of the logs says why a file cannot be read.
	if file == nil {
		return nil
	}
	return lists.Filter(file.Until(to, searchedBytes), func(line excerpt.Line) bool { return line.At >= from })
}

func quoteOf(line excerpt.Line) string { return safeLine(excerpt.Untimed(line.Text), maxQuoteLength) }

// restores matches a line in which a node says what it reads back at its start.
var restores = lazy.Compile(`(?i)\b(restor|recover|load|replay)\w*\b.*\b(snapshot|entries|wal|index)` +
	`|\bsnapshot\b.*\b(restored|recovered|loaded)`)

// restoredBefore returns what a node has logged about its state between a restart and an exit, unless it had served.
func (f *nodeFiles) restoredBefore(end checkers.ProcessEnd) []logQuote {
	stop := f.run.stopBefore(end)
	if stop == nil {
		return nil
	}
	lines := lists.Filter(f.linesBetween(end.Node, stop.TookEffect, end.Time), func(line excerpt.Line) bool {
		return line.Timed && restores.MatchString(line.Text)
	})
	return lists.Map(lines[max(0, len(lines)-maxQuotes):], func(line excerpt.Line) logQuote {
		return logQuote{"At its start, " + end.Node + " logged", quoteOf(line)}
	})
}

// unreachable matches the errors that only follow from a peer that is down or cut off.
var unreachable = lazy.Compile(`(?i)connection (refused|reset)|i/o timeout|no route to|unreachable|\bdial\b`)

// repetition is a kind of line in the log of one node.
type repetition struct {
	node, kind  string
	first, last excerpt.Line
	count       int
}

// repeatedErrors returns the errors that nodes have logged most often in a period. Lines that differ only in their
// numbers count as one error.
func (f *nodeFiles) repeatedErrors(from, to time.Duration) (quotes []logQuote) {
	var all []*repetition
	for _, node := range f.run.Nodes {
		byKind := make(map[string]*repetition)
		for _, line := range f.linesBetween(node, from, to) {
			kind := strings.Join(loglines.Words(line.Text), " ")
			seen, isKnown := byKind[kind]
			if !isKnown && crashes.IsError(line.Text) && !unreachable.MatchString(line.Text) {
				seen = &repetition{node: node, kind: kind, first: line}
				all = append(all, seen)
			}
			byKind[kind] = seen
			if seen != nil {
				seen.last = line
				seen.count++
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *repetition) int { return b.count - a.count })
	isQuoted := make(map[string]bool)
	for _, seen := range all {
		if seen.count < minRepeats || isQuoted[seen.kind] || len(quotes) == maxQuotes {
			continue
		}
		isQuoted[seen.kind] = true
		lead := fmt.Sprintf("From %s to %s, %s logged %s like", clock(seen.first.At), clock(seen.last.At), seen.node,
			plural(seen.count, "line"))
		quotes = append(quotes, logQuote{lead, quoteOf(seen.last)})
	}
	return quotes
}

// QuotedLines returns the output of the nodes that the report of an invalid run shows as evidence: that of a crash,
// with its stack, and single lines of the logs.
func (r *Run) QuotedLines() (lines []string) {
	r = r.masked()
	if crash := r.decidingCrash(); crash != nil {
		lines = crash.texts()
	}
	for _, quote := range r.logQuotes() {
		lines = append(lines, quote.Line)
	}
	for _, event := range r.Shared {
		lines = append(lines, event.Line)
	}
	return lines
}
