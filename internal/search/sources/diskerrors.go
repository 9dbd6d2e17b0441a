package sources

// This file has the source of the tests in which a single operation of a disk fails. It lets the operations of
// each procedure of Raft fail one after the other, because each of them has its own code for the error.
//
// A series is the tests for one procedure and one kind of operation, such as the first, second and third fsync of a
// vote. A pass goes through a series once.

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// DiskErrors advances the series of disk errors.
type DiskErrors struct {
	subject *subject.Subject
	// table has a line for each of [rules.DiskErrors], or none in a search without scripts.
	table results.Stages
	// series has the series that this shard can test.
	series []*diskSeries
}

const (
	// A pass ends after maxSeriesMisses tests in a row that miss the procedure, because the system may not have it.
	maxSeriesMisses = 2
	// A series of fsyncs is worth fsyncWeight other ones, because each step of a procedure ends with an fsync, while its
	// writes mostly share their error handling.
	fsyncWeight = 3
)

// NewDiskErrors returns the source of a calibrated search. A shard has only some of the series.
func NewDiskErrors(of *subject.Subject) *DiskErrors {
	s := &DiskErrors{subject: of}
	if of.OnlyRules != nil || !of.HasScripts() {
		return s
	}
	all := rules.DiskErrors()
	s.table = make(results.Stages, len(all))
	for i, series := range all {
		line := &s.table[i]
		*line = results.Interruption{Procedure: series.Procedure, Stage: series.Operation, By: "disk-error"}
		line.Why = of.WhyUntestable(series.Scripts[0])
		// The shards are numbered from 1, and take the series in turn.
		isOfThisShard := i%of.Shards == of.Shard-1
		if line.Why == "" && isOfThisShard {
			continued := &diskSeries{DiskSeries: series, line: line}
			if position := of.Rotation.Position(continued.name()); position > 0 && position < len(series.Scripts) {
				continued.next = position
			}
			s.series = append(s.series, continued)
		}
	}
	return s
}

// Offers returns the next test of each series. A series has one test at a time, because the outcome decides which
// operation fails next.
func (s *DiskErrors) Offers() (offers []Offer) {
	for _, series := range s.series {
		if series.isRunning {
			continue
		}
		worth := float64(OrdinaryWorth)
		if series.Operation == faultspec.OnFsync {
			worth *= fsyncWeight
		}
		offer := OfScript(series.Scripts[series.next], worth, func() (*trial.Test, error) { return s.testOf(series) })
		offer.Shared = append(offer.Shared, series.Procedure)
		offers = append(offers, offer)
	}
	return offers
}

// testOf returns the next test of a series, or nil if the system does not support it.
func (s *DiskErrors) testOf(series *diskSeries) (*trial.Test, error) {
	rule := series.Scripts[series.next]
	// ScriptTest makes snapshots frequent if the rule says that it needs them.
	rule.Snapshots = series.HasSnapshots
	seed := s.subject.NextScriptSeed(rule.Name)
	t, support := s.subject.ScriptTest(rule, seed)
	if !support.Works {
		return nil, nil
	}
	if series.passes > 0 {
		// A later pass lets the same operations fail again, so it draws habits to differ from the first.
		t.Plan.Settings = append(t.Plan.Settings, s.subject.System.DrawHabits(seed)...)
	}
	series.isRunning = true
	return &t, nil
}

// Observe counts a test in the line of its series, and lets the series continue.
func (s *DiskErrors) Observe(o *trial.Outcome) Use {
	// A series stays at its script while the test runs, so the index is never negative.
	at := slices.IndexFunc(s.series, func(d *diskSeries) bool { return d.Scripts[d.next].Name == o.Rule() })
	series := s.series[at]
	script := series.Scripts[series.next]
	series.line.Add(InterruptionOf(script, o))
	// A bug may have ended the script before it saw the error, and must not keep the later operations from failing. So
	// a test with a bug keeps the zero Reach, with which the series moves on to its next script.
	var reach rules.Reach
	if !o.HasFailed() && !o.HasKnown() {
		reach = script.ReachIn(o.Run.History)
	}
	series.advance(reach)
	if !o.Interrupted {
		s.subject.Rotation.MarkTried(script.Name)
		s.subject.Rotation.SetPosition(series.name(), series.next)
	}
	return CountIfTested(o)
}

// Report adds the table of the series, in which an untried one has no test.
func (s *DiskErrors) Report(result *results.Exploration) { result.DiskErrors = s.table }

// A diskSeries lets one operation of a procedure fail after the other, each in a test of its own. A pass ends when the
// procedure completes without the error, and the next pass has other habits.
type diskSeries struct {
	rules.DiskSeries
	line *results.Interruption
	// passes counts the passes that have ended.
	passes int
	// next is the index in Scripts of the running test, or else of the next one.
	next int
	// misses counts the tests in a row that have not reached the procedure.
	misses int
	// isRunning is true from the start of a test until its outcome is observed.
	isRunning bool
}

// name identifies the series in a [reports.Rotation].
func (d *diskSeries) name() string { return "disk-errors." + d.line.Row() }

// advance moves on to the next script if the last test has reached the procedure, and otherwise stays at the same one.
// It starts a new pass if the error was not observed, after maxSeriesMisses misses, and after the last script.
func (d *diskSeries) advance(reach rules.Reach) {
	d.isRunning = false
	if reach.Why == "" {
		d.next++
		d.misses = 0
	} else {
		d.misses++
	}
	if reach.Unobserved != "" || d.misses == maxSeriesMisses || d.next == len(d.Scripts) {
		d.passes++
		d.next = 0
		d.misses = 0
	}
}
