package search

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A ledger adds up the outcomes of all tests, and prints the progress of the search.
type ledger struct {
	subject *subject.Subject
	line    *progress.Line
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
	compared comparedTests

	// mu guards the fields below. While tests run, it also guards the subject and the sources, because an outcome
	// changes them together with the result.
	mu       sync.Mutex
	result   results.Exploration
	tally    tally.Tally
	coverage *eventCounter
	reach    reach
	storage  storage
	// suspects has one violation of each kind that the load of the machine may explain.
	suspects []*trial.Outcome
	// scriptFailures has an element for each of result.Failures, at the same index.
	scriptFailures []scriptFailure
	// timedCheckers says for each checker with a failure whether that failure depends on time.
	timedCheckers map[string]bool
	// comparisons has an element for each known finding that has excused a test of a working copy. Only the findings
	// that are shipped with Capsize are included.
	comparisons []*entryComparison
	// testingTime adds up the time from the first operation to the last final read of each test.
	testingTime time.Duration
	// overhead adds up the time for starting, stopping and judging the tests.
	overhead time.Duration
	// realTime adds up the real time of the tests.
	realTime time.Duration
	// longestTest is the duration of the longest test that has ended within the budget.
	longestTest time.Duration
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
		line:           &progress.Line{Out: cmp.Or[io.Writer](o.Out, io.Discard), Terminal: o.Terminal},
		compared:       comparedTests{failed: make(map[string]*contrastTests)},
		coverage:       newEventCounter(),
		reach:          newReach(),
		storage:        make(storage),
		timedCheckers:  make(map[string]bool),
	}
}

// ask calls question while it holds the lock, so that question can read the ledger, the subject and the sources.
func (l *ledger) ask(question func() bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return question()
}

// next returns the next test of a source. It takes the lock.
func (l *ledger) next(source sources.Source) (*trial.Test, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return source.Next()
}

// observe passes an outcome to its source, which decides what [ledger.use] does with it. It takes the lock.
func (l *ledger) observe(source sources.Source, o *trial.Outcome) {
	l.mu.Lock()
	use := source.Observe(o)
	l.mu.Unlock()
	l.use(o, use)
}

// use counts, keeps or removes the run of a test. The caller must not hold the lock.
func (l *ledger) use(o *trial.Outcome, use sources.Use) {
	switch use {
	case sources.Count:
		l.record(o)
	case sources.Keep:
		l.mu.Lock()
		defer l.mu.Unlock()
		l.keep(o)
	case sources.Discard:
		discard(o.Run.Dir)
	}
}

// MeanOverhead implements [drawn.Progress]. The caller must hold the lock.
func (l *ledger) MeanOverhead() time.Duration {
	return l.overhead / time.Duration(max(1, l.tally.Tests()))
}

// meanTest returns how long a test has taken on average. The caller must hold the lock.
func (l *ledger) meanTest() time.Duration { return l.realTime / time.Duration(max(1, l.tally.Tests())) }

// Slowness implements [drawn.Progress]. The caller must hold the lock.
func (l *ledger) Slowness() float64 {
	if l.testingTime == 0 {
		return 0
	}
	return float64(l.realTime) / float64(l.testingTime)
}

// Events implements [drawn.Progress]. The caller must hold the lock.
func (l *ledger) Events() []explore.Event { return l.coverage.events() }

// Faults implements [drawn.Progress]. The caller must hold the lock.
func (l *ledger) Faults() map[string]int { return l.coverage.Faults }

// LeaveOut implements [drawn.Progress]. The caller must hold the lock.
func (l *ledger) LeaveOut(what string) { l.tally.LeaveOut(what) }

// warn prints a warning and adds it to the tally. It takes the lock.
func (l *ledger) warn(kind, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.say("warning: %s", text)
	l.tally.Warn(rundir.Warning{Kind: kind, Text: text})
}

// noteAccident says why a test was repeated, because its run is not kept. Only the first accident with each title gets
// a note, since the details of the later ones differ in times and ports. It takes the lock.
func (l *ledger) noteAccident(o *trial.Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	summary := "a test ran again after: " + o.Title()
	if slices.ContainsFunc(l.result.Notes, func(note string) bool { return strings.HasPrefix(note, summary) }) {
		return
	}
	details := lists.Map(o.Judgement.Failures, func(p rundir.Problem) string { return p.Text })
	// The details are cut off, so that a long error does not bury the other notes.
	const maxDetails = 300
	l.note("%s (%s)", summary, mask.Lines(words.Short(strings.Join(details, "; "), maxDetails)))
}

// hasFoundEnough reports whether the search has a new failure, and was not asked to collect more. It does not take the
// lock.
func (l *ledger) hasFoundEnough() bool {
	return !l.collects && !lists.All(l.result.Failures, l.after.HasReported)
}

// reportProgress passes the numbers of tests and failures to [Options].Progress, if that is set. It does not take the
// lock.
func (l *ledger) reportProgress() {
	if l.onProgress != nil {
		l.onProgress(l.tally.Tests(), len(l.result.Failures))
	}
}

// note adds a remark to the result, unless the result already has it. It does not take the lock.
func (l *ledger) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.result.Notes, text) {
		l.result.Notes = append(l.result.Notes, text)
	}
}
