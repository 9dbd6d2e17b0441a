// Package logfile writes the output of a program to a log of limited size, and reads the times of its lines.
//
// The first [HeadSize] bytes of a log are complete. After them a [Writer] keeps the lines that match a rule, with some
// lines around them, and the last lines before each exit. A line in the log marks each gap. The log is only appended
// to, so a reader can follow it, and it stays below [MaxSize] except for the last lines before further exits.
package logfile

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The limits of a log, in bytes. docs/system-file.md states the first one too.
const (
	HeadSize = 16 << 20
	MaxSize  = 32 << 20

	contextSize = 24 << 20 // a larger log gets no lines around a match, and only short tails
	longTail    = 1 << 20
	shortTail   = 8 << 10
	maxLine     = 256 << 10 // a rule may match the rest of a longer line, so cutting that sets [Cut.Matches]
	bytesBefore = 1 << 10   // a match
	linesAfter  = 100       // a match: enough for the stack of a panic

	// Each rule has its own budget in each run of the program, so that a flood of lines that match one rule does not
	// displace the lines of another. Beyond its budget a rule keeps one line in each period, so that triggers still fire.
	ruleBudget = 1 << 20
	rulePeriod = 100 * time.Millisecond
)

// Cut describes what a log lacks.
type Cut struct {
	Bytes int64 `json:"bytes"`
	// Matches is true if so many lines matched a rule that not all of them were kept.
	Matches bool `json:"matches,omitempty"`
	// Lost is true if a write to the file has failed, so that the log may lack any line.
	Lost bool `json:"lost,omitempty"`
}

// And returns what a log lacks that has both cuts.
func (c Cut) And(other Cut) Cut {
	return Cut{Bytes: c.Bytes + other.Bytes, Matches: c.Matches || other.Matches, Lost: c.Lost || other.Lost}
}

// Writer appends the output of one run of a program to a log. It is not safe for concurrent use.
type Writer struct {
	file    io.Writer
	size    int64
	midLine bool // the file ends without a line feed
	rules   []*rule

	line      []byte // the beginning of the present line, after the head
	tail      []byte // complete lines that are not written yet
	gap       int64  // bytes that were dropped since the last write
	following int    // lines that are still written after a match
	matched   *rule  // of that match
	cut       Cut

	hasMarkedMatches bool // hasMarkedMatches is true once the log has the line [matchesCut].
	hasUnmarkedLoss  bool // hasUnmarkedLoss is true from a failed write until the log has [linesLost].
}

type rule struct {
	words           []string
	pattern, except *regexp.Regexp
	used            int
	last            time.Time
}

// Rule selects lines of a log. It has the fields of clusters.LogRule, which describes them.
type Rule struct {
	Pattern string
	Except  string
	Words   []string
}

// New returns a writer that appends to a log which already has size bytes.
func New(file io.Writer, size int64, rules []Rule) (*Writer, error) {
	w := &Writer{file: file, size: size}
	var err error
	for _, given := range rules {
		r := &rule{words: given.Words}
		if r.pattern, err = regexp.Compile(given.Pattern); err == nil && given.Except != "" {
			r.except, err = regexp.Compile(given.Except)
		}
		if err != nil {
			return nil, fmt.Errorf("the lines to keep in the log: %w", err)
		}
		w.rules = append(w.rules, r)
	}
	return w, nil
}

func (r *rule) matches(line string) bool {
	has := func(word string) bool { return strings.Contains(line, word) }
	return (len(r.words) == 0 || slices.ContainsFunc(r.words, has)) && r.pattern.MatchString(line) &&
		(r.except == nil || !r.except.MatchString(line))
}

// Write never fails. What the file does not take counts as lost.
func (w *Writer) Write(p []byte) (int, error) {
	if w.size < HeadSize {
		w.write(p)
		return len(p), nil
	}
	for piece := range bytes.Lines(p) {
		if w.midLine && w.size < HeadSize+longTail { // the last line of the head
			w.write(piece)
			continue
		}
		text, complete := bytes.CutSuffix(piece, []byte("\n"))
		room := min(len(text), maxLine-len(w.line))
		w.line = append(w.line, text[:room]...)
		w.gap += int64(len(text) - room)
		w.cut.Matches = w.cut.Matches || room < len(text)
		if complete {
			w.endLine()
		}
	}
	return len(p), nil
}

// endLine writes the present line, or adds it to the tail.
func (w *Writer) endLine() {
	r := w.ruleFor(slices.Collect(Shown(string(w.line))))
	w.line = append(w.line, '\n')
	if r != nil && w.hasRoomForContext(r) {
		r.used += w.flush(bytesBefore)
		w.matched, w.following = r, linesAfter
	} else if r != nil {
		r.used += w.flush(0)
	} else if w.following > 0 && w.hasRoomForContext(w.matched) {
		w.following--
		r = w.matched
	}
	if r != nil {
		r.used += len(w.line)
		w.write(w.line)
	} else if w.tail = append(w.tail, w.line...); len(w.tail) > 2*longTail {
		w.shortenTail(longTail)
	}
	w.line = w.line[:0]
}

func (w *Writer) hasRoomForContext(r *rule) bool {
	return r.used < ruleBudget/4 && w.size < contextSize
}

// ruleFor returns a rule that keeps a line with these texts, or nil if there is none.
func (w *Writer) ruleFor(shown []string) *rule {
	refused := false
	for _, r := range w.rules {
		if !slices.ContainsFunc(shown, r.matches) {
			continue
		}
		if w.size < MaxSize && (r.used < ruleBudget || time.Since(r.last) > rulePeriod) {
			r.last = time.Now()
			return r
		}
		refused = true
	}
	w.cut.Matches = w.cut.Matches || refused
	return nil
}

// shortenTail drops the oldest lines of the tail, so that it has at most size bytes.
func (w *Writer) shortenTail(size int) {
	if from := len(w.tail) - size; from > 0 {
		from += bytes.IndexByte(w.tail[from-1:], '\n')
		w.gap += int64(from)
		w.tail = w.tail[:copy(w.tail, w.tail[from:])]
	}
}

// flush writes the mark of the gap and at most size bytes of the tail, and returns how much it wrote.
func (w *Writer) flush(size int) int {
	w.shortenTail(size)
	var text []byte
	if w.midLine {
		text = append(text, '\n')
	}
	if w.gap > 0 {
		text = fmt.Appendf(text, "[capsize cut %d bytes here, because this log is longer than %d MiB]\n", w.gap, HeadSize>>20)
	}
	if w.cut.Matches && !w.hasMarkedMatches {
		text = append(text, matchesCut+"\n"...)
		w.hasMarkedMatches = true
	}
	text = append(text, w.tail...)
	w.write(text)
	w.cut.Bytes += w.gap
	w.tail, w.gap = w.tail[:0], 0
	return len(text)
}

func (w *Writer) write(p []byte) {
	if len(p) == 0 {
		return
	}
	w.markLoss()
	n := 0
	if !w.hasUnmarkedLoss {
		n, _ = w.file.Write(p) // A short write is recorded below, whatever its reason is.
	}
	w.size += int64(n)
	w.cut.Bytes += int64(len(p) - n)
	w.midLine = p[len(p)-1] != '\n'
	if n < len(p) {
		w.cut.Lost = true
		w.hasUnmarkedLoss = true
	}
}

// markLoss tries to mark the place at which the file has failed to take some output.
func (w *Writer) markLoss() {
	if w.hasUnmarkedLoss {
		n, err := io.WriteString(w.file, linesLost+"\n")
		w.size += int64(n)
		w.hasUnmarkedLoss = err != nil
	}
}

// Finish writes the tail when the program has ended, and returns what was cut.
func (w *Writer) Finish() Cut {
	if len(w.line) > 0 {
		w.endLine()
	}
	switch {
	case len(w.tail) == 0 && w.gap == 0:
	case w.size < contextSize:
		w.flush(longTail)
	default:
		w.flush(shortTail)
	}
	w.markLoss()
	return w.cut
}
