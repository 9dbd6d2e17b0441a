package faultspec

// This file defines the errors that say whether the system under test or the harness is to blame when a fault
// cannot be injected or healed. The difference matters, because a failure of the harness is no evidence against the
// system. Real runs and simulations use the same errors.

import (
	"errors"
	"time"
)

// ErrEnded means that the process of a node has exited.
var ErrEnded = errors.New("the process has ended")

// ErrStopped means that a run no longer waits for its nodes, because one of them has crashed.
var ErrStopped = errors.New("the run was stopped after a crash")

// ReadyLimitKey tells the reader of an error message where to set how long a node may take until it serves.
const ReadyLimitKey = "--ready-limit, or ready-limit in a system file"

// StallError reports that the system under test has not done its part in healing a fault. For example, a restarted node
// does not serve, or the cluster does not change its members. It is not a failure of the harness.
type StallError struct {
	// Pending lists the nodes on which the fault may still be partly active. They are not to blame if they do not
	// answer.
	Pending []string
	Err     error
}

func (e *StallError) Error() string { return e.Err.Error() }
func (e *StallError) Unwrap() error { return e.Err }

// IsStall reports whether every cause of an error is an [StallError], and returns their pending nodes.
func IsStall(err error) (pending []string, stalled bool) {
	switch err := err.(type) {
	case *StallError:
		return err.Pending, true
	case interface{ Unwrap() error }:
		return IsStall(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range err.Unwrap() {
			nodes, stalled := IsStall(cause)
			if !stalled {
				return nil, false
			}
			pending = append(pending, nodes...)
		}
		return pending, true
	}
	return nil, false
}

// HarnessError marks an error of the harness itself. It must not be wrapped in an [StallError], which would blame the
// system.
type HarnessError interface {
	error
	OfHarness()
}

// Hang reports that a process was asked to stop, and has not exited.
type Hang struct {
	Node string
	// Waited is how long the process has had since its stop began.
	Waited time.Duration
	Err    error
}

func (h *Hang) Error() string { return h.Err.Error() }
func (h *Hang) Unwrap() error { return h.Err }

// ExtraPatience returns how much longer than usual a nemesis waits for a process that promises to exit within some
// time. The promise holds only while no other fault is active, so the process gets that time twice: once for the other
// faults to end, and once afterwards.
func ExtraPatience(within time.Duration) time.Duration { return 2 * within }
