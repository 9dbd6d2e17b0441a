package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// logQuote is a line of a node's log that explains a failure, with the words that introduce it. Line is empty if
// Lead counts messages instead.
type logQuote struct{ Lead, Line string }

func (q logQuote) String() string {
	if q.Line == "" {
		return q.Lead + "."
	}
	return q.Lead + ": " + q.Line
}

const (
	maxQuotes      = 2
	maxQuoteLength = 300
	searchedBytes  = 2 << 20 // of each log
	// minRepeats is how often a line must occur during an outage to count as repeated.
	minRepeats = 10
)

// logQuotes returns what the files of the nodes say about the failure of a masked run: the exceptions that nodes have
// survived, the last line of a node that hangs, and what the nodes repeated during a stall.
func (r *Run) logQuotes() []logQuote {
	if r.Verdict != string(checkers.Invalid) {
		return nil
	}
	quotes := r.survivedExceptions()
	stall, isStall := r.wholeStall(r.firstFinding(r.deciding()))
	if !isStall {
		return quotes
	}
	files := newNodeFiles(r)
	defer files.close()
	repeated := files.repeatedLines(stall)
	last := files.lastWords(stall)
	if last.Line != "" && !slices.ContainsFunc(repeated, func(q logQuote) bool { return q.Line == last.Line }) {
		quotes = append(quotes, last)
	}
	return slices.Concat(quotes, repeated, files.stallMessages(stall))
}

// lastWords quotes the last line that a node which hangs has logged by the end of a stall. Its Line is empty if no node
// hangs, or if that node has logged nothing.
func (f *nodeFiles) lastWords(s stall) logQuote {
	isAnswer := func(e histories.Event) bool { return e.Status != nil && e.Status.Up }
	if !slices.ContainsFunc(f.run.History, isAnswer) && len(s.nodes) > 1 { // Nothing shows whether any of them hangs.
		return logQuote{}
	}
	for _, node := range s.nodes {
		if f.run.timeline().StatusAt(node, s.to).Up {
			continue
		}
		for _, line := range slices.Backward(f.linesBetween(node, -time.Hour, s.to)) {
			if text := quoteOf(line); text != "" {
				return logQuote{fmt.Sprintf("The last line that %s had logged by %s was", node, clock(s.to)), text}
			}
		}
	}
	return logQuote{}
}

// LastWords returns the last line in the log of a node that hangs, if that is the failure of an invalid run. Otherwise
// it returns "".
func (r *Run) LastWords() string {
	r = r.masked()
	if r.Verdict != string(checkers.Invalid) {
		return ""
	}
	f := r.firstFinding(r.deciding())
	stall, isStall := r.wholeStall(f)
	if f.Exit != nil || !isStall {
		return ""
	}
	files := newNodeFiles(r)
	defer files.close()
	return files.lastWords(stall).Line
}

// survivedExceptions quotes the first exception in the log of each node, unless its process has exited with it. No
// verdict depends on such an exception, but it may have ended the thread that runs Raft.
func (r *Run) survivedExceptions() (quotes []logQuote) {
	for _, node := range r.Nodes {
		found, number := r.logOf(node).FirstException()
		endsProcess := func(e histories.Event) bool {
			hasMessage := func(line string) bool { return strings.Contains(line, found.Message) }
			return e.Node == node && e.Exit != nil && slices.ContainsFunc(e.Exit.Tail, hasMessage)
		}
		if found.Message == "" || slices.ContainsFunc(r.History, endsProcess) {
			continue
		}
		quote := logQuote{Line: safeLine(found.Message, maxQuoteLength)}
		if place := safeLine(found.Frame.String(), maxQuoteLength); place != "" {
			quote.Line += ", at " + place
		}
		quote.Lead = fmt.Sprintf("%s logged an exception in line %d of its log", node, number)
		if !slices.ContainsFunc(quotes, func(other logQuote) bool { return other.Line == quote.Line }) {
			quotes = append(quotes, quote)
		}
	}
	return quotes[:min(len(quotes), maxQuotes)]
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

// QuotedLines returns the output of the nodes that the report of an invalid run shows as evidence: that of a crash,
// with its stack, and single lines of the logs.
func (r *Run) QuotedLines() (lines []string) {
	r = r.masked()
	if crash := r.decidingCrash(); crash != nil {
		lines = crash.texts()
	}
	for _, quote := range r.logQuotes() {
		if quote.Line != "" {
			lines = append(lines, quote.Line)
		}
	}
	for _, event := range r.Shared {
		lines = append(lines, event.Line)
	}
	return lines
}
