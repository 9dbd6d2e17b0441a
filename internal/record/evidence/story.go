package evidence

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// ScriptEvent is F in the events of the observer that tell the story of a script. Their Key is one of the constants
// below, and their Error is a sentence for people.
const ScriptEvent = "script"

// The keys of a [ScriptEvent].
const (
	ScriptBegan    = "began"     // an attempt begins; Value is its round, from 0
	ScriptMoved    = "moved"     // the script has done or observed something
	ScriptLeftOpen = "left-open" // it has sent writes that may stay uncommitted
	ScriptSerial   = "serial"    // it continues with one request at a time, because concurrent ones got no answer
	ScriptWitness  = "witness"   // it cannot continue, because only a node that never leads could win an election

	ScriptInterrupts = "interrupts" // it begins to interrupt a stage of a procedure

	ScriptConfirmed  = "confirmed"   // it has observed a condition of its situation
	ScriptUnobserved = "unobserved"  // it could not observe one
	ScriptRefuted    = "refuted"     // it has observed that one does not hold
	ScriptSnapshot   = "snapshot"    // it has observed that a node caught up by a snapshot
	ScriptNoSnapshot = "no-snapshot" // a node caught up without any sign of one

	ScriptStalled   = "stalled"   // a quorum that was running and connected has not served
	ScriptForbidden = "forbidden" // it has seen what its rule forbids, but the setup may explain that
	ScriptViolated  = "violated"  // it has seen Node acknowledge a write that no majority can have had

	ScriptReached = "reached" // the attempt has made all of its moves, and nothing refutes its situation
	ScriptMissed  = "missed"  // it has not
	ScriptUnfit   = "unfit"   // no attempt can, because the system lacks something
)

// Attempt is one attempt of a script to produce its situation.
type Attempt struct {
	Began   time.Duration
	Round   int
	Moves   []Move
	Outcome string // [ScriptReached], [ScriptMissed] or [ScriptUnfit]; empty if the run ended before
	Why     string // the situation was not reached
}

// Move is a line of the story of an attempt.
type Move struct {
	At   time.Duration
	Key  string // of its event
	Node string // that it accuses, if any
	Text string
	// Index is that of its event in the history.
	Index int
}

// String returns the sentence of a move. That of an observation begins with its result.
func (m Move) String() string {
	switch m.Key {
	case ScriptConfirmed, ScriptSnapshot:
		return "observed: " + m.Text
	case ScriptForbidden, ScriptViolated:
		return "forbidden: " + m.Text
	case ScriptUnobserved:
		return "not observed: " + m.Text
	}
	return m.Text
}

// Statement returns the text of a move with its event, which is the record of what the script has observed.
func (m Move) Statement() statement.Statement {
	return statement.New(statement.Event(&histories.Event{Index: m.Index, Time: m.At}), "", m.Text)
}

// With returns the moves that have one of some keys.
func (a Attempt) With(keys ...string) []Move {
	return lists.Filter(a.Moves, func(m Move) bool { return slices.Contains(keys, m.Key) })
}

// Has reports whether a move has one of some keys.
func (a Attempt) Has(keys ...string) bool { return len(a.With(keys...)) > 0 }

// FirstMove returns the first move of some attempts that has one of some keys.
func FirstMove(attempts []Attempt, keys ...string) (move Move, found bool) {
	for _, attempt := range attempts {
		for _, move := range attempt.With(keys...) {
			return move, true
		}
	}
	return Move{}, false
}

// Attempts returns the attempts that a history has.
func Attempts(events []histories.Event) (attempts []Attempt) {
	for i := range events {
		e := &events[i]
		if e.Process != histories.Observer || e.F != ScriptEvent {
			continue
		}
		if e.Key == ScriptBegan || len(attempts) == 0 {
			round, _ := e.Value.Int() // an older history has none
			attempts = append(attempts, Attempt{Began: e.Time, Round: int(round)})
		}
		last := &attempts[len(attempts)-1]
		switch e.Key {
		case ScriptBegan:
		case ScriptReached, ScriptMissed, ScriptUnfit:
			last.Outcome = e.Key
			last.Why = e.Error
		default:
			last.Moves = append(last.Moves, Move{At: e.Time, Key: e.Key, Node: e.Node, Text: e.Error, Index: e.Index})
		}
	}
	return attempts
}
