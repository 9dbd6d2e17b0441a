// Package stall has the errors that tell who is the cause if a fault cannot be healed: the system under test, or the
// harness. Real runs and virtual time use the same ones.
package stall

import "errors"

// ErrEnded means that the process of a node has exited.
var ErrEnded = errors.New("the process has ended")

// ErrStopped means that a run no longer waits for its nodes, because one of them has crashed.
var ErrStopped = errors.New("the run was stopped after a crash")

// ReadyLimitKey says in a message where the time for a node to serve is set.
const ReadyLimitKey = "--ready-limit, or ready-limit in a system file"

// Error reports that the system under test does not do its part of healing a fault: a restarted node does not serve,
// or the cluster does not change its members. That is no failure of the harness.
type Error struct {
	// Pending are the nodes on which a part of the fault may be left, so that their silence is no evidence.
	Pending []string
	Err     error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether every cause of an error is an [Error], and returns their pending nodes.
func Is(err error) (pending []string, stalled bool) {
	switch err := err.(type) {
	case *Error:
		return err.Pending, true
	case interface{ Unwrap() error }:
		return Is(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range err.Unwrap() {
			nodes, stalled := Is(cause)
			if !stalled {
				return nil, false
			}
			pending = append(pending, nodes...)
		}
		return pending, true
	}
	return nil, false
}

// HarnessError is implemented by the errors of the harness itself, which must not be taken for an [Error].
type HarnessError interface {
	error
	OfHarness()
}
