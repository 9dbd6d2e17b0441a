package search

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A ledger adds up the outcomes of all tests, and prints the progress of the search. Like the subject and the sources,
// it belongs to the goroutine that has called [Run].
type ledger struct {
	subject *subject.Subject
	console *followup.Console
	// collects is true if the search continues after a violation.
	collects bool
	// after has the failures that do not end the search, because its night already knows them. It may be nil.
	after   *results.Rotation
	interim interim
	// hasCalibration is false in a search of variants.
	hasCalibration bool
	// onProgress is [Options].Progress.
	onProgress func(tests, failures int)
	// stop ends the tests, including those that outlast the budget.
	stop context.CancelFunc
	// compared has the events of passed and failed tests, whose differences explain a failure.
	compared followup.Contrast

	result   results.Exploration
	tally    tally.Tally
	coverage *eventCounter
	reach    reach
	storage  storage
	// suspects has one violation of each kind that the load of the machine may explain.
	suspects []*trial.Outcome
	// scriptFailures has an element for each of result.Failures, at the same index.
	scriptFailures []scriptFailure
	// excused has the tests of a working copy that a shipped entry has excused.
	excused followup.Excused
	// ignoresIndexes is true once a test has refuted the indexes in the statuses.
	ignoresIndexes bool
	// testingTime adds up the time from the first operation to the last final read of each test.
	testingTime time.Duration
	// overhead adds up the time for starting, stopping and judging the tests.
	overhead time.Duration
	// realTime adds up the real time of the tests.
	realTime time.Duration
	// lastRun is the directory of the last run that was kept.
	lastRun string
	// hasExample is true once a valid test with drawn faults was kept.
	hasExample bool
}

func newLedger(s *subject.Subject, o Options) *ledger {
	return &ledger{
		subject:        s,
		collects:       o.Collect,
		after:          o.After,
		interim:        interim{receive: o.Interim},
		hasCalibration: !o.Near,
		onProgress:     o.Progress,
		console:        followup.NewConsole(o.Out, o.Terminal),
		coverage:       newEventCounter(),
		reach:          newReach(),
		storage:        make(storage),
	}
}

// use counts, keeps or removes the run of a test.
func (l *ledger) use(o *trial.Outcome, use sources.Use) {
	switch use {
	case sources.Count:
		l.record(o)
	case sources.Keep:
		l.keep(o)
	case sources.Discard:
		trial.Discard(o.Run.Dir)
	}
}

// MeanOverhead implements [drawn.Progress].
func (l *ledger) MeanOverhead() time.Duration {
	return l.overhead / time.Duration(max(1, l.tally.Tests()))
}

// Slowness implements [drawn.Progress].
func (l *ledger) Slowness() float64 {
	if l.testingTime == 0 {
		return 0
	}
	return float64(l.realTime) / float64(l.testingTime)
}

// Events implements [drawn.Progress].
func (l *ledger) Events() []explore.Event { return l.coverage.events() }

// Faults implements [drawn.Progress].
func (l *ledger) Faults() map[string]int { return l.coverage.Faults }

// LeaveOut implements [drawn.Progress].
func (l *ledger) LeaveOut(what string) { l.tally.LeaveOut(what) }

// warn prints a warning and adds it to the tally.
func (l *ledger) warn(kind, text string) {
	l.console.Sayf("warning: %s", text)
	l.tally.Warn(rundir.Warning{Kind: kind, Text: text})
}

// heed adds the remarks of a test or a step to the result.
func (l *ledger) heed(remarks trial.Remarks) {
	for _, note := range remarks.Notes {
		l.note("%s", note)
	}
	for _, reason := range remarks.Obstacles {
		l.tally.Obstruct(rundir.StatusUnknown, reason)
	}
}

// notice takes what any test shows about the search, even one that does not count.
func (l *ledger) notice(o *trial.Outcome) {
	l.heed(o.Remarks)
	l.learnIndexes(o)
	if o.Accident != nil {
		l.noteAccident(o.Accident)
	}
}

// noteAccident says why a test was repeated, because its run is not kept. Only the first accident with each title gets
// a note, since the details of the later ones differ in times and ports.
func (l *ledger) noteAccident(o *trial.Outcome) {
	summary := "a test ran again after: " + o.Title()
	if slices.ContainsFunc(l.result.Notes, func(note string) bool { return strings.HasPrefix(note, summary) }) {
		return
	}
	details := lists.Map(o.Judgement.Failures, func(p rundir.Problem) string { return p.Text })
	// The details are cut off, so that a long error does not bury the other notes.
	const maxDetails = 300
	l.note("%s (%s)", summary, mask.Lines(words.Short(strings.Join(details, "; "), maxDetails)))
}

// hasFoundEnough reports whether the search has a new failure, and was not asked to collect more.
func (l *ledger) hasFoundEnough() bool {
	return !l.collects && !lists.All(l.result.Failures, l.after.HasReported)
}

// reportProgress passes the numbers of tests and failures to [Options].Progress, if that is set.
func (l *ledger) reportProgress() {
	if l.onProgress != nil {
		l.onProgress(l.tally.Tests(), len(l.result.Failures))
	}
}

// note adds a remark to the result, unless the result already has it.
func (l *ledger) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.result.Notes, text) {
		l.result.Notes = append(l.result.Notes, text)
	}
}
