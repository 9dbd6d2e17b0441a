package search

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/sources/cells"
	"github.com/capsize-raft/capsize/internal/search/sources/drawn"
	"github.com/capsize-raft/capsize/internal/search/sources/repetitions"
	"github.com/capsize-raft/capsize/internal/search/sources/rulelist"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A driver starts the tests of the sources in the turns that [driver.phases] gives them.
type driver struct {
	subject *subject.Subject
	ledger  *ledger
	testers *testers
	// test runs a test of a source, and passes its outcome to the source and the ledger.
	test func(ctx, budget context.Context, source sources.Source, t trial.Test) error

	// These sources are also used before or after the phases.
	rules       *rulelist.Source
	repetitions *repetitions.Source
	drawn       *drawn.Source
	cells       *cells.Source

	// hasPlace is true if the testers have admitted a test that no source has started yet.
	hasPlace bool
}

// run plays phases, waits for their tests, and lets the sources report. A test that is active when the budget ends is
// interrupted, unless it has stalled, and is judged.
func (d *driver) run(ctx, budget context.Context, phases ...phase) error {
	for _, p := range phases {
		d.play(ctx, budget, p)
	}
	err := d.testers.group.Wait()

	d.ledger.mu.Lock()
	defer d.ledger.mu.Unlock()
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

// play starts the rounds of a phase.
func (d *driver) play(ctx, budget context.Context, p phase) {
	for round := 0; d.awaitPlace(budget); round++ {
		if !d.ledger.ask(func() bool { return p.continues(round) }) {
			return
		}
		hasStarted := false
		for i := 0; i < len(p.main) && !hasStarted; i++ {
			hasStarted = d.offer(ctx, budget, &p.main[i], round)
		}
		if !hasStarted {
			return
		}
		for i := range p.extra {
			d.offer(ctx, budget, &p.extra[i], round)
		}
	}
}

// offer starts the next test of a source if its turn is due, and reports whether it has started one.
func (d *driver) offer(ctx, budget context.Context, t *turn, round int) bool {
	isDue := d.ledger.ask(func() bool { return t.isDue(round, t.begun) })
	if !isDue || !d.awaitPlace(budget) || !d.hasTimeFor(t.elections) {
		return false
	}
	source := t.source
	next, err := d.ledger.next(source)
	if next == nil && err == nil {
		return false
	}
	// An error of the source takes the place of its test, so that it ends the search as the error of a test does.
	d.hasPlace = false
	t.begun++
	d.start(func() error {
		if err != nil {
			return err
		}
		return d.test(ctx, budget, source, *next)
	})
	return true
}

// awaitPlace waits until a test may begin, and reports false if the budget ends first.
func (d *driver) awaitPlace(budget context.Context) bool {
	if !d.hasPlace {
		d.hasPlace = d.testers.await(budget)
	}
	return d.hasPlace && budget.Err() == nil
}

// hasTimeFor reports whether a script that lasts the given number of election times can end within the budget.
// In virtual time it always can, because election times are not real time there.
func (d *driver) hasTimeFor(elections int) bool {
	if elections == 0 || !d.subject.Timing.WallClock {
		return true
	}
	d.ledger.mu.Lock()
	defer d.ledger.mu.Unlock()
	return d.subject.Left() >= d.ledger.MeanOverhead()+time.Duration(elections)*d.subject.System.Election
}

// start runs a test in the background. Its error ends the search.
func (d *driver) start(test func() error) {
	d.testers.start(func() error {
		err := test()
		if err != nil {
			d.ledger.stop()
		}
		return err
	})
}
