package jepsen

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// A console log may have several tests, and after each an analysis, which may print operations again. This file finds
// the lines that belong to the history of each test.

// endsOfHistory are parts of the lines with which Jepsen's releases follow a history. A failed assertion is none of
// them, because a client may print one while the test runs.
var endsOfHistory = []string{
	"Run complete, writing", "Test crashed!", "Linearizable prefix was", "Everything looks good!", "Analysis invalid!",
}

// startsOfHistory are parts of the lines that precede a history.
var startsOfHistory = []string{"Running test", "Relative time begins now", "Worker 0 starting", "Running worker 0"}

var colour = lazy.Compile("\x1b\\[[0-9;]*[mK]")

// eventAsMap matches a line with an invocation or a result in EDN or JSON, or with the type of one that has several
// lines.
var eventAsMap = lazy.Compile(`^[\s\[(]*((#[\w.]+\s*)?\{.*)?(:type\s+:|":?type"\s*:\s*":?)(invoke|ok)\b`)

var errMixed = errors.New("the file has events both as plain text and as maps in EDN or JSON, and the maps would be " +
	"ignored: convert all events to one format")

// eventWithoutProcess matches a line of history.txt whose first column is empty.
var eventWithoutProcess = lazy.Compile(`^\s*:(invoke|ok|fail)\s+:`)

var errNoProcess = errors.New("an event has no process, so it would be ignored: add the number of its client")

// scanLog reads the tests of a log one after the other.
func (h Reader) scanLog(r io.Reader, yield func(*histories.Event) error) (reading.Report, error) {
	text := &console{lines: bufio.NewScanner(r)}
	text.lines.Buffer(make([]byte, 1<<16), maxLine)
	for skipped := 0; ; skipped = text.number - 1 {
		c := newConverter(h, yield)
		c.skippedLines = skipped
		if err := c.scan(text); err != nil {
			return reading.Report{}, err
		}
		report := c.report()
		report.Line = text.first
		switch {
		case report.Cut.Likelihood == reading.CutProven:
		case skipped > 0 || text.announced || text.first > 0 && text.endedBefore:
			report.Cut = reading.Cut{}
		case text.ended:
			report.Cut = reading.Cut{Likelihood: reading.CutLikely, Evidence: "the log has the end of a test, but not its start"}
		}
		switch {
		case !text.hasNext:
			return report, nil
		case h.NextTest == nil:
			return reading.Report{}, fmt.Errorf("read a Jepsen history: line %d belongs to a second test, and the histories "+
				"of different tests must be checked separately", text.number)
		}
		if err := h.NextTest(report); err != nil {
			return reading.Report{}, err
		}
		text.hasNext = false
		text.first = text.number
	}
}

// console reads the lines of one test: an operation from its process on, and any other line as an empty one, so that
// lines keep their numbers.
type console struct {
	lines       *bufio.Scanner
	number      int // of the last line
	first       int // the line of the first operation of the test; 0: none so far
	section     section
	announced   bool // a line in front of the first operation shows the start of a test
	ended       bool // a line shows the end of a test
	endedBefore bool // it is in front of the first operation

	// ignored is the error of the first line that is neither an operation nor part of a message, but has an event.
	ignored error
	// unreadable is the error of [checkText], after which no line is read.
	unreadable error

	working bool   // the first worker of the test has started
	line    []byte // the last one, as it is read
	unread  []byte // the end of line
	hasNext bool   // line is the first operation of another test, so this one has ended
}

// section is a part of the output of a test.
type section uint8

const (
	setup         section = iota
	plainHistory          // its operations are not from Jepsen's logger, as in history.txt
	loggedHistory         // they are, so that any other line with an operation is part of a message
	analysis
)

// Read returns io.EOF at the end of the test.
func (c *console) Read(p []byte) (n int, err error) {
	for n < len(p) && !c.hasNext && c.unreadable == nil {
		if len(c.unread) == 0 {
			if c.ignored != nil && c.section == plainHistory {
				return n, c.ignored
			}
			if !c.lines.Scan() || c.lines.Err() != nil { // an error may have cut the line
				break
			}
			if err := checkText(c.number+1, c.lines.Bytes()); err != nil {
				c.unreadable = err
				break
			}
			c.add(c.lines.Bytes())
			continue
		}
		copied := copy(p[n:], c.unread)
		c.unread = c.unread[copied:]
		n += copied
	}
	if n == 0 {
		return 0, cmp.Or(c.unreadable, c.lines.Err(), io.EOF)
	}
	return n, nil
}

// eventType matches the column with the type of an event.
var eventType = lazy.Compile(`:(invoke|ok|fail|info)\s`)

// checkText refuses a line in which an operation could be misread or lost. The rest of a log may have any bytes,
// because it quotes the output of other programs, such as their progress bars.
func checkText(number int, line []byte) error {
	if usertext.Check(line) == nil { // This is much faster than the pattern.
		return nil
	}
	found := eventType.FindIndex(line)
	if found == nil {
		return nil
	}
	return usertext.CheckFrom(number, line[found[0]:])
}

// add takes the next line of the log.
func (c *console) add(line []byte) {
	c.number++
	if bytes.IndexByte(line, '\x1b') >= 0 {
		line = colour.ReplaceAll(line, nil)
	}
	c.line = append(append(c.line[:0], c.operationOf(line)...), '\n')
	c.unread = c.line
}

// operationOf returns the operation in a line if it belongs to a history.
func (c *console) operationOf(line []byte) []byte {
	operation := operationIn(line)
	if operation == nil {
		c.follow(line)
		return nil
	}
	prefix := line[:len(line)-len(operation)]
	history := plainHistory
	if contains(prefix, "jepsen.util", "jepsen.print") {
		history = loggedHistory
	}
	switch {
	case c.section == setup:
	case c.section == analysis && history == loggedHistory && isInvocation(operation): // old releases announce no test
	case c.section == analysis, c.section == loggedHistory && history == plainHistory:
		return nil
	default:
		return operation
	}
	c.section = history
	c.hasNext = c.first > 0
	c.first = cmp.Or(c.first, c.number)
	return operation
}

// follow notes where a line that is no operation begins a test or ends its history.
func (c *console) follow(line []byte) {
	c.announced = c.announced || c.first == 0 && contains(line, startsOfHistory...)
	// Jepsen's logger prints operations as maps in its messages, whereas history.txt has no messages.
	mayBeHistory := c.section == plainHistory || c.section == setup && c.first == 0 && !c.announced
	if mayBeHistory && c.ignored == nil {
		c.ignored = checkNoEvent(line)
	}
	switch {
	case contains(line, endsOfHistory...):
		c.ended = true
		c.endedBefore = c.endedBefore || c.first == 0
		c.section = analysis
		c.working = false
	case contains(line, "Running test:"):
		c.section = setup
		c.working = false
	case contains(line, "Worker 0 starting"): // once in a test of an old release, but perhaps after its first operations
		if c.working || c.section == analysis {
			c.section = setup
		}
		c.working = true
	}
}

// checkNoEvent returns an error if a line that is not read as an operation looks like one.
func checkNoEvent(line []byte) error {
	switch {
	case eventAsMap.Match(line):
		return errMixed
	case eventWithoutProcess.Match(line):
		return errNoProcess
	}
	return nil
}

func contains(line []byte, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return bytes.Contains(line, []byte(part)) })
}

func isInvocation(operation []byte) bool {
	_, rest := cutWord(operation)
	kind, _ := cutWord(rest)
	return string(kind) == ":invoke"
}
