package search

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/run/activity"
)

const (
	// A test has stalled if no update has succeeded for stallElections, and for minStall at least. Faults seldom keep a
	// correct system from serving that long.
	stallElections = 8
	minStall       = 3 * time.Second
	stallPoll      = 250 * time.Millisecond
	// maxProof is how long a test that has stalled may continue after the budget. It is enough for the default of
	// --serve-within, and for the recovery after it.
	maxProof = 45 * time.Second
)

// watchStall returns the context for a test in real time, and a function to call after the test. It takes half a minute
// to prove that a cluster is stuck. So a test that has stalled leaves its place to another one, and does not end with
// the budget, which would discard every such bug of the last half minute.
func (s *search) watchStall(ctx context.Context) (running context.Context, done func()) {
	s.mu.Lock()
	limit := max(minStall, stallElections*s.system.Election)
	s.mu.Unlock()
	if !s.timing.wallClock || ctx.Err() != nil {
		return ctx, func() {}
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	running, meter := activity.With(running)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		stalled := false
		defer func() { s.testers.noteStall(stalled, false) }()
		for running.Err() == nil {
			ended := ctx.Done()
			before := stalled
			stalled = meter.Quiet() > limit
			s.testers.noteStall(before, stalled)
			if ctx.Err() != nil {
				if left := s.left(); !stalled || left > 0 || left < -maxProof || wait.Closed(s.stopped) {
					return
				}
				ended = s.stopped
			}
			select {
			case <-ended:
			case <-running.Done():
			case <-time.After(stallPoll):
			}
		}
	})
	return running, func() {
		cancel()
		watching.Wait()
	}
}
