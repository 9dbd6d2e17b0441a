package evidence

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// ScriptEvent is F in the events of the observer that tell the story of a script. Their Key is one of the constants
// below, and their Error is a sentence for people.
const ScriptEvent = "script"

// The keys of a [ScriptEvent].
const (
	ScriptBegan   = "began"   // an attempt begins
	ScriptMoved   = "moved"   // the script has done or observed something
	ScriptReached = "reached" // the attempt has produced the situation of its rule
	ScriptMissed  = "missed"  // it has not
	ScriptUnfit   = "unfit"   // no attempt can, because the system lacks something
)

// Attempt is one attempt of a script to produce its situation.
type Attempt struct {
	Began   time.Duration
	Moves   []Move
	Outcome string // [ScriptReached], [ScriptMissed] or [ScriptUnfit]; empty if the run ended before
	Why     string // the situation was not reached
}

// Move is a line of the story of an attempt.
type Move struct {
	At   time.Duration
	Text string
}

// Attempts returns the attempts that a history has.
func Attempts(events []histories.Event) (attempts []Attempt) {
	for i := range events {
		e := &events[i]
		if e.Process != histories.Observer || e.F != ScriptEvent {
			continue
		}
		if e.Key == ScriptBegan || len(attempts) == 0 {
			attempts = append(attempts, Attempt{Began: e.Time})
		}
		last := &attempts[len(attempts)-1]
		switch e.Key {
		case ScriptMoved:
			last.Moves = append(last.Moves, Move{At: e.Time, Text: e.Error})
		case ScriptReached, ScriptMissed, ScriptUnfit:
			last.Outcome = e.Key
			last.Why = e.Error
		}
	}
	return attempts
}
