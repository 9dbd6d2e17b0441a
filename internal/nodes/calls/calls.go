// Package calls finds the code behind the events that the proof of a failure cites.
//
// A seed repeats a test exactly, so no test records its calls until it has failed. The cause of the failure then names
// a few [Suspect] events, and a second run records the [Call] values that a [Watch] asks for. The simulator of Go
// programs and the supervisor both reduce these to one [Moment] for each suspect. A moment is left out if several
// calls fit, because a wrong line costs a reader more than none.
package calls

import (
	"bytes"
	"slices"
	"time"
)

// A Kind says what is suspect about an event. Stored runs have these names.
type Kind string

// These are the kinds of suspects and moments.
const (
	// Acknowledgement is the answer to a write that was not yet safe.
	Acknowledgement Kind = "acknowledgement"
	// WrongAnswer is the answer that the proof rejects.
	WrongAnswer Kind = "wrong-answer"
	// UnsyncedWrite is the last write to a file that has lost data in a power failure.
	UnsyncedWrite Kind = "unsynced-write"
	// MachineCall is the last call of one method of a state machine.
	MachineCall Kind = "state-machine"
)

// IsAnswer reports whether the event is the answer to a client's request.
func (k Kind) IsAnswer() bool { return k == Acknowledgement || k == WrongAnswer }

// A Suspect is an event whose code a reader should see.
type Suspect struct {
	Kind Kind
	// Node is empty if the method of a state machine may have run on any node.
	Node string
	// The event has happened between From and To, which are times of the history.
	From, To time.Duration
	// Key is the key of the operation that the event concerns. It may be empty for a write.
	Key string
	// Files has the files that have lost data, relative to the data directory, if the kind is [UnsyncedWrite].
	Files []string
	// Method is a name such as "Apply" if the kind is [MachineCall].
	Method string
}

// An Action is what a thread does in a [Call].
type Action int

// These are the actions.
const (
	// Ran is any other step, such as the beginning of a function.
	Ran Action = iota
	Received
	Sent
	Wrote
)

// A Call is one step of a thread or a goroutine of a node.
type Call struct {
	Action Action
	Node   string
	At     time.Duration
	// Thread and Parent identify the thread and the one that has started it. They are 0 if nobody needs them.
	Thread, Parent int
	// ThreadName and Name are the names of the thread and of its system call. Only the supervisor knows them.
	ThreadName, Name string
	// Object identifies the connection, or is a path of the file that ends with its name in the data directory.
	Object string
	// HasKey is true if the data that was received or written contains the key of a suspect.
	HasKey bool
	// Stack is the result of [runtime.Callers]. It is empty under the supervisor.
	Stack []uintptr
}

// A Watch says which calls a second run records.
type Watch struct {
	// Started is what the virtual wall clock shows at the time 0 of the history.
	Started  time.Time
	Suspects []Suspect
}

// Wants reports whether a suspect needs an action of a node.
func (w *Watch) Wants(action Action, node string, at time.Duration) bool {
	return slices.ContainsFunc(w.Suspects, func(s Suspect) bool { return s.needs(action, node, at) })
}

// IsInRequest reports whether a node may be working on a suspect request, so that its calls need their threads.
func (w *Watch) IsInRequest(node string, at time.Duration) bool { return w.Wants(Received, node, at) }

func (s *Suspect) needs(action Action, node string, at time.Duration) bool {
	switch {
	case at < s.From || at > s.To || s.Node != "" && s.Node != node:
		return false
	case s.Kind == UnsyncedWrite:
		return action == Wrote
	case s.Kind == MachineCall:
		return action == Ran || action == Wrote
	}
	return true
}

// HasKey reports whether data contains the key of a suspect. The key k1 is no part of k10.
func (w *Watch) HasKey(data []byte) bool {
	for _, s := range w.Suspects {
		rest, isFound := data, s.Key != ""
		for isFound {
			_, rest, isFound = bytes.Cut(rest, []byte(s.Key))
			if isFound && (len(rest) == 0 || rest[0] < '0' || rest[0] > '9') {
				return true
			}
		}
	}
	return false
}
