package histories

import (
	"errors"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Attempt is a request after which the client sent the same operation to another node.
type Attempt struct {
	Node      string      `json:"node"`
	Kind      AttemptKind `json:"kind"`
	Error     string      `json:"error,omitempty"`
	Unmatched uint16      `json:"unmatched,omitempty"` // as in [Event]
}

// AttemptKind is the reason why a client went on to another node.
type AttemptKind string

// The kinds of attempts.
const (
	AttemptNotLeader AttemptKind = "not-leader" // see [NotLeader]
	AttemptNotSent   AttemptKind = "not-sent"   // see [ErrNotSent]
	AttemptError     AttemptKind = "error"      // the node answered a read with another error
)

// AttemptOf returns the attempt that has ended with an error, which must not be nil.
func AttemptOf(node string, err error) Attempt {
	kind := AttemptError
	switch {
	case errors.As(err, new(*NotLeader)):
		kind = AttemptNotLeader
	case errors.Is(err, ErrNotSent):
		kind = AttemptNotSent
	}
	text := answers.Shorten(secrets.Hide(err.Error()))
	return Attempt{Node: node, Kind: kind, Error: text, Unmatched: answers.UnmatchedStatus(err)}
}

// EarlierAttempts returns the attempts of a completed operation before its last one, in order.
func (e *Event) EarlierAttempts() []Attempt {
	if e.Earlier == nil {
		return nil
	}
	return *e.Earlier
}

// SetEarlier sets the attempts of a completed operation before its last one.
func (e *Event) SetEarlier(attempts []Attempt) {
	e.Earlier = nil
	if len(attempts) > 0 {
		e.Earlier = new(attempts)
	}
}
