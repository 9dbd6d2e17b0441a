package search

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/run/activity"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// A test has stalled if no update has succeeded for stallElections, and for minStall at least. Faults seldom keep a
	// correct system from serving that long.
	stallElections = 8
	minStall       = 3 * time.Second
	stallPoll      = 250 * time.Millisecond
	// A test in virtual time has stalled if it has taken twice as long as any other, and minVirtualStall at least. Its
	// time hardly advances while the nodes exchange messages in an endless loop.
	minVirtualStall = 10 * time.Second
	// maxProof is how long a test that has stalled may continue after the budget. It is enough for the default of
	// --serve-within, and for the recovery after it.
	maxProof = 45 * time.Second
	// maxVirtualStall is when a simulation that has stalled is given up within the budget. It would otherwise keep its
	// processor, and a search for a number of tests would never end.
	maxVirtualStall = 10 * time.Minute
)

// errStuck ends a test that has stalled, and has used up its time.
var errStuck = errors.New("the test was still stuck when the search ended it")

// watchStall returns the context for a test, and a function to call after the test. It takes half a minute to prove
// that a cluster is stuck. So a test that has stalled does not end with the budget, which would discard every such bug
// of the last half minute. In real time it only waits, and leaves its place to another one.
func (s *search) watchStall(ctx context.Context) (running context.Context, done func()) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}
	running, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	running, hasStalled := s.meterStall(running)
	began := time.Now()
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel(nil)
		waits := false
		defer func() { s.testers.noteStall(waits, false) }()
		for running.Err() == nil {
			ended := ctx.Done()
			stalled := hasStalled()
			if s.timing.wallClock {
				s.testers.noteStall(waits, stalled)
				waits = stalled
			} else if stalled && time.Since(began) > maxVirtualStall {
				cancel(errStuck)
			}
			if ctx.Err() != nil {
				if !stalled || s.left() > 0 || wait.Closed(s.stopped) {
					return
				}
				if s.left() < -maxProof {
					cancel(errStuck)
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
		cancel(nil)
		watching.Wait()
	}
}

// meterStall returns the context for a test that begins now, and a function that reports whether it has stalled.
func (s *search) meterStall(ctx context.Context) (metered context.Context, hasStalled func() bool) {
	if !s.timing.wallClock {
		began := time.Now()
		return ctx, func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.longestTest > 0 && time.Since(began) > max(minVirtualStall, 2*s.longestTest)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := max(minStall, stallElections*s.system.Election)
	metered, meter := activity.With(ctx)
	return metered, func() bool { return meter.Quiet() > limit }
}

// reportStuck keeps the search from being valid, because a test that was stuck may have been about to prove a bug.
func (s *search) reportStuck(o *outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := fmt.Sprintf("the test with the seed %d", o.plan.Seed)
	if rule := o.rule(); rule != "" {
		name = "the test of " + rule
	}
	text := fmt.Sprintf("%s was still stuck after %s; to let it finish: %s", name, inSeconds(o.took), o.run.Command)
	s.tally.Warn(rundir.Warning{Kind: "stuck", Text: text})
	s.tally.Obstruct(harness.StatusUnknown, "A test was still stuck when the search ended it, and may have met a bug")
	s.tally.Add(tally.Undecided, 1)
	tally.CollectUndecided(&s.result, reports.Undecided{
		Reason: "still stuck", Tests: 1, Example: name, Report: o.report(),
	})
	s.keep(o)
}
