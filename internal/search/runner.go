package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A runner runs single tests on the cluster. It is safe for concurrent use.
type runner struct {
	subject *subject.Subject
	ledger  *ledger
	testers *testers
	// lateness measures how late the timers of this process are, which shows an overloaded machine.
	lateness *clock.StallMeter
	// by and counts select the violations that count. See [Options].
	by     []string
	counts func(dir string) bool
	// settleOpenBug calls [releaseComparison.settleOpenBug]. It is nil when the failures are final, and are only shrunk.
	settleOpenBug func(*trial.Outcome)
	// stopped is closed when the search stops, which the end of the budget does not do.
	stopped <-chan struct{}

	// startTests has the values for which a start test has begun.
	startTests sync.Map
	// ignoresIndexes is set once a test has refuted the indexes in the statuses.
	ignoresIndexes atomic.Bool
	// indexWarning limits the warning about doubtful indexes to one in a search.
	indexWarning sync.Once
}

// runAndRecord runs the test of a source, and passes its outcome to the source and the ledger. The test ends early with
// the budget, unless it is marked to outlast it. The start test after a failed start ends only with ctx, because
// without it a bug would pass as an undecided test.
func (r *runner) runAndRecord(ctx, budget context.Context, source sources.Source, t trial.Test) error {
	testCtx := budget
	if t.OutlastsBudget {
		testCtx = ctx
	}
	o, err := r.runWithRetry(testCtx, t)
	if err != nil {
		return err
	}
	if r.lacksHistoryForFinding(o) && ctx.Err() == nil {
		discard(o.Run.Dir)
		o, err = r.run(ctx, t)
		if err != nil {
			return err
		}
	}
	if t.HasDrawnValues && !o.Began() && !o.Interrupted && !o.Lost() {
		culpritCtx := ctx
		if len(r.subject.System.Settings) == 0 && len(r.subject.System.Sizes) == 0 {
			// The system promises no value, so the failed start cannot be a violation.
			culpritCtx = testCtx
		}
		if err := r.findCulprit(culpritCtx, o); err != nil {
			return err
		}
	}
	r.ledger.observe(source, o)
	return nil
}

// lacksHistoryForFinding reports whether the end of the budget has ended a simulation whose logs have a finding. Only
// its history could show whether a fault explains that finding, so the test must run to its end. Its seed repeats it.
func (r *runner) lacksHistoryForFinding(o *trial.Outcome) bool {
	return o.Interrupted && !o.Stuck && !r.subject.Timing.WallClock &&
		slices.ContainsFunc(o.Judgement.Results, checkers.Result.HasUndecidedFinding)
}

// run runs a test once, and decides whether its violation counts. The caller records or discards the outcome.
func (r *runner) run(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	o, err := r.runUnsettled(ctx, t)
	if err == nil && r.settleOpenBug != nil {
		r.settleOpenBug(o)
	}
	return o, err
}

// runUnsettled is like [runner.run], but does not settle whether a violation is an open bug of the release.
func (r *runner) runUnsettled(ctx context.Context, t trial.Test) (o *trial.Outcome, err error) {
	// The name differs for each test, so that a report does not take other tests for earlier runs of the same one. The
	// name of the search is cut to leave room for the number, because the whole becomes the name of a directory.
	const maxSearchName = 80
	t.Plan.Name = fmt.Sprintf("%.*s-%d", maxSearchName, r.subject.Plan.Name, cmp.Or(t.Number, t.Plan.Seed))
	t.Plan.IgnoreIndexes = t.Plan.IgnoreIndexes || r.ignoresIndexes.Load()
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
		discard(o.Run.Dir)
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
	r.learnIndexes(o)
	o.Ignored = r.counts != nil && o.Violation(nil) != nil && !r.counts(o.Run.Dir)
	return o, nil
}

// runWithRetry runs a test, and in real time once more after an accident such as a lost host. One such accident then
// does not spoil a long search, and yet no test remains without a result because of it.
func (r *runner) runWithRetry(ctx context.Context, t trial.Test) (*trial.Outcome, error) {
	first, err := r.run(ctx, t)
	if err != nil || !r.subject.Timing.WallClock || !first.MayBeAccident() || first.Interrupted {
		return first, err
	}
	second, err := r.run(ctx, t)
	if err != nil {
		return nil, err
	}
	if second.Interrupted && !second.Decided() && second.Violation(nil) == nil {
		// The second run was ended before it had a result, so the first one says more.
		discard(second.Run.Dir)
		return first, nil
	}
	if !second.MayBeAccident() {
		r.ledger.noteAccident(first)
	}
	discard(first.Run.Dir)
	return second, nil
}
