package search

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/sources/cells"
	"github.com/capsize-raft/capsize/internal/search/sources/drawn"
	"github.com/capsize-raft/capsize/internal/search/sources/rulelist"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A driver starts the tests of the sources in the turns that [driver.phases] gives them.
//
// Its methods take two contexts. budget ends when the time of the search is over, after which no test begins. ctx
// outlasts it, and bounds the few tests that must finish even then. See [runner.runInFull].
type driver struct {
	subject *subject.Subject
	ledger  *ledger
	testers *testers
	// runTest runs a test in a goroutine of its own. It is [search.runTest], except in unit tests.
	runTest func(ctx, budget context.Context, t trial.Test) (*trial.Outcome, error)
	// startTests has the values for which a start test has begun.
	startTests map[string]bool

	// These sources are also used before or after the phases.
	rules       *rulelist.Source
	repetitions *sources.Repetitions
	drawn       *drawn.Source
	cells       *cells.Source

	// isAdmitted is true if the testers have admitted a test that no source has started yet. The admission is kept
	// for the next source, so that a source without a test does not cause a second wait.
	isAdmitted bool
}

// run starts the tests of the phases in their order, waits for all tests, and lets each source report once. A test that
// is still active when the budget ends is interrupted, unless it has stalled. An interrupted test is judged too.
func (d *driver) run(ctx, budget context.Context, phases ...phase) error {
	for _, p := range phases {
		d.startRounds(ctx, budget, p)
	}
	err := d.testers.awaitAll()
	reported := make(map[sources.Source]bool)
	for _, p := range phases {
		for _, t := range slices.Concat(p.main, p.extra) {
			reporter, isReporter := t.source.(sources.Reporter)
			if isReporter && !reported[t.source] {
				reporter.Report(&d.ledger.result)
				reported[t.source] = true
			}
		}
	}
	return err
}

// startRounds starts the tests of a phase, round by round, and does not wait for the last ones to end. It returns when
// the budget ends, the phase does not continue, or no main source starts a test.
func (d *driver) startRounds(ctx, budget context.Context, p phase) {
	for round := 0; d.awaitAdmission(budget); round++ {
		if !p.continues(round) {
			return
		}
		hasStarted := false
		for i := 0; i < len(p.main) && !hasStarted; i++ {
			hasStarted = d.startIfDue(ctx, budget, &p.main[i], round)
		}
		if !hasStarted {
			return
		}
		for i := range p.extra {
			d.startIfDue(ctx, budget, &p.extra[i], round)
		}
	}
}

// startIfDue starts the next test of a source if its turn is due, and reports whether it has started one.
func (d *driver) startIfDue(ctx, budget context.Context, t *turn, round int) bool {
	isDue := t.isDue(round, t.begun)
	if !isDue || !d.awaitAdmission(budget) || !d.hasTimeFor(t.elections) {
		return false
	}
	next, err := t.source.Next()
	if err != nil {
		d.testers.fail(err)
	}
	if next == nil || err != nil {
		return false
	}
	d.isAdmitted = false
	t.begun++
	d.startFrom(ctx, budget, t.source, *next)
	return true
}

// awaitAdmission waits until a test may begin, and reports false if the budget ends first.
func (d *driver) awaitAdmission(budget context.Context) bool {
	if !d.isAdmitted {
		d.isAdmitted = d.testers.await(budget)
	}
	return d.isAdmitted && budget.Err() == nil
}

// hasTimeFor reports whether a script that lasts the given number of election times can end within the budget.
// In virtual time it always can, because election times are not real time there. A turn that states no duration
// has 0 elections, and always has time.
func (d *driver) hasTimeFor(elections int) bool {
	if elections == 0 || !d.subject.Timing.WallClock {
		return true
	}
	return d.subject.Left() >= d.ledger.MeanOverhead()+time.Duration(elections)*d.subject.System.Election
}

// start begins a test, and passes its outcome to handle in the goroutine of the search.
func (d *driver) start(ctx, budget context.Context, t trial.Test, handle func(*trial.Outcome)) {
	t.Plan.IgnoreIndexes = t.Plan.IgnoreIndexes || d.ledger.ignoresIndexes
	run := func() (*trial.Outcome, error) { return d.runTest(ctx, budget, t) }
	d.testers.start(run, func(o *trial.Outcome) {
		d.ledger.notice(o)
		handle(o)
	})
}

// startFrom begins the test of a source, which decides what the ledger does with the outcome. The start test after a
// failed start ends only with ctx, because without it a bug would pass as an undecided test.
func (d *driver) startFrom(ctx, budget context.Context, source sources.Source, t trial.Test) {
	d.start(ctx, budget, t, func(o *trial.Outcome) {
		observe := func() { d.ledger.use(o, source.Observe(o)) }
		switch {
		case !t.HasDrawnValues || o.Began() || o.Interrupted || o.Lost():
			observe()
		case len(d.subject.System.Settings) == 0 && len(d.subject.System.Sizes) == 0:
			// The system promises no value, so the failed start cannot be a violation.
			d.findCulprit(budget, o, observe)
		default:
			d.findCulprit(ctx, o, observe)
		}
	})
}
