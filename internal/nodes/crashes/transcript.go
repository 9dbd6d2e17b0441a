package crashes

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// This file separates the messages in the output of a process from its stack traces, and groups them into reports. All
// other code counts reports instead of lines, so the length of a stack decides nothing.

// role says what a message is to its report.
type role int

const (
	statement role = iota // a line that the program has printed or logged
	detail                // a further line of the message before it
	heading               // a line of the runtime that says nothing itself, such as "Traceback (most recent call last):"
	crash                 // a line that match knows
	thrown                // an exception, which the program may also have handled and logged
	causing               // an exception that has caused the thrown one
	handled               // an exception that was being handled when another was thrown, or that was suppressed
	harmless              // a crash or an exception that has only ended a connection, or that only follows from another
)

// message is a part of the output that is no stack frame.
type message struct {
	text string
	role role
	// The message was made of the lines from at up to end.
	at, end int
	// report numbers the groups of messages that belong together, such as an exception and its causes.
	report int
	// followsStack is true if a frame lies between this message and the one before.
	followsStack bool
	// isUncaught is true if the runtime says that the exception or the panic has ended a thread.
	isUncaught bool
	// isRaised is true if the program's own Python code has raised the exception with a raise statement.
	isRaised bool
	// mayBeOfError is true if the arguments of a failed Erlang call have an injected error, perhaps only within a state.
	mayBeOfError bool
}

func (m message) isException() bool {
	return m.role == thrown || m.role == causing || m.role == handled
}

// transcript is the output of a process without its stack traces.
type transcript struct {
	lines    []string // lines has no colours.
	messages []message
	// cutAt is the index of a line which shows that earlier output is missing, or -1.
	cutAt int
	// isIncomplete is true if a part of the last messages is missing.
	isIncomplete bool
}

const (
	indentedFrame = `^\s+(at |\d+: |@ |/|File "|\.\.\. |[~^]+$|\S+:\d+( \+0x\w+.*)?$)`
	numberedFrame = `^\s+#\d|^#\d+ +0x|^\s*\d+# |^#\s*$`
	// unindentedFrame matches the frames of Go and glibc, and what Go and Rust print around their frames.
	unindentedFrame = `^(goroutine \d|[Ss]tack backtrace|note: |created by )|^\S+\(.*\)( ?\[0x\w+\])?$`
)

var (
	// stackLine matches a line of a stack trace. The names in it are no message.
	stackLine = lazy.Compile(indentedFrame + `|` + numberedFrame + `|` + unindentedFrame)
	// aborted matches what a shell or Python says of a program that has called abort.
	aborted = lazy.Compile(`^(Fatal Python error: )?Aborted\b|: line \d+: +\d+ Aborted\b`)
	// assertMacro matches an assertion that looks like the call of a function in a stack trace of Go.
	assertMacro = lazy.Compile(`^(?i:assert)\w*\(`)
	// groupMargin matches what Python prints to the left of the exceptions in a group.
	groupMargin = lazy.Compile(`^ {2,}([|+] |\|$|\+-[-+ \d.]*$)`)
	// unescape turns a stack trace that a logger has put into a string of JSON back into lines.
	unescape = strings.NewReplacer(`\n`, "\n", `\r`, "", `\t`, "\t", `\"`, `"`, `\\`, `\`)
)

const (
	tracebackHeading = "Traceback (most recent call last):"
	causeHeading     = "The above exception was the direct cause of the following exception:"
	handlerHeading   = "During handling of the above exception, another exception occurred:"
	causePrefix      = "Caused by:"
	suppressedPrefix = "Suppressed: "
	uncaughtPrefix   = "Exception in thread "
)

func isFrame(line string) bool {
	if strings.Contains(line, "Aborted") && aborted.MatchString(line) {
		return true
	}
	// Most lines of a log fail this quick test.
	mayBe := isIndented(line) || strings.ContainsAny(line[:min(len(line), 4)], "#gsSnc") || strings.HasSuffix(line, ")") ||
		strings.HasSuffix(line, "]")
	return mayBe && stackLine.MatchString(line) && !assertMacro.MatchString(line)
}

func isIndented(line string) bool {
	return strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t")
}

// ContinuesReport reports whether a line can belong to the stack or to the causes of a crash before it.
func ContinuesReport(line string) bool {
	return line == "" || isIndented(line) || strings.HasPrefix(line, causePrefix) || line[0] == '#' || isFrame(line)
}

// parser builds a transcript line by line.
type parser struct {
	transcript
	at     int // at is the index of the present line.
	report int
	// joinsNext is true if the next message belongs to the present report, although it would begin one otherwise.
	joinsNext bool
	// hasStack is true if there was a frame since the last message.
	hasStack bool
	// These fields say within which form of report the present line lies.
	inTraceback, inErlangReport, inCauses bool
	// file and source are the last frame of a Python traceback.
	file, source string
}

func parse(lines []string) transcript {
	p := parser{lines: make([]string, len(lines)), cutAt: -1}
	for i, line := range lines {
		p.lines[i] = logfile.Plain(line)
	}
	if len(lines) == lastLines && isFrame(p.lines[0]) { // Earlier releases have recorded only so many lines.
		p.cutAt = 0
	}
	for ; p.at < len(lines); p.at++ {
		line := p.lines[p.at]
		if !strings.Contains(line, `\n\tat `) && !strings.Contains(line, tracebackHeading+`\n`) {
			p.read(line)
			continue
		}
		for i, part := range strings.Split(unescape.Replace(line), "\n") {
			p.joinsNext = p.joinsNext || i > 0
			p.read(part)
		}
		p.joinsNext = false
	}
	markHarmless(p.messages)
	return p.transcript
}

func (p *parser) read(line string) {
	if strings.HasPrefix(line, "  ") {
		line = groupMargin.ReplaceAllString(line, "")
	}
	switch {
	case strings.TrimSpace(line) == "":
		p.inCauses = false
	case p.readMark(line), p.readErlang(line), p.readPython(line):
	case p.inCauses && isIndented(line): // Rust numbers the causes of an error like frames.
		p.add(line, detail)
	case isFrame(line):
		p.readFrame(line)
	default:
		p.readMessage(line)
	}
}

// readMark reads a line with which Capsize has replaced a part of the output, and reports whether the line is one.
func (p *parser) readMark(line string) bool {
	switch {
	case line[0] != '[':
		return false
	case line == incompleteMark:
		p.isIncomplete = true
	case line == CutMark, strings.HasPrefix(line, "[capsize cut "):
		p.cutAt = p.at
	default:
		return omission.MatchString(line)
	}
	return true
}

// readFrame notes a frame. The line before the first frame of Java or JavaScript is an exception, whatever its name is.
func (p *parser) readFrame(line string) {
	last := p.last()
	isFirstFrame := !p.hasStack && (strings.HasPrefix(line, "\tat ") || strings.HasPrefix(line, "    at "))
	if isFirstFrame && last.role == statement && namesException.MatchString(last.text) {
		last.role = thrown
	}
	p.hasStack = true
}

// readPython reads a line of a traceback or of a chain of them, and reports whether the line is one.
func (p *parser) readPython(line string) bool {
	switch {
	case strings.HasSuffix(line, tracebackHeading):
		p.joinsNext = p.joinsNext || strings.HasPrefix(p.last().text, uncaughtPrefix) && p.last().role == statement
		if strings.HasPrefix(line, "{") {
			p.add(line, statement)
		} else {
			p.add(line, heading)
		}
		p.inTraceback = true
	case line == causeHeading:
		p.chain(line, causing)
	case line == handlerHeading:
		p.chain(line, handled)
	case strings.HasPrefix(line, `  File "`):
		p.inTraceback = true
		p.hasStack = true
		p.file = line
		p.source = ""
	case !p.inTraceback:
		return false
	case isIndented(line):
		if p.source == "" {
			p.source = strings.TrimSpace(line)
		}
	case pythonException.MatchString(line) && (isThrown(line) || strings.HasSuffix(p.last().text, tracebackHeading)):
		p.endTraceback(line)
	default: // Another thread has printed a line, or the stack is not that of an exception.
		p.inTraceback = false
		return false
	}
	return true
}

// chain gives a role to the last exception, because another one follows in the same report.
func (p *parser) chain(line string, r role) {
	for i := len(p.messages) - 1; i >= 0 && i >= len(p.messages)-recentReports; i-- {
		if m := &p.messages[i]; m.role == thrown {
			m.role = r
			p.joinReport(i)
			break
		}
	}
	p.joinsNext = true
	p.add(line, heading)
	p.joinsNext = true
}

// joinReport adds all later messages to the report of the one at an index.
func (p *parser) joinReport(at int) {
	p.report = p.messages[at].report
	for i := at; i < len(p.messages); i++ {
		p.messages[i].report = p.report
	}
}

func (p *parser) endTraceback(line string) {
	if condition, isAssertion := strings.CutPrefix(p.source, "assert "); isAssertion && line == "AssertionError" {
		line += ": " + condition
	}
	p.joinsNext = true
	m := p.add(line, thrown)
	m.isRaised = strings.HasPrefix(p.source, "raise") && !strings.Contains(p.file, "/lib/python")
	for i := len(p.messages) - 1; i >= 0 && p.messages[i].report == p.report; i-- {
		m.isUncaught = m.isUncaught || strings.HasPrefix(p.messages[i].text, uncaughtPrefix)
	}
	p.inTraceback = false
	p.source = ""
}

func (p *parser) readMessage(line string) {
	trimmed := strings.TrimSpace(line)
	last := p.last()
	switch {
	case trimmed == causePrefix:
		p.add(line, detail)
		p.inCauses = true
	case strings.HasPrefix(trimmed, suppressedPrefix), isIndented(line) && strings.HasPrefix(trimmed, causePrefix):
		p.add(trimmed, handled)
	case strings.HasPrefix(line, causePrefix):
		p.add(line, causing)
	case (last.role == crash || last.role == thrown) && isHeading(last.text) && !p.hasStack:
		// The message continues on the next line, as it always does in Rust.
		p.add(line, detail)
	case match(line) != "":
		m := p.add(withoutErlangStack(line), crash)
		m.isUncaught = strings.HasPrefix(line, uncaughtPrefix) || strings.HasPrefix(line, "thread '")
	case isThrown(line):
		p.add(line, thrown).isUncaught = strings.HasPrefix(line, uncaughtPrefix)
	case isIndented(line), line[0] == '#' && strings.HasPrefix(last.text, "#"):
		p.add(line, detail)
	default:
		p.add(line, statement)
	}
}

func isThrown(line string) bool {
	return containsAny(line, "Error", "Exception") && exception.MatchString(line)
}

func (p *parser) add(text string, r role) *message {
	if !p.joinsNext && r != detail && r != causing && r != handled {
		p.report++
	}
	p.messages = append(p.messages, message{
		text: text, role: r, at: p.at, end: p.at + 1, report: p.report, followsStack: p.hasStack,
	})
	p.joinsNext = false
	p.hasStack = false
	return p.last()
}

// last returns the latest message, or an unused one if there is none.
func (p *parser) last() *message {
	if len(p.messages) == 0 {
		return &message{role: heading}
	}
	return &p.messages[len(p.messages)-1]
}
