// Package traceback finds a crash in the log of a node, and in it the frame of the system's own code. The table of
// package crashes says where a crash begins, and this package knows how its stack continues. It decides no verdict.
package traceback

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// Traceback is the output of a process that has crashed.
type Traceback struct {
	Lines   []Line
	Message string // the line that gives the reason; empty: the lines have no known form
	Frame   Frame  // the innermost one of the system's own code, or else of a dependency; zero: none
}

// Line is a line as it was written, without colour codes and with spaces for tabs.
type Line struct {
	Text    string
	IsFrame bool // it belongs to [Traceback.Frame]
}

// format is how one runtime prints a crash.
type format struct {
	// continues matches the further lines, besides those that are indented or empty.
	continues *lazy.Regexp
	// lastShown matches the line after which nothing helps to find the bug; nil: all lines do.
	lastShown *lazy.Regexp
	// message has at most this many lines of any form after the first line.
	message int
	// mayBeHandled is true if programs also log this for errors that they survive, so that the last one is the crash.
	// Otherwise it is the first one, and the others are its consequences.
	mayBeHandled bool
}

var (
	golang = &format{
		continues: lazy.Compile(`^(goroutine \d+|created by |\[signal |runtime stack:|\.\.\.|fatal error: |\S+\(.*\)$)`),
		message:   8,
	}
	python = &format{
		continues: lazy.Compile(`^(Traceback \(most|During handling of the above|The above exception was|` +
			`([a-z_]\w*\.)*[A-Z]\w*(Error|Exception|Exit|Interrupt)\b)`),
		mayBeHandled: true,
	}
	java = &format{
		continues:    lazy.Compile(`^Caused by: `),
		message:      3,
		mayBeHandled: true,
	}
	rust = &format{
		continues: lazy.Compile(`^(stack backtrace:|note: |fatal runtime error: )`),
		message:   1,
	}
	sanitizer = &format{
		continues: lazy.Compile(`^(==|=>|0x|SUMMARY: |Shadow byte|HINT: |Address |Thread T|Goroutine \d|` +
			`(?i:(previous )?(atomic )?(read|write)) (of|at) |.* by thread .*:$|\w+Sanitizer)`),
		lastShown: lazy.Compile(`^(SUMMARY: |={10,}$)`),
	}
	pythonFault = &format{
		continues: lazy.Compile(`^(Python runtime state|Current thread |Thread 0x|Extension modules)`),
	}
	// native is a failed assertion of C, of glog or of GLib, an uncaught exception, or undefined behaviour.
	native = &format{
		continues: lazy.Compile(`^(\*\*\* |PC: |SUMMARY: |#\d+ |\S+:\d+:\d+: 0x)`),
	}
	formats = map[crashes.Stack]*format{
		crashes.GoStack: golang, crashes.PythonStack: python, crashes.JavaStack: java, crashes.RustStack: rust,
		crashes.SanitizerStack: sanitizer, crashes.InterpreterStack: pythonFault, crashes.NativeStack: native,
	}
)

// beginsAt reports whether a line begins a crash in this format.
func (f *format) beginsAt(line string) bool {
	stack, _ := crashes.StackAt(line)
	return formats[stack] == f
}

// block is the lines of one crash, from start to before end.
type block struct {
	*format
	start, end int
	// mayBeSurvived is true if the process may have continued, so that a later crash is the reason of its exit.
	mayBeSurvived bool
}

// find returns the crash that has some of the lines from one index to before another, such as the last lines of a
// process. Without one it returns these lines.
func find(lines []string, from, to int) Traceback {
	var found block
	for at := 0; at < to; {
		b := blockAt(lines, at)
		at = max(at+1, b.end)
		if b.format != nil && b.end > from && (found.format == nil || found.mayBeSurvived) {
			found = b
		}
	}
	if found.format == nil {
		return Traceback{Lines: shorten(plainLines(lines[from:to]))}
	}
	shown := found.shown(lines)
	t := Traceback{Lines: plainLines(shown)}
	frame := found.ownFrame(shown)
	t.Frame = frame.Frame
	for i := frame.first; i < frame.end; i++ {
		t.Lines[i].IsFrame = true
	}
	t.Message = strings.Trim(found.messageOf(shown, frame.first), " \t|")
	if found.mayBeSurvived && found.end < to { // the process went on, so what it wrote afterwards may be the reason
		t.Lines = append(t.Lines, plainLines(lines[found.end:to])...)
	}
	t.Lines = shorten(t.Lines)
	return t
}

// blockAt returns the crash that begins at a line; it has no format if none does.
func blockAt(lines []string, start int) block {
	stack, report := crashes.StackAt(lines[start])
	f := formats[stack]
	if f == nil {
		return block{}
	}
	b := block{f, start, start + 1, f.mayBeHandled || report.IsSurvivable()}
	for i := start + 1; i < len(lines); i++ {
		line := lines[i]
		switch {
		case strings.TrimSpace(line) == "":
		case b.format == python && python.beginsAt(line) && !isChained(lines[start:i]):
			return b
		case isIndented(line) || b.continues.MatchString(line):
			b.end = i + 1
		case b.format == python && isIndented(lines[i-1]) && !strings.HasSuffix(lines[i-1], "---"): // the exception
			b.end = i + 1
		case i-start > b.message || b.beginsAt(line):
			return b
		case b.format == rust:
			b.end = i + 1
		}
	}
	return b
}

func isIndented(line string) bool {
	return strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t")
}

// isChained reports whether the lines of a Python traceback announce another one.
func isChained(lines []string) bool {
	return len(lines) > 1 && strings.HasSuffix(lines[len(lines)-2], ":") && !isIndented(lines[len(lines)-2])
}

// shown returns the lines of a crash without the other goroutines and without the dump of a sanitizer.
func (b block) shown(all []string) []string {
	lines := all[b.start:b.end]
	stacks := 0
	for i, line := range lines {
		if strings.HasPrefix(line, "goroutine ") {
			stacks++
		}
		switch {
		case b.format == golang && stacks == 2:
			return trimEnd(lines[:i])
		case b.lastShown != nil && b.lastShown.MatchString(line):
			return lines[:i+1]
		}
	}
	return lines
}

func trimEnd(lines []string) []string {
	for len(lines) > 0 && strings.TrimSpace(lines[len(lines)-1]) == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// messageOf returns the reason of a crash whose own frame begins at a line.
func (b block) messageOf(lines []string, frame int) string {
	switch b.format {
	case python:
		for _, line := range lines[frame:] {
			if line = groupMargin.ReplaceAllString(line, ""); !isIndented(line) && !python.beginsAt(line) {
				return line
			}
		}
	case java:
		for _, line := range slices.Backward(lines[:frame]) {
			if cause, is := strings.CutPrefix(line, "Caused by: "); is {
				return cause
			}
		}
	case rust:
		if len(lines) > 1 && strings.HasSuffix(lines[0], ":") {
			return lines[1]
		}
	case native:
		if len(lines) > 1 && strings.Contains(lines[1], "what():") {
			return lines[0] + " " + strings.Join(strings.Fields(lines[1]), " ")
		}
	}
	return lines[0]
}

// groupMargin matches the margin of a line in a Python exception group.
var groupMargin = lazy.Compile(`^ +\| `)

func plainLines(texts []string) []Line {
	lines := make([]Line, len(texts))
	for i, text := range texts {
		lines[i].Text = strings.ReplaceAll(text, "\t", "    ")
	}
	return lines
}

// shorten keeps the beginning and the end of a long traceback, and the lines around its own frame.
func shorten(lines []Line) []Line {
	const most, head, around, tail = 50, 14, 8, 10
	if len(lines) <= most {
		return lines
	}
	own := slices.IndexFunc(lines, func(line Line) bool { return line.IsFrame })
	var kept []Line
	omitted := 0
	for i, line := range lines {
		if i >= head && i < len(lines)-tail && (i < own-around || i > own+around) {
			omitted++
			continue
		}
		if omitted > 0 {
			kept = append(kept, Line{Text: fmt.Sprintf("[%d of the lines omitted]", omitted)})
			omitted = 0
		}
		kept = append(kept, line)
	}
	return kept
}
