package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Reason returns the line with the reason of an exit among the last lines of a process, or "" if it printed nothing.
// isCrash reports whether the reason is a crash or an uncaught exception.
func Reason(lines []string) (reason string, isCrash bool) {
	t := parse(lines)
	_, o := t.read("")
	if o.at < 0 {
		return strings.TrimSpace(LastLine(t.lines)), false
	}
	at := o.at
	if !o.isCrash {
		at = max(at, lastIndex(o.lines, isSystemError))
	}
	return Headline(t.lines[o.messages[firstError(o.lines, at, o.isCrash)].at:]), o.isCrash
}

// LastLine returns the last of some lines that is not empty, or "" if there is none.
func LastLine(lines []string) string {
	if at := lastIndex(lines, func(line string) bool { return strings.TrimSpace(line) != "" }); at >= 0 {
		return lines[at]
	}
	return ""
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
// about something that the process has survived. If no line reads like a reason, it returns all recent ones.
func FromReason(lines []string) []string {
	t := parse(lines)
	_, o := t.read("")
	switch {
	case o.isCrash || o.at >= 0 && isTrouble(o.lines[o.at]):
		return t.lines[o.messages[firstError(o.lines, o.at, o.isCrash)].at:]
	case len(t.recent()) < len(t.messages):
		return t.lines[t.recent()[0].at:]
	}
	return t.lines
}

// reasonIndex returns the index of the message with the reason of a stop, or -1 if there are no messages.
func reasonIndex(messages []message) (at int, isCrash bool) {
	first := slices.IndexFunc(messages, func(m message) bool { return m.role == crash })
	last := lastIndex(messages, func(m message) bool { return m.role == thrown })
	switch {
	case first >= 0 && (last < 0 || !erlangEnd.MatchString(messages[first].text)):
		return first, true
	case last >= 0:
		return last, true
	}
	isUsage := func(m message) bool { return strings.HasPrefix(strings.ToLower(m.text), "usage") }
	if usage := slices.IndexFunc(messages, isUsage); usage > 0 { // The lines after it explain the flags.
		messages = messages[:usage]
	}
	if i := lastIndex(messages, isTroubling); i >= 0 && !isInHarmlessReport(messages, i) {
		return i, false
	}
	return len(messages) - 1, false
}

func isTroubling(m message) bool { return m.role != heading && m.role != harmless && isTrouble(m.text) }

// isInHarmlessReport reports whether the message at an index is a further line of a harmless exception.
func isInHarmlessReport(messages []message, at int) bool {
	report := messages[at].report
	return slices.ContainsFunc(messages, func(m message) bool { return m.role == harmless && m.report == report })
}

func lastIndex[T any](lines []T, matches func(T) bool) int {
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
	if isHeading(line) && len(lines) > 1 {
		line += " " + strings.TrimSpace(lines[1])
	}
	return stackField.ReplaceAllString(line, "")
}

func isHeading(line string) bool {
	return strings.HasSuffix(line, ":") || strings.HasSuffix(line, "==") || strings.HasSuffix(line, "**")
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
