package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A runner runs single tests on the cluster. It is safe for concurrent use, because it changes nothing that the search
// owns. Of the subject it reads only the runner, the name, the timing and the time that is left.
type runner struct {
	subject *subject.Subject
	// lateness measures how late the timers of this process are, which shows an overloaded machine.
	lateness *clock.StallMeter
	// by and counts select the violations that count. See [Options].
	by     []string
	counts func(dir string) bool
	// stopped is closed when the search stops, which the end of the budget does not do.
	stopped <-chan struct{}

	// election is the [time.Duration] of an election, or 0 before the calibration has ended.
	election atomic.Int64
	// longest is the [time.Duration] of the longest test that has ended within the budget.
	longest atomic.Int64
	// stalled counts the running tests that have stalled.
	stalled atomic.Int64
}

// runInFull runs a test until it has a result that the search can use. The test ends early with the budget, unless it
// is marked to outlast it. In that case it ends with ctx.
func (r *runner) runInFull(ctx, budget context.Context, t trial.Test) (*trial.Outcome, error) {
	if t.OutlastsBudget {
		budget = ctx
	}
	o, err := r.runWithRetry(budget, t)
	if err != nil || !r.lacksHistoryForFinding(o) || ctx.Err() != nil {
		return o, err
	}
	trial.Discard(o.Run.Dir)
	return r.run(ctx, t)
}

// lacksHistoryForFinding reports whether the end of the budget has ended a simulation whose logs have a finding. Only
// its history could show whether a fault explains that finding, so the test must run to its end. Its seed repeats it.
func (r *runner) lacksHistoryForFinding(o *trial.Outcome) bool {
	return o.Interrupted && !o.Stuck && !r.subject.Timing.WallClock &&
		slices.ContainsFunc(o.Judgement.Results, checkers.Result.HasUndecidedFinding)
}

// run runs a test once, and decides whether its violation counts. The caller records or discards the outcome.
func (r *runner) run(ctx context.Context, t trial.Test) (o *trial.Outcome, err error) {
	// The name differs for each test, so that a report does not take other tests for earlier runs of the same one. The
	// name of the search is cut to leave room for the number, because the whole becomes the name of a directory.
	const maxSearchName = 80
	t.Plan.Name = fmt.Sprintf("%.*s-%d", maxSearchName, r.subject.Plan.Name, cmp.Or(t.Number, t.Plan.Seed))
	began := time.Now()
	overloaded := r.lateness.Watch()
	ctx, stopWatching := r.watchStall(ctx)
	defer stopWatching()
	o, err = r.subject.Runner.Run(ctx, t)
	// A violation counts in spite of an error, such as a verdict that could not be saved.
	isInvalid := o != nil && o.Judgement.Status == rundir.StatusInvalid
	if err != nil && !isInvalid {
		return nil, fmt.Errorf("run the test with the seed %d: %w", t.Plan.Seed, err)
	}
	if o.HasNewLimits {
		// The run has gone without something that the search takes for available, so it is not the test that was drawn.
		trial.Discard(o.Run.Dir)
		return nil, errOutdated
	}
	o.By = r.by
	o.Took = time.Since(began)
	o.WasOverloaded = r.subject.Timing.WallClock && overloaded()
	o.Interrupted = ctx.Err() != nil
	o.Stuck = o.Stuck || errors.Is(context.Cause(ctx), trial.ErrStuck) || o.HasHung() && t.Role != trial.Calibration
	if t.Role == trial.StartTest && o.NodeDidNotStart() && !o.Interrupted {
		o.AccuseOfNoStart()
	}
	if r.subject.Left() > 0 {
		// Two tests that end together may overwrite each other's time, which only shortens it for a moment.
		r.longest.Store(max(r.longest.Load(), int64(o.Took)))
	}
	o.Lines = coverage.CountLines(o.Run.Logs)
	o.Ignored = r.counts != nil && o.Violation(nil) != nil && !r.counts(o.Run.Dir)
	return o, nil
}

// runWithRetry runs a test, and in real time once more after an accident such as a lost host. One such accident then
// does not spoil a long search, and yet no test remains without a result because of it.
func (r *runner) runWithRetry(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	first, err := r.run(ctx, t)
	// A control is meant to find a cluster that does not start.
	mayRetry := r.subject.Timing.WallClock && t.Role != trial.Control
	if err != nil || !mayRetry || !first.MayBeAccident() || first.Interrupted {
		return first, err
	}
	second, err := r.run(ctx, t)
	if err != nil {
		return nil, err
	}
	if second.Interrupted && !second.Decided() && second.Violation(nil) == nil {
		// The second run was ended before it had a result, so the first one says more.
		trial.Discard(second.Run.Dir)
		return first, nil
	}
	if !second.MayBeAccident() {
		second.Accident = first
	}
	trial.Discard(first.Run.Dir)
	return second, nil
}
