package search

import (
	"cmp"
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/reports"
)

// A diskSeries lets one operation of a procedure fail after the other, each in a test of its own. A pass ends when the
// procedure completes without the error, and the next pass has other habits.
type diskSeries struct {
	rules.DiskSeries
	line *reports.Interruption
	// passes counts the passes that have ended, and next is the position of the next script.
	passes, next int
	// misses counts the tests in a row that have not reached the procedure.
	misses    int
	isRunning bool
}

// diskErrors has the series that a search can test.
type diskErrors struct {
	series []*diskSeries
	// others counts the other tests since the last one of a series.
	others int
}

const (
	// A pass ends after maxSeriesMisses, because the system may not have the procedure.
	maxSeriesMisses = 2
	// After its first pass, a series gets a test only after this many others.
	testsPerRepeatedDiskError = 10
	// A series of fsyncs gets fsyncWeight tests for each test of another one, because each step of a procedure ends with
	// an fsync, while its writes mostly share their error handling.
	fsyncWeight = 3
)

// prepareDiskErrors adds the series to a calibrated search that has scripts. A shard has only some of them.
func (s *search) prepareDiskErrors() {
	if s.onlyRules != nil || !s.hasScripts() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := rules.DiskErrors()
	s.result.DiskErrors = make(reports.Stages, len(all))
	for i, series := range all {
		line := &s.result.DiskErrors[i]
		*line = reports.Interruption{Procedure: series.Procedure, Stage: series.Operation, By: "disk-error"}
		line.Why = s.whyUntestable(series.Scripts[0])
		if line.Why == "" && i%s.Shards == s.Shard-1 {
			s.diskErrors.series = append(s.diskErrors.series, &diskSeries{DiskSeries: series, line: line})
		}
	}
}

// startDiskErrorIfDue is called after the start of another test.
func (s *search) startDiskErrorIfDue(ctx context.Context) {
	series, t := s.nextDiskError()
	if series == nil || !s.testers.await(ctx) || !s.hasTimeFor(cellElections) {
		return
	}
	s.start(func() error { return s.runAndRecord(ctx, t, func(o *outcome) { s.recordDiskError(series, o) }) })
}

// nextDiskError returns the series that has come least far, with its next test. The series is nil if none is due.
func (s *search) nextDiskError() (*diskSeries, test) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.diskErrors.others++
	waiting := lists.Filter(s.diskErrors.series, func(d *diskSeries) bool { return !d.isRunning })
	if len(waiting) == 0 {
		return nil, test{}
	}
	series := slices.MinFunc(waiting, func(a, b *diskSeries) int { return cmp.Or(a.passes-b.passes, a.cost()-b.cost()) })
	distance := s.timing.testsPerDiskError
	if series.passes > 0 {
		distance = testsPerRepeatedDiskError
	}
	if s.diskErrors.others < distance {
		return nil, test{}
	}
	s.diskErrors.others = 0

	rule := series.Scripts[series.next]
	// This field makes [scriptSettings] choose low thresholds.
	rule.Snapshots = series.HasSnapshots
	seed := s.nextScriptSeed()
	t, support := s.scriptTest(rule, seed)
	if !support.Works {
		return nil, test{}
	}
	if series.passes > 0 {
		t.plan.Settings = append(t.plan.Settings, s.system.DrawHabits(seed)...)
	}
	series.isRunning = true
	return series, t
}

func (d *diskSeries) cost() int {
	if d.Operation == faultspec.OnFsync {
		return d.next + 1
	}
	return (d.next + 1) * fsyncWeight
}

// recordDiskError adds the test of a series to the result, and lets the series continue.
func (s *search) recordDiskError(series *diskSeries, o *outcome) {
	failed := s.hasFailed(o)
	s.mu.Lock()
	script := series.Scripts[series.next]
	series.line.Add(interruptionOf(script, o, failed))
	var reach rules.Reach
	// A bug may have ended the script before it saw the error, and must not keep the later operations from failing.
	if !failed && !o.hasKnown() {
		reach = script.ReachIn(o.run.History)
	}
	series.advance(reach)
	s.mu.Unlock()
	s.recordIfTested(o)
}

// advance chooses the next script by how far the last one has come.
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
