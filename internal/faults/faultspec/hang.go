package faultspec

import "time"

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
