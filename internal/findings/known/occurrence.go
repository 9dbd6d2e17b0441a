package known

import "time"

// The values of F in the events of the observer that say when the condition of an entry began to hold on Node, which
// was after Since.
const (
	CauseEvent = "known-cause" // Key is the Cause
	EndEvent   = "known-end"   // the same for a cause that has ended the test
	LogEvent   = "known-log"   // Key is the pattern Log, which has matched for the first time
)

// Occurrence is a part of a run in which the conditions of an entry hold. It concerns all nodes, because Raft passes
// the damage of one on to the others.
type Occurrence struct {
	Entry
	// From is the earliest time at which they can have held. To is when they have ended, or 0 if they last.
	From, To time.Duration
}

// Overlaps reports whether the occurrence has a moment between two times.
func (o Occurrence) Overlaps(from, to time.Duration) bool {
	return o.From <= to && (o.To == 0 || from <= o.To)
}
