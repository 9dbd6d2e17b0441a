package search

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// A test in real time has stalled if no update has succeeded for stallElections election times, and for at least
	// minStall. A correct system is seldom unavailable for that long, even under faults.
	stallElections = 8
	minStall       = 3 * time.Second
	// stallPoll is how often a test is checked for a stall.
	stallPoll = 250 * time.Millisecond
	// A test in virtual time has stalled if it has taken virtualStallFactor times as long as the longest other test, and
	// at least minVirtualStall. Both refer to the wall clock, because virtual time hardly advances while the nodes
	// exchange messages in an endless loop. Lower values would mistake slow tests for stalled ones.
	virtualStallFactor = 2
	minVirtualStall    = 10 * time.Second
	// Supervised tests differ too much in their cost for that rule alone, but their progress can be seen. Such a test
	// has stalled only if it has also made none for maxSupervisedPause.
	maxSupervisedPause = 30 * time.Second
	// maxProof is how long a test that has stalled may continue after the budget, to prove that its cluster is stuck. It
	// is enough for the default of --serve-within, and for the recovery after it.
	maxProof = 45 * time.Second
	// A test in virtual time that has stalled is given up once it has run for maxVirtualStall, even within the budget.
	// It would otherwise keep its processor, and a search for a number of tests would never end.
	maxVirtualStall = 10 * time.Minute
)

// watchStall returns the context for a test, and a function to call after the test. It takes half a minute to prove
// that a cluster is stuck. A test that has stalled therefore does not end with the budget, because that would discard
// every such bug of the last half minute. In real time a stalled test is idle, so another test may start in its place.
func (r *runner) watchStall(ctx context.Context) (running context.Context, done func()) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}
	running, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	running, hasStalled := r.meterStall(running)
	var watching sync.WaitGroup
	watching.Go(func() {
		cancel(r.awaitEnd(ctx, running, hasStalled))
	})
	return running, func() {
		cancel(nil)
		watching.Wait()
	}
}

// awaitEnd polls a test until it has to end, and counts it while it is stalled. budget is the context with
// which an ordinary test ends, and running is the context of this test. awaitEnd returns [trial.ErrStuck] if the test
// has stalled for too long, and nil otherwise.
func (r *runner) awaitEnd(budget, running context.Context, hasStalled func() bool) error {
	began := time.Now()
	wasStalled := false
	// A test that has ended must no longer count as stalled.
	defer func() { r.noteStall(wasStalled, false) }()
	for running.Err() == nil {
		stalled := hasStalled()
		if r.subject.Timing.WallClock {
			r.noteStall(wasStalled, stalled)
			wasStalled = stalled
		}
		isEndlessSimulation := !r.subject.Timing.WallClock && stalled && time.Since(began) > maxVirtualStall
		if isEndlessSimulation {
			return trial.ErrStuck
		}
		ended := budget.Done()
		if budget.Err() != nil {
			if !stalled || r.wasStopped() {
				return nil
			}
			if overrun := -r.subject.Left(); overrun > maxProof {
				return trial.ErrStuck
			}
			// The channel of the budget is closed, so waiting for it again would make this loop spin.
			ended = r.stopped
		}
		select {
		case <-ended:
		case <-running.Done():
		case <-time.After(stallPoll):
		}
	}
	return nil
}

// noteStall updates the number of stalled tests. wasStalled is what the caller has last reported for a test, and
// isStalled is its present state.
func (r *runner) noteStall(wasStalled, isStalled bool) {
	switch {
	case isStalled && !wasStalled:
		r.stalled.Add(1)
	case wasStalled && !isStalled:
		r.stalled.Add(-1)
	}
}

// wasStopped reports, once the context of the budget has ended, whether the search was stopped and has not merely run
// out of time. In that case not even a stalled test may go on.
func (r *runner) wasStopped() bool { return r.subject.Left() > 0 || wait.Closed(r.stopped) }

// meterStall returns the context for a test that begins now, and a function that reports whether it has stalled.
func (r *runner) meterStall(ctx context.Context) (metered context.Context, hasStalled func() bool) {
	metered, meter := announce.WithMeter(ctx)
	if !r.subject.Timing.WallClock {
		began := time.Now()
		return metered, func() bool {
			if meter.WasNotedWithin(maxSupervisedPause) {
				return false
			}
			// Until another test has ended, there is nothing to compare this one with.
			longest := time.Duration(r.longest.Load())
			return longest > 0 && time.Since(began) > max(minVirtualStall, virtualStallFactor*longest)
		}
	}
	limit := max(minStall, stallElections*time.Duration(r.election.Load()))
	return metered, func() bool { return meter.Quiet() > limit }
}

// reportStuck keeps the search from being valid, because a test that was stuck may have been about to prove a bug.
func (l *ledger) reportStuck(o *trial.Outcome) {
	name := fmt.Sprintf("the test with the seed %d", o.Plan.Seed)
	if rule := o.Rule(); rule != "" {
		name = "the test of " + rule
	}
	text := fmt.Sprintf("%s was still stuck after %s; to let it finish: %s", name, words.Seconds(o.Took), o.Run.Command)
	for _, problem := range o.Judgement.Failures {
		if problem.Kind == rundir.NodeHung {
			reason, _, _ := strings.Cut(problem.Text, "\n")
			text = fmt.Sprintf("%s was given up: %s; to repeat it: %s", name, reason, o.Run.Command)
		}
	}
	l.tally.Warn(rundir.Warning{Kind: "stuck", Text: text})
	l.tally.Obstruct(rundir.StatusUnknown, "A test was still stuck when the search ended it, and may have met a bug")
	l.tally.Add(tally.Undecided, 1)
	tally.CollectUndecided(&l.result, results.Undecided{
		Reason:  "still stuck",
		Tests:   1,
		Example: name,
		Report:  o.Report(),
	})
	l.keep(o)
}
