package known

import "time"

// The observer records an event with one of these values of F when it sees that the condition of an entry holds on a
// node. The event's Since is the earliest time at which the condition can have begun.
const (
	// CauseEvent says that a node has met the cause of an open bug. Its Key is the entry's Cause.
	CauseEvent = "known-cause"
	// EndEvent is like CauseEvent, but the cause has also ended the test.
	EndEvent = "known-end"
	// LogEvent says that the entry's Log has matched for the first time. Its Key is that pattern.
	LogEvent = "known-log"
	// LossEvent says that a node lacks a library hook, or that this has panicked. Its Key is the check of the hook, which
	// may be the Cause of an entry, and its Error is a sentence for the user.
	LossEvent = "lost-check"
)

// Occurrence is a period of a run during which the conditions of an entry hold. It applies to all nodes, because Raft
// passes the damage on one node on to the others.
type Occurrence struct {
	Entry
	// From is the earliest time at which the conditions can have held. To is when they ended, or 0 if they never did.
	From, To time.Duration
}

// Overlaps reports whether any part of the occurrence lies between from and to.
func (o Occurrence) Overlaps(from, to time.Duration) bool {
	return o.From <= to && (o.To == 0 || from <= o.To)
}
