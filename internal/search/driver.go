package search

import (
	"context"
	"time"

	"slices"

	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/sources/cells"
	"github.com/capsize-raft/capsize/internal/search/sources/drawn"
	"github.com/capsize-raft/capsize/internal/search/sources/rulelist"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A driver starts the tests that the scheduler chooses.
//
// Its methods take two contexts. budget ends when the time of the search is over, after which no test begins. ctx
// outlasts it, and bounds the few tests that must finish even then. See [runner.runInFull].
type driver struct {
	subject   *subject.Subject
	ledger    *ledger
	testers   *testers
	scheduler *sources.Scheduler
	// runTest is called in the goroutine of each test. It calls [runner.runInFull], except in unit tests.
	runTest func(ctx, budget context.Context, t trial.Test) (*trial.Outcome, error)
	// startTests has the values for which a start test has begun.
	startTests map[string]bool

	// These sources are also used before or after the others.
	rules       *rulelist.Source
	repetitions *sources.Repetitions
	drawn       *drawn.Source
	cells       *cells.Source
}

// allSources returns the sources of a calibrated search.
func (d *driver) allSources() []sources.Source {
	d.cells = cells.New(d.subject)
	switch {
	case d.subject.OnlyRules != nil:
		return []sources.Source{d.rules}
	case d.subject.Script != "":
		return []sources.Source{d.repetitions.Named()}
	}
	return []sources.Source{
		d.rules, d.repetitions, d.cells, d.drawn, sources.NewExaminations(d.subject), sources.NewDiskErrors(d.subject),
		sources.NewFailovers(d.subject), sources.NewLifecycles(d.subject),
	}
}

// run starts tests until the budget ends, the user has had as many as they have asked for, or no source can make
// another one. It does not wait for the last tests. One that is still active when the budget ends is interrupted,
// unless it has stalled. An interrupted test is judged too.
func (d *driver) run(ctx, budget context.Context, among ...sources.Source) {
	isWanted := func(begun int) bool { return d.subject.Tests == 0 || begun < d.subject.Tests }
	for begun := 0; isWanted(begun) && d.testers.await(budget); {
		choice := d.chooseDueRule(among)
		if choice == nil {
			choice = d.choose(among...)
		}
		switch {
		case choice != nil:
			begun++
			d.startChosen(ctx, budget, choice)
		case d.testers.running == 0:
			return
		default:
			// An outcome can give its source a further test.
			d.testers.step(budget.Done())
		}
	}
}

// chooseDueRule returns the test of a rule if the waiting rules need about all that is left of the budget, so that a
// search tries all rules if it can. If they need far more, the other sources keep their turns.
func (d *driver) chooseDueRule(among []sources.Source) *sources.Choice {
	if d.subject.TriesAllRules || !slices.Contains(among, sources.Source(d.rules)) {
		return nil
	}
	// The bounds allow for the error of the estimate.
	const leastShare, mostShare = 0.7, 1.5
	atOnce := max(d.testers.least, d.testers.most)
	share := d.scheduler.TimeFor(d.rules).Seconds() / float64(atOnce) / d.subject.Left().Seconds()
	if share < leastShare || share > mostShare {
		return nil
	}
	return d.choose(d.rules)
}

// choose returns the best test that can end within the budget, or nil. An error of a source ends the search.
func (d *driver) choose(among ...sources.Source) *sources.Choice {
	left := d.subject.Left() - d.ledger.MeanOverhead()
	choice, err := d.scheduler.Choose(among, func(offer sources.Offer) bool {
		// In virtual time, election times are not real time. In real time the estimate of a long script is too rough to
		// keep it out for most of the budget.
		const maxElections = 24
		duration := time.Duration(min(offer.Elections, maxElections) * float64(d.subject.System.Election))
		return offer.IgnoresBudget || !d.subject.Timing.WallClock || duration <= left
	})
	if err != nil {
		d.testers.fail(err)
	}
	return choice
}

// finish waits for all tests, and lets the sources report.
func (d *driver) finish(among ...sources.Source) error {
	err := d.testers.awaitAll()
	for _, source := range among {
		if reporter, isReporter := source.(sources.Reporter); isReporter {
			reporter.Report(&d.ledger.result)
		}
	}
	return err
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

// startChosen begins the test of a source, which decides what the ledger does with the outcome. The start test after a
// failed start ends only with ctx, because without it a bug would pass as an undecided test.
func (d *driver) startChosen(ctx, budget context.Context, choice *sources.Choice) {
	d.start(ctx, budget, *choice.Test, func(o *trial.Outcome) {
		d.scheduler.Measure(choice, o)
		observe := func() { d.ledger.use(o, choice.Source.Observe(o)) }
		switch {
		case !o.HasDrawnValues || o.Began() || o.Interrupted || o.Lost():
			observe()
		case len(d.subject.System.Settings) == 0 && len(d.subject.System.Sizes) == 0:
			// The system promises no value, so the failed start cannot be a violation.
			d.findCulprit(budget, o, observe)
		default:
			d.findCulprit(ctx, o, observe)
		}
	})
}
