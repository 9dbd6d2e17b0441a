package control

import "github.com/capsize-raft/capsize/internal/faults/stall"

// StallError reports that the system under test does not do its part of healing a fault: a restarted node does not
// serve, or the cluster does not change its members. That is no failure of the harness. Its field Pending has the nodes
// on which a part of the fault may be left, and Err has the cause.
type StallError = stall.Error

// Stalled reports whether every cause of an error is a [StallError], and returns their pending nodes.
func Stalled(err error) (pending []string, stalled bool) { return stall.Is(err) }

// AgentError reports that an agent has rejected a request, or has not answered.
type AgentError struct{ error }

func (e AgentError) Unwrap() error { return e.error }

// OfHarness marks the error as one for which the system under test is not to blame.
func (AgentError) OfHarness() {}
