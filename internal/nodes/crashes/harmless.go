package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// interruption matches the exceptions that threads get because another one shuts the program down.
var interruption = lazy.Compile(`\b(Interrupted|RejectedExecution|Cancellation|Closed(Channel|ByInterrupt)` +
	`|AsynchronousClose)Exception\b|\bCancelledError\b|cannot schedule new futures|Event loop is closed`)

// markHarmless finds the exceptions and panics that are not the reason of a stop. Servers print those of lost
// connections all the time, and an orderly shutdown after an error interrupts the other threads.
func markHarmless(messages []message) {
	for i := range messages {
		m := &messages[i]
		isOfThread := m.role == crash && strings.HasPrefix(m.text, "thread '") && !strings.HasPrefix(m.text, "thread 'main'")
		if m.role != thrown && !isOfThread {
			continue
		}
		text := m.text
		if isOfThread && i+1 < len(messages) {
			text = messages[i+1].text
		}
		isSurvived := goesOnAfter(messages, i) && isOfConnection(text, m.isUncaught)
		isConsequence := interruption.MatchString(text) && slices.ContainsFunc(messages[max(0, i-2*recentReports):i],
			func(earlier message) bool { return isReasonToStop(earlier.text) })
		if !isSurvived && !isConsequence || programError.MatchString(text) || assertionWord.MatchString(text) {
			continue
		}
		m.role = harmless
		markAnnouncement(messages[:i], m.report)
	}
}

// isOfConnection reports whether an exception is about a lost connection. If it has ended a thread, a timeout does not
// suffice, because a failed check may mention one too.
func isOfConnection(text string, isUncaught bool) bool {
	if isUncaught {
		return brokenConnection.MatchString(text) && !claimsWrongState(text)
	}
	return disconnected.MatchString(text) && !claimsWrongState(text)
}

// goesOnAfter reports whether a program has printed more after the report of the message at an index. Node.js ends the
// report of an uncaught exception with lines of its own.
func goesOnAfter(messages []message, at int) bool {
	last := messages[len(messages)-1]
	return messages[at].report != last.report && !strings.HasPrefix(last.text, "Node.js v") && last.text != "}"
}

// markAnnouncement marks the line with which a server has announced a harmless report, unless it calls that an error.
func markAnnouncement(before []message, report int) {
	at := lastIndex(before, func(m message) bool { return m.report < report })
	if at < 0 || before[at].role != statement {
		return
	}
	if text := before[at].text; routineLevel.MatchString(text) || strings.HasPrefix(text, "Exception occurred during") {
		before[at].role = harmless
	}
}
