package phases

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/systems"
)

// This file keeps the time in which client programs start from counting against the system. It changes nothing for a
// system with other clients.

// withLimit returns the context of a limit that the system must keep.
func (r *Run) withLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if r.Can.ClientPrograms {
		return r.starts.WithLimit(ctx, limit)
	}
	return r.Clock.WithTimeout(ctx, limit)
}

// withTimeout returns the context of one request. Unlike a limit, it is extended only by the request's own starts.
func (r *Run) withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if r.Can.ClientPrograms {
		return new(startup.Meter).WithLimit(startup.Observe(ctx, r.starts.Begin), timeout)
	}
	return r.Clock.WithTimeout(ctx, timeout)
}

// beginLimit is like withLimit for a limit that interrupts nothing.
func (r *Run) beginLimit(limit time.Duration) (isOver func() bool) {
	began := r.Clock.Now()
	extended := r.starts.Extend(limit)
	return func() bool { return r.Clock.Now()-began >= extended() }
}

// longest returns how long such a limit can last, including a start that begins just before its end.
func (r *Run) longest(limit time.Duration) time.Duration {
	if r.Can.ClientPrograms {
		return startup.Longest(limit) + startup.Timeout
	}
	return limit
}

// observedAdapter reports each Open as the start of a program.
type observedAdapter struct {
	systems.System
	begin startup.Observer
}

func (a observedAdapter) Open(c clusters.Cluster, node string) (systems.KV, error) {
	end := a.begin()
	defer end()
	return a.System.Open(c, node)
}

// adapterFor returns an adapter that reports the starts of its clients to an observer.
func (r *Run) adapterFor(observer startup.Observer) systems.System {
	if r.Can.ClientPrograms {
		return observedAdapter{r.Adapter, observer}
	}
	return r.Adapter
}

// clientStarts observes the starts for which one client of the workload waits. It records the slow ones, so that the
// checkers can discount them.
type clientStarts struct {
	run     *Run
	home    string
	wasSlow bool // a start since the last call of takeSlow
}

// slowStartShare says which part of the timeout of an operation makes a start slow.
const slowStartShare = 4

func (s *clientStarts) begin() (end func()) {
	r := s.run
	since := r.History.Elapsed()
	endInMeter := r.starts.Begin()
	return func() {
		endInMeter()
		if r.History.Elapsed()-since > r.OpTimeout/slowStartShare {
			s.wasSlow = true
			Observed(r.History, histories.Event{F: histories.ClientStart, Node: s.home, Since: since})
		}
	}
}

// takeSlow reports whether a start was slow since the last call.
func (s *clientStarts) takeSlow() bool {
	wasSlow := s.wasSlow
	s.wasSlow = false
	return wasSlow
}
