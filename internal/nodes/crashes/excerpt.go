package crashes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// MaxOutputBytes is how much of the end of its output is searched for the reason why a process has stopped.
const MaxOutputBytes = 4 << 20

// CutMark must precede the output of a process if its beginning is missing. The absence of a message is then uncertain.
const CutMark = "[earlier output omitted]"

// incompleteMark precedes an excerpt whose messages did not fit. Only an error of the program is then certain.
const incompleteMark = "[the last messages are too long to be read completely]"

// omission matches a line that stands for others which do not change the cause.
var omission = lazy.Compile(`^\[\d+ lines omitted\]$`)

// IsOmission reports whether a line of an excerpt stands for lines that were left out.
func IsOmission(line string) bool { return omission.MatchString(line) }

func omitted(lines int) string { return fmt.Sprintf("[%d lines omitted]", lines) }

// These numbers of lines are kept for people to read, and for the entries of known findings, which may name a function.
const (
	lastLines   = 15
	reasonLines = 20
	// edgeFrames are kept before and after each message.
	edgeFrames = 4
)

// size bounds an excerpt. What exceeds it is removed from the middle of a line, and from the middle of all lines.
type size struct{ lines, bytes, lineBytes int }

var (
	usualSize   = size{lines: 100, bytes: 32 << 10, lineBytes: 600}
	largestSize = size{lines: 2000, bytes: 96 << 10, lineBytes: 32 << 10}
)

// Excerpt returns the lines of the output of a process that are recorded with its exit. [Read] finds the same cause in
// them as in the whole output. If the messages are too long for that, the cause of the excerpt is uncertain.
func Excerpt(output []string) []string {
	lines := withoutDump(withoutCleanup(output))
	if start := GoCrashStart(lines); start >= 0 && start < len(lines)-lastLines {
		lines = lines[start:]
	}
	kept := parse(lines).linesToKeep()
	usual, isWhole := render(lines, kept, usualSize)
	if isWhole {
		return usual
	}
	largest, isWhole := render(lines, kept, largestSize)
	if !isWhole {
		usual = slices.Insert(usual, 0, incompleteMark)
		largest = slices.Insert(largest, 0, incompleteMark)
	}
	if Read(usual, "") == Read(largest, "") {
		return usual
	}
	return largest
}

// linesToKeep returns the sorted indexes of the lines with the messages that [Read] uses, and of the frames near them.
func (t transcript) linesToKeep() (kept []int) {
	keep := func(from, to int) {
		for i := max(0, from); i < min(len(t.lines), to); i++ {
			kept = append(kept, i)
		}
	}
	recent := t.recent()
	groups := [][]message{recent, t.lastBug()}
	reason := slices.IndexFunc(recent, func(m message) bool { return m.role == crash || m.role == thrown })
	if reason >= 0 {
		keep(recent[reason].at, recent[reason].at+reasonLines)
	}
	if newOutput(recent).read("").Kind == NoMessage {
		groups = append(groups, t.earlierError())
		keep(t.cutAt, t.cutAt+1)
	}
	for _, group := range groups {
		for i, m := range group {
			keep(m.at, m.end)
			if i > 0 {
				keep(max(group[i-1].end, m.at-edgeFrames), m.at)
			}
			for next := m.end; next < min(len(t.lines), m.end+edgeFrames) && ContinuesReport(t.lines[next]); next++ {
				keep(next, next+1)
			}
		}
	}
	keep(len(t.lines)-lastLines, len(t.lines))
	slices.Sort(kept)
	return slices.Compact(kept)
}

// render returns the lines at some indexes, with a mark for each gap. It reports whether all messages have fitted.
func render(lines []string, indexes []int, limit size) (excerpt []string, isWhole bool) {
	isWhole = true
	texts := make([]string, len(indexes))
	for i, index := range indexes {
		texts[i] = lines[index]
		if len(texts[i]) > limit.lineBytes {
			texts[i] = escapedFrames.ReplaceAllString(texts[i], `$1…`)
		}
		if len(texts[i]) > limit.lineBytes {
			texts[i] = withoutMiddle(texts[i], limit.lineBytes)
			isWhole = isWhole && routineLevel.MatchString(texts[i][:usualSize.lineBytes/2])
		}
	}
	head, tail := limit.fit(texts)
	next := 0
	for i, index := range indexes {
		if i >= head && i < tail {
			isWhole = false
			continue
		}
		if index > next {
			excerpt = append(excerpt, omitted(index-next))
		}
		excerpt = append(excerpt, texts[i])
		next = index + 1
	}
	return excerpt, isWhole
}

// fit returns the range of lines in the middle that must be left out. It is empty if all of them fit.
func (s size) fit(lines []string) (head, tail int) {
	tail = len(lines)
	for bytes := 0; head < tail && head+len(lines)-tail < s.lines && bytes < s.bytes; {
		if head < len(lines)-tail {
			bytes += len(lines[head])
			head++
		} else {
			tail--
			bytes += len(lines[tail])
		}
	}
	return head, tail
}

// escapedFrames matches the frames of Java in a string of JSON. The group is the first one.
var escapedFrames = lazy.Compile(`(\\n(?:\\t)+at [^\\"]*)(?:\\n(?:\\t)+at [^\\"]*)+`)

// withoutMiddle shortens a line. It keeps some of the end, where a message usually has its error.
func withoutMiddle(line string, maxBytes int) string {
	end := maxBytes / 6
	return strings.ToValidUTF8(line[:maxBytes-end], "") + "…" + strings.ToValidUTF8(line[len(line)-end:], "")
}

// pythonCleanup matches what Python prints while it destroys its objects, up to the end of the output.
var pythonCleanup = lazy.Compile(`(\n(Exception ignored .*(\nTraceback .*)?(\n .*)*\n\S.*` +
	`|Task was destroyed but it is pending!\ntask: .*))+\z`)

// withoutCleanup removes the errors that Python prints after an uncaught exception has ended a program. They are its
// consequences, and would be taken for the reason.
func withoutCleanup(lines []string) []string {
	first := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "Exception ignored ") || strings.HasPrefix(line, "Task was destroyed ")
	})
	if first < 1 {
		return lines
	}
	cleanup := pythonCleanup.FindString(strings.Join(lines[first-1:], "\n"))
	rest := lines[:len(lines)-strings.Count(cleanup, "\n")]
	if cleanup == "" || !isThrown(logfile.Plain(rest[len(rest)-1])) {
		return lines
	}
	return rest
}

// A handler of fatal signals prints a long dump of stacks, registers and statistics. These patterns match its first
// line and one of its last, in Redis and its forks and in the logging libraries of Google.
var (
	dumpBegins = lazy.Compile(`^=== \w+ BUG REPORT START|^\*\*\* (Aborted at|Check failure stack trace|SIG\w+ received)`)
	dumpFrame  = lazy.Compile(`^\s+@\s+0x`)
	dumpEnds   = lazy.Compile(`^=== \w+ BUG REPORT END|` + dumpFrame.String())
)

// withoutDump shortens a long dump at the end of the output to its first lines, which name the signal or the assertion.
// The program has logged its reason before it aborted, and words such as "error" in the dump would hide it. A dump that
// is not at the end is that of a child, which the process has survived.
func withoutDump(lines []string) []string {
	const firstLines = 3
	last := max(0, len(lines)-lastLines)
	if !slices.ContainsFunc(lines[last:], dumpEnds.MatchString) {
		return lines
	}
	start := DumpStart(lines)
	if start < 0 || start > last {
		return lines
	}
	end := min(start+firstLines, len(lines))
	return append(slices.Clone(lines[:end]), omitted(len(lines)-end))
}

// DumpStart returns the index of the line with which the last dump of a signal handler begins, or -1.
func DumpStart(lines []string) int {
	start := -1
	for i, line := range slices.Backward(lines) {
		switch {
		case dumpBegins.MatchString(line):
			start = i
		case start >= 0 && !dumpFrame.MatchString(line): // The dump of a failed check may precede the dump of its signal.
			return start
		}
	}
	return start
}
