package traceback

import (
	"bufio"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

const (
	maxLineBytes = 2 << 10
	linesBefore  = 3000 // a traceback of Java has up to 1024 frames for each cause
	linesAfter   = 400
	// matchedLines is how many lines of an exit are looked for in the log. Later ones may not follow them directly,
	// because an exit omits the middle of a long crash.
	matchedLines = 10
	matchedBytes = 200 // of each, because an exit truncates long lines
)

// Log is the log of a node.
type Log struct {
	Path string
	Hide func(line string) string // masks the secrets, as was done for the lines of an exit
}

// OfExit returns the crash with which a process has exited. The last lines of the exit are often only its end, so they
// are looked for in the log. earlier has those of the node's earlier exits, which may end alike. If the log does not
// have the lines, they are all that is known.
func (l Log) OfExit(tail []string, earlier [][]string) Traceback {
	tail = lists.Map(tail, logfile.Plain)
	wanted := keyOf(tail)
	skip := len(lists.Filter(earlier, func(other []string) bool { return slices.Equal(keyOf(other), wanted) }))
	lines, end := l.around(func(_ int, read []string) bool {
		if len(wanted) == 0 || len(read) < len(wanted) || !l.endsWith(read, wanted) {
			return false
		}
		skip--
		return skip < 0
	})
	if lines == nil {
		return find(tail, 0, len(tail))
	}
	from := end - len(wanted)
	if found := find(lines, from, min(len(lines), from+len(tail))); found.Message != "" {
		return found
	}
	return find(tail, 0, len(tail))
}

// OfLine returns the crash that has the line with a number, from 1. known has that line and some after it.
func (l Log) OfLine(number int, known []string) Traceback {
	lines, end := l.around(func(n int, _ []string) bool { return n == number })
	if lines != nil {
		if found := find(lines, end-1, end); found.Message != "" {
			return found
		}
	}
	return find(lists.Map(known, logfile.Plain), 0, len(known))
}

var (
	// ofConnection matches the exceptions that only follow from a peer that is down, or from the end of the run.
	ofConnection = lazy.Compile(`(?i)connection|brokenpipe|timeout|timed out|socket|EOF|KeyboardInterrupt`)
)

// FirstException returns the first exception that has ended a thread or a task, with the number of its first line.
// Without one it returns the first traceback of Python that is not about a connection, because a program may catch
// everything at the top of a thread, and only log it. The message is empty if the log has neither.
func (l Log) FirstException() (found Traceback, number int) {
	const maxLines, maxTracebacks = 1 << 20, 20
	after := 0
	for range maxTracebacks {
		var at int
		var isHeader bool
		lines, end := l.around(func(n int, read []string) bool {
			if at = n; n <= after {
				return false
			}
			line := read[len(read)-1]
			isHeader = crashes.EndsThread(line)
			return isHeader || strings.HasPrefix(line, "Traceback (most") || n > maxLines
		})
		if lines == nil || at > maxLines {
			break
		}
		start := end - 1
		// Python writes the traceback a few lines below its header.
		below := lines[start:min(len(lines), start+4)]
		start += max(0, slices.IndexFunc(below, func(line string) bool { return blockAt([]string{line}, 0).format != nil }))
		next := find(lines[start:], 0, 1)
		if isHeader && next.Message != "" {
			return next, at
		}
		if found.Message == "" && !ofConnection.MatchString(next.Message) {
			found, number = next, at
		}
		after = at
	}
	return found, number
}

func keyOf(tail []string) []string {
	first := tail[:min(len(tail), matchedLines)]
	return lists.Map(first, func(line string) string { return prefixOf(logfile.Plain(line)) })
}

func prefixOf(line string) string { return line[:min(len(line), matchedBytes)] }

func (l Log) endsWith(read, wanted []string) bool {
	for i, line := range read[len(read)-len(wanted):] {
		if prefixOf(line) != wanted[i] && (!sameStart(line, wanted[i]) || prefixOf(l.Hide(line)) != wanted[i]) {
			return false
		}
	}
	return true
}

// sameStart reports whether two lines may be equal but for a secret. Masking every line of a log would be slow.
func sameStart(line, masked string) bool {
	before, _, hasSecret := strings.Cut(masked, secrets.Redacted)
	return hasSecret && strings.HasPrefix(line, before)
}

// around returns the lines around the first one for which isFound is true, and the index after that line. It returns
// nil if there is none, or if the log cannot be read.
func (l Log) around(isFound func(number int, read []string) bool) (lines []string, end int) {
	file, err := os.Open(l.Path)
	if err != nil {
		return nil, 0
	}
	defer func() { _ = file.Close() }() // only read
	reader := bufio.NewReaderSize(file, maxLineBytes)
	for number := 1; end == 0 || len(lines) < end+linesAfter; number++ {
		line, err := readLine(reader)
		if err != nil {
			break
		}
		if end == 0 && len(lines) == 2*linesBefore {
			lines = slices.Delete(lines, 0, linesBefore)
		}
		lines = append(lines, logfile.Plain(line))
		if end == 0 && isFound(number, lines) {
			end = len(lines)
		}
	}
	if end == 0 {
		return nil, 0
	}
	return lists.Map(lines, l.Hide), end
}

// readLine returns the next line, truncated to the size of the buffer.
func readLine(reader *bufio.Reader) (string, error) {
	start, isCut, err := reader.ReadLine()
	line := string(start)
	for isCut && err == nil {
		_, isCut, err = reader.ReadLine()
	}
	if line != "" && errors.Is(err, io.EOF) {
		err = nil
	}
	return line, err
}
