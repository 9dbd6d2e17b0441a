package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Reason returns the line with the reason of an exit among the last lines of a process, or "" if it printed nothing.
// isCrash reports whether the reason is a crash or an uncaught exception.
func Reason(lines []string) (reason string, isCrash bool) {
	lines = lists.Map(lines, Plain)
	at, isCrash := reasonIndex(lines)
	if at < 0 {
		return "", false
	}
	if !isCrash {
		at = max(at, lastIndex(lines, isSystemError))
	}
	return Headline(lines[firstError(lines, at, isCrash):]), isCrash
}

// isSystemError reports whether a line names an error of the operating system that the program has not survived. Such
// an error, like "too many open files", may have none of the words that [isTrouble] knows. It only selects the line to
// quote, because in [isTrouble] it would also change which exits a fault excuses.
func isSystemError(line string) bool {
	return faultspec.NamesInjectedError(line) && !survived.MatchString(line)
}

// consequence matches an error that a part of a program reports because another part has begun to shut it down.
var consequence = lazy.Compile(`(?i)context cancell?ed|operation was cancell?ed|use of closed|closed pipe` +
	`|shutting down|(already|is|was|server|channel) (closed|shut ?down|stopped)`)

// firstError returns the index of the error that has led to the one at an index, which is usually that one itself.
// It goes back only a few lines, because a program has survived its earlier errors.
func firstError(lines []string, at int, isCrash bool) int {
	const maxDistance = 10
	if isCrash || !consequence.MatchString(lines[at]) {
		return at
	}
	from := max(0, at-maxDistance)
	isCause := func(line string) bool { return IsError(line) && !consequence.MatchString(line) }
	if i := lastIndex(lines[from:at], isCause); i >= 0 {
		return from + i
	}
	return at
}

// FromReason returns the last lines of a process from the one that gives the reason of its exit. Earlier lines may be
// about something that the process has survived. If no line reads like a reason, it returns all of them.
func FromReason(lines []string) []string {
	lines = lists.Map(lines, Plain)
	at, isCrash := reasonIndex(lines)
	if isCrash || at >= 0 && isTrouble(lines[at]) {
		return lines[firstError(lines, at, isCrash):]
	}
	return lines
}

// reasonIndex is [Reason] for plain lines. It returns the index of the line, or -1.
func reasonIndex(lines []string) (at int, isCrash bool) {
	if i := slices.IndexFunc(lines, func(line string) bool { return Match(line) != "" }); i >= 0 {
		return i, true
	}
	thrown := lastIndex(lines, exception.MatchString)
	if thrown >= 0 && !endedOneConnection(lines[thrown:]) {
		return thrown, true
	}
	isUsage := func(line string) bool { return strings.HasPrefix(strings.ToLower(line), "usage") }
	if usage := slices.IndexFunc(lines, isUsage); usage > 0 { // The lines after it explain the flags.
		lines = lines[:usage]
	}
	if i := lastIndex(lines, isTrouble); i > thrown {
		return i, false
	}
	return lastIndex(lines, func(line string) bool { return strings.TrimSpace(line) != "" }), false
}

func lastIndex(lines []string, matches func(string) bool) int {
	for i, line := range slices.Backward(lines) {
		if matches(line) {
			return i
		}
	}
	return -1
}

// stackField matches the stack in a log line of JSON, which may be cut off. The traceback of the crash repeats it.
var stackField = lazy.Compile(`,"stack(trace)?":"([^"\\]|\\.)*"?`)

// Headline returns the first of some lines, together with the next one if the first is only a heading.
func Headline(lines []string) string {
	line := strings.TrimSpace(lines[0])
	isHeading := strings.HasSuffix(line, ":") || strings.HasSuffix(line, "==") || strings.HasSuffix(line, "**")
	if isHeading && len(lines) > 1 {
		line += " " + strings.TrimSpace(lines[1])
	}
	return stackField.ReplaceAllString(line, "")
}

var colourCode = lazy.Compile(`\x1b\[[0-9;:]*[mK]`)

// Plain returns a line without colour codes and without a carriage return at its end.
func Plain(line string) string {
	if strings.Contains(line, "\x1b") {
		line = colourCode.ReplaceAllString(line, "")
	}
	return strings.TrimSuffix(line, "\r")
}

var (
	// stackLine matches a line of a stack trace, and sourceFile a place in the source. Their names are no message.
	stackLine = lazy.Compile(`^\s+(at |\d+: |#\d|@ |/|File "|\.\.\. |[~^]+$)` +
		`|^(goroutine \d|stack backtrace|note: |created by )|^\S+\(.*\)$`)
	sourceFile = lazy.Compile(`\S+\.(c|cc|cpp|h|rs|go|zig):\d+`)
	// aborted matches what a shell says of a program that has called abort.
	aborted = lazy.Compile(`^Aborted\b|: line \d+: +\d+ Aborted\b`)
	// assertMacro matches an assertion that looks like the call of a function in a stack trace of Go.
	assertMacro = lazy.Compile(`^(?i:assert)\w*\(`)
)

// isMessage reports whether a line has words of the program.
func isMessage(line string) bool {
	isFrame := stackLine.MatchString(line) && !exception.MatchString(line) && !assertMacro.MatchString(line)
	return line != "" && !isFrame && !aborted.MatchString(line)
}

// GoCrashStart returns the index of the line with which the crash of a Go program begins, or -1. That is the line
// before the panic if it names an injected error, because a logger prints the error and then panics without it.
func GoCrashStart(lines []string) int {
	at := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "fatal error: ") || strings.HasPrefix(line, "panic: ")
	})
	if at > 0 && faultspec.NamesInjectedError(lines[at-1]) {
		return at - 1
	}
	return at
}

// pythonCleanup matches what Python prints while it destroys its objects, up to the end of the output.
var pythonCleanup = lazy.Compile(`(\n(Exception ignored .*(\nTraceback .*)?(\n .*)*\n\S.*` +
	`|Task was destroyed but it is pending!\ntask: .*))+\z`)

// WithoutCleanup removes the errors that Python prints after an uncaught exception has ended a program. They are its
// consequences, and often so many that they would displace it from the last lines.
func WithoutCleanup(lines []string) []string {
	text := strings.Join(lines, "\n")
	cleanup := pythonCleanup.FindString(text)
	rest := lines[:len(lines)-strings.Count(cleanup, "\n")]
	if cleanup == "" || !exception.MatchString(Plain(rest[len(rest)-1])) {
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

// EndsDump reports whether a line is one of the last in the dump of a signal handler.
func EndsDump(line string) bool { return dumpEnds.MatchString(line) }
