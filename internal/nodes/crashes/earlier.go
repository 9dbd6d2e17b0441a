package crashes

import (
	"slices"
	"strings"
)

// This file decides which part of a long output counts. The reason of a stop is usually among the last reports, and a
// program has survived what it printed long before. But it may also print much while it shuts down, so an earlier error
// keeps the run from concluding that the stop was deliberate or had no message.

// recentReports is how many reports at the end of the output are read as the last words of a process.
const recentReports = 15

// recent returns the last reports. The crash of a Go program always belongs to them, because no program survives it.
func (t transcript) recent() []message {
	if len(t.messages) == 0 {
		return nil
	}
	first := t.messages[len(t.messages)-1].report - recentReports + 1
	goCrash := GoCrashStart(t.lines)
	isRecent := func(m message) bool { return m.report >= first || goCrash >= 0 && m.at >= goCrash }
	return t.messages[slices.IndexFunc(t.messages, isRecent):]
}

// reportOf returns the report of the message at an index.
func (t transcript) reportOf(at int) []message {
	from, to := at, at+1
	for from > 0 && t.messages[from-1].report == t.messages[at].report {
		from--
	}
	for to < len(t.messages) && t.messages[to].report == t.messages[at].report {
		to++
	}
	return t.messages[from:to]
}

// lastBug returns the last report in the whole output that shows a bug by itself, or nil.
func (t transcript) lastBug() []message {
	for i, m := range slices.Backward(t.messages) {
		text := m.text
		if m.role == crash && i+1 < len(t.messages) && t.messages[i+1].role == detail {
			text += t.messages[i+1].text
		}
		isSuspect := false
		switch {
		case m.isUncaught && m.role != harmless:
			isSuspect = !followsPanic.MatchString(text)
		case m.role == crash, m.isException():
			isSuspect = programError.MatchString(text) || assertionWord.MatchString(text)
		case m.role == statement && containsAny(text, "ssert", "SSERT", "nvariant", "heck failed"):
			isSuspect = assertionWord.MatchString(text) && !harmlessAssertion.MatchString(text)
		}
		if isSuspect && bugIn(t.reportOf(i)).Kind != "" {
			return t.reportOf(i)
		}
	}
	return nil
}

// bugIn returns the bug that a report shows, or the zero value. It is certain only if it has ended a thread, and no
// program stops in that way on purpose.
func bugIn(report []message) Cause {
	isUncaught := slices.ContainsFunc(report, func(m message) bool { return m.isUncaught })
	isHandledBug := func(m message) bool { return m.role == handled && programError.MatchString(m.text) }
	cause := newOutput(report).read("")
	switch {
	case cause.Kind == ProgramError, cause.Kind == FailedAssertion, cause.Kind == WrongState && isUncaught:
		return Cause{cause.Kind, cause.IsCertain && isUncaught}
	case cause.Kind == OtherCrash && isUncaught:
		return Cause{OtherCrash, false}
	case slices.ContainsFunc(report, isHandledBug):
		return Cause{ProgramError, false}
	}
	return Cause{}
}

// earlierError returns the last report before the recent ones that may be the reason of a stop, or nil. Errors about
// connections are left out, because every fault of the network causes them.
func (t transcript) earlierError() []message {
	earlier := t.messages[:len(t.messages)-len(t.recent())]
	for i, m := range slices.Backward(earlier) {
		if m.role == crash || m.role == thrown || m.role == statement && mayBeReason(m.text) {
			return t.reportOf(i)
		}
	}
	return nil
}

func mayBeReason(line string) bool {
	// The words are a quick test, because a log may have tens of thousands of lines.
	hasWords := containsAny(strings.ToLower(line), "err", "fatal", "fail", "panic", "abort", "cannot", "could not",
		"unable", "exception", "corrupt", "out of", "stall", "watchdog")
	return hasWords && !containsAny(line, "connection refused", "connection reset") &&
		!disconnected.MatchString(line) && (IsError(line) || isStallReport(line))
}

func containsAny(text string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// read returns why the process has stopped, and the output that has the reason.
func (t transcript) read(signal string) (Cause, output) {
	last := newOutput(t.recent())
	cause := last.read(signal)
	if signal == "SIGKILL" { // The process has not stopped by itself, so its earlier words are no reason.
		return cause, last
	}
	if t.isIncomplete && cause.Kind != ProgramError {
		cause.IsCertain = false
	}
	hasNoReason := cause.Kind == NoMessage || cause.Kind == OtherError || cause == Cause{OtherCrash, false}
	if !hasNoReason && !cause.isDeliberate() {
		return cause, last
	}
	if report := t.lastBug(); report != nil {
		bug := bugIn(report)
		if hasNoReason && bug.IsCertain {
			return bug, newOutput(report)
		}
		if cause.isDeliberate() {
			return Cause{bug.Kind, false}, last
		}
	}
	if cause.Kind != NoMessage {
		return cause, last
	}
	report := t.earlierError()
	if report == nil {
		return Cause{NoMessage, cause.IsCertain && t.cutAt < 0}, last
	}
	earlier := newOutput(report)
	switch cause = earlier.read(""); {
	case cause.Is(InjectedError, FailedStorage):
		return cause, earlier
	case cause.Kind == Stall:
		return Cause{Stall, false}, last
	}
	return Cause{OtherError, false}, last
}
