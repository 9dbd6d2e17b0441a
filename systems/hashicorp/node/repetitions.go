package main

import "time"

// The library takes the same snapshot again and again while many entries are uncommitted, and a leader can send one for
// ever (hashicorp/raft 697). Work takes no virtual time, so a few tests with thousands of such snapshots would take
// most of a search. The state machine therefore pauses for longer at each repetition.

const (
	repetitionPause    = 50 * time.Millisecond
	maxRepetitionPause = 750 * time.Millisecond // below the timeout of the transport
)

// repetitions counts the snapshots in a row that have the same last command. Only the goroutine of the state machine
// uses it.
type repetitions struct {
	applied uint64
	count   int
}

// pauseFor counts a snapshot, and returns its pause. A new one has none.
func (r *repetitions) pauseFor(applied uint64) time.Duration {
	if applied != r.applied {
		*r = repetitions{applied: applied}
	}
	pause := time.Duration(r.count) * repetitionPause
	r.count++
	return min(pause, maxRepetitionPause)
}

// awaitCommand waits until the store has a command after some index, or a time has passed.
func (m *machine) awaitCommand(applied uint64, limit time.Duration) {
	for waited := time.Duration(0); waited < limit && m.Applied() == applied; waited += repetitionPause {
		time.Sleep(repetitionPause)
	}
}
