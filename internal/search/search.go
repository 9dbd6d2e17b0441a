// Package search looks for bugs in real runs without being told where they are. [Run] measures the system, runs the
// tests that package explore draws for it, several at a time, and repeats and shrinks those that fail.
//
// The result is invalid only with a run that is invalid for a reason that the load of the machine does not explain, or
// with a system that does not start as its file promises. Package tally has the rule for the other verdicts. Only runs
// that a person may want to read are kept.
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/deploy/sharedagent"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/contrast"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// Options configure a search.
type Options struct {
	// Plan names the system and the cluster. Its seed is that of the search.
	Plan harness.Plan
	// IsSet reports whether a key of the plan has the same value in every test. Nil: those that are not the default.
	IsSet func(key string) bool

	Budget   time.Duration // for the calibration and the tests; building the system does not count
	Shrink   time.Duration // for repeating, shrinking and varying failures, after the budget; 0: they are only reported
	Parallel int           // concurrent tests; 0: one for each processor, and more while the machine has room
	Tests    int           // after the calibration; 0: as many as the budget allows
	Collect  bool          // continue after a violation
	By       []string      // checkers whose violations count; empty: all
	// Counts reports whether the violation of the run in a directory counts. Nil: each one does. Concurrent tests call
	// it at the same time.
	Counts func(dir string) bool

	// Near replaces the calibration and the drawn tests by variants of the plan, which differ from it only in their seeds
	// and in the times of their faults.
	Near bool

	// Shard, from 1, selects one of Shards disjoint sequences of tests of the same seed. Zero is the only one.
	Shard, Shards int

	Out      io.Writer // for progress; nil: none
	Terminal bool      // Out can replace a line
	// Progress gets the numbers of tests and of kinds of failure when they change, not concurrently. It may be nil.
	Progress func(tests, failures int)

	only []rules.Rule // of [Rules]; nil in a search with drawn tests
}

// search is a search in progress.
type search struct {
	Options
	set         plankey.Set // the keys that have the same value in every test
	followsLoad bool        // more than [Options].Parallel tests run while the machine has room
	testers     *testers
	timing      timing
	described   harness.Description
	started     time.Time
	stalls      *clock.StallMeter
	line        *progress.Line
	stop        context.CancelFunc // ends the tests
	stopped     <-chan struct{}    // is closed by stop, but not by the end of the budget
	answers     sync.Map           // see [search.worksOnce]
	startTests  sync.Map           // the values with which one has begun

	compared compared

	ignoresIndexes atomic.Bool // see [search.learnIndexes]
	indexWarning   sync.Once

	hasMachines atomic.Bool // the hooks of a library can compare the state machines

	mu       sync.Mutex // guards the fields below
	result   reports.Exploration
	tally    tally.Tally
	system   explore.System
	next     uint64 // number of tests that were drawn
	coverage *reached
	reach    reach
	storage  storage
	suspects []*outcome      // violations that the load of the machine may explain, one of each kind
	scripted []scriptFailure // for each of the failures of the result
	timed    map[string]bool // the checkers of failures that depend on time
	testing  time.Duration   // of all tests: from the first operation to the last final read
	outside  time.Duration   // the rest of their time: starting, stopping and judging
	longest  time.Duration   // of the tests that have ended within the budget
	lastRun  string          // directory of the last run that was kept

	comparisons []*comparison // of the shipped entries that have excused a test of a working copy

	cells       []*cell      // that the search can test
	heldRules   []rules.Rule // in the order in which they are to be repeated
	scriptSeeds uint64       // the number of seeds that the tests of both have used

	preloads        preloads
	lifecycle       lifecycleTurns
	withManyGroups  time.Duration // the real time of the tests with more than fewGroups
	hadLargeEntries bool          // a cell has had large values together with small messages
	hasExample      bool          // a valid test with drawn faults was kept
}

// Run searches until a violation is found, the budget is used up or ctx ends, and writes the result to a new directory
// in <runs>/explore. An error means that the search could not begin, continue or be recorded. After a violation such an
// error is only a note of the result, because the violation counts.
func Run(ctx context.Context, o Options) (*reports.Exploration, error) {
	ctx, stopAgent := sharedagent.With(ctx)
	defer stopAgent()
	ctx, releaseFiles := build.PinFiles(ctx)
	defer releaseFiles()
	for {
		result, err := runOnce(ctx, o)
		if !errors.Is(err, errOutdated) {
			return result, err
		}
	}
}

// errOutdated ends a search whose tests were drawn from faults that the system has turned out not to support. A search
// without a violation then begins again with its whole budget, and the description of the system gives the reason.
var errOutdated = errors.New("the nodes do not start with everything for which the tests were drawn")

func runOnce(ctx context.Context, o Options) (*reports.Exploration, error) {
	s, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	before := debug.SetGCPercent(400) // many short tests allocate much and keep little
	defer debug.SetGCPercent(before)
	stopMeasuring := s.stalls.Start()
	defer stopMeasuring()
	stopProgress := s.showProgress()
	err = s.search(ctx)
	stopProgress()
	s.result.Spent = time.Since(s.started)
	if errors.Is(err, errOutdated) {
		s.say("%v", err)
	}
	if err == nil {
		err = s.compareWithRelease(ctx)
	}
	if err == nil {
		err = s.confirm(ctx)
	}
	return s.finish(ctx, err)
}

// finish concludes and saves a search, whose tests have ended with an error or with nil.
func (s *search) finish(ctx context.Context, ended error) (*reports.Exploration, error) {
	if err := s.tally.Absorb(&s.result, ended); err != nil {
		_ = os.RemoveAll(s.result.Dir) // it has no result
		return nil, err
	}
	s.concludeRules()
	s.conclude(ctx.Err() != nil)
	s.summarizeRules()
	if err := s.tally.Absorb(&s.result, s.save()); err != nil { // before shrinking, which a CI job may not wait for
		return nil, err
	}
	s.shrinkAll(ctx)
	s.explainAll()
	s.replayAll(ctx)
	for i, f := range s.result.Failures {
		s.result.Failures[i].Release = OnRelease(ctx, harness.Directory(f.Run.Dir), s.Out)
	}
	return &s.result, s.tally.Absorb(&s.result, s.save())
}

// judgedPerProcessor is how many tests may be judged at the same time, as far as the limit of their memory goes.
const judgedPerProcessor = 4

// newSearch returns a search whose options have their defaults.
func newSearch(o Options) *search {
	set := o.userSet()
	if o.Plan.SystemReadyLimit() > 0 { // the calibration must not replace it
		set = set.With(plankey.ReadyLimit)
	}
	o.Plan.Seed = cmp.Or(o.Plan.Seed, harness.NewSeed())
	o.Shard, o.Shards = max(1, o.Shard), max(1, o.Shards)
	s := &search{
		Options: o, set: set, timing: timingOf(o.Plan.Cluster), coverage: newReached(), reach: newReach(),
		stalls:  &clock.StallMeter{Clock: clock.Goroutines{Origin: time.Now()}},
		storage: make(storage),
		timed:   make(map[string]bool),
		line:    &progress.Line{Out: cmp.Or[io.Writer](o.Out, io.Discard), Terminal: o.Terminal},
	}
	s.compared.failed = make(map[string]*contrast.Tests)
	s.Parallel, s.followsLoad = s.concurrency()
	judged := s.Parallel
	if s.followsLoad {
		judged = concurrentTests(judgedPerProcessor)
	}
	if !s.set[plankey.CheckMemory] { // the limit is that of the whole process
		s.Plan.CheckMemory = checkMemory(s.Plan.CheckMemory, judged)
	}
	return s
}

// concurrency returns how many tests run at a time in any case, and whether more do while the machine has room.
func (s *search) concurrency() (least int, followsLoad bool) {
	switch {
	case s.Plan.Cluster == "ssh" || s.Plan.BasePort != 0: // the tests share the hosts or the ports
		return 1, false
	case s.Parallel > 0:
		return s.Parallel, false
	}
	waitsHere := s.Plan.Cluster != "kubernetes" && s.timing.wallClock // other nodes are elsewhere, or never wait
	return concurrentTests(1), waitsHere
}

// open builds the system and creates the directory of the search.
func open(ctx context.Context, o Options) (s *search, err error) {
	s = newSearch(o)
	if s.described, err = (harness.RunOptions{Out: s.Out}).Describe(ctx, s.Plan); err != nil {
		return nil, err
	}
	if s.system, err = s.Plan.Space(); err != nil {
		return nil, err
	}
	if err := s.useDeclaredSizes(); err != nil {
		return nil, err
	}
	if err := s.checkFaults(); err != nil {
		return nil, err
	}
	s.describeSystem()
	s.tally.LeaveOut(s.described.LeftOut...)
	s.Plan.Name = cmp.Or(s.Plan.Name, "explore-"+s.described.Name)
	s.started = time.Now()
	s.result = reports.Exploration{
		Name: s.Plan.Name, System: s.described.Name, Started: s.started, Seed: s.Plan.Seed, Budget: s.Budget,
		Parallel: s.Parallel, OnlyRules: s.only != nil, WorkingCopy: s.described.WorkingCopy,
	}
	if source := s.described.WorkingCopy; source != nil {
		s.result.Notes = []string{"the system was built from " + source.String()}
	}
	if s.Shards > 1 {
		s.result.Shard = fmt.Sprintf("%d/%d", s.Shard, s.Shards)
	}
	if s.result.Dir, err = harness.NewTimeDirectory(s.Plan.Runs, rundir.SearchesName, s.started); err != nil {
		return nil, fmt.Errorf("create the directory of the search: %w", err)
	}
	return s, nil
}

// userSet returns the keys that the caller has set.
func (o *Options) userSet() plankey.Set {
	if o.IsSet == nil {
		return ChangedKeys(o.Plan)
	}
	return plankey.SetOf(o.IsSet)
}

// ChangedKeys returns the keys of a plan that have another value than by default.
func ChangedKeys(plan harness.Plan) plankey.Set {
	changed := make(plankey.Set)
	usual := reflect.ValueOf(harness.DefaultPlan())
	for field, value := range reflect.ValueOf(plan).Fields() {
		changed[plankey.OfField(field)] = fmt.Sprint(value) != fmt.Sprint(usual.FieldByIndex(field.Index))
	}
	changed[plankey.Workload] = plan.Workload != plan.DefaultWorkload()
	return changed
}

// search calibrates, and runs tests until the budget is used up. A test that is active then ends early, unless it has
// stalled, and is judged.
func (s *search) search(ctx context.Context) error {
	concurrent := reports.Plural(s.Parallel, "test") + " at a time"
	if s.followsLoad {
		concurrent += ", and more while the machine has room"
	}
	s.testers = newTesters(s.Parallel)
	s.say("exploring %s for %s, seed %d, %s", s.described.Name, s.limit(), s.Plan.Seed, concurrent)
	searching, stop := context.WithCancel(ctx)
	defer stop()
	s.stop = stop
	s.stopped = searching.Done()
	budget, expire := context.WithCancel(searching)
	defer expire()
	if s.Near {
		return s.searchNear(searching, budget, expire)
	}

	waiting, err := s.calibrateBesideRules(budget)
	if s.only == nil {
		defer time.AfterFunc(s.left(), expire).Stop()
	}
	if err == nil && s.only == nil {
		err = s.testSizes(ctx)
	}
	if err != nil {
		stop()
	}
	s.prepareCells()
	s.startRules(ctx, budget, waiting)
	if s.only == nil {
		s.startDrawnTests(ctx, budget)
	}
	testErr := s.testers.group.Wait()
	return cmp.Or(err, testErr)
}

// startDrawnTests starts one test after the other, until none is left or the next one could not end within the budget.
// Every second one is that of a cell, if the search has any. Rules are repeated between them.
func (s *search) startDrawnTests(ctx, budget context.Context) {
	for begun := 0; s.Tests == 0 || begun < s.Tests; begun++ {
		if !s.testers.await(budget) || s.left() <= s.meanOutside()+s.timing.shortestTest {
			return
		}
		if begun%2 == 0 || !s.startCell(budget) {
			s.start(func() error { return s.testNext(ctx, budget) })
		}
		if (begun+1)%s.timing.testsPerRepetition == 0 && s.testers.await(budget) {
			s.startRepetition(budget)
		}
		s.startLifecycleIfDue(budget)
	}
}

// start runs a test in the background. Its error ends the search.
func (s *search) start(test func() error) {
	s.testers.start(func() error {
		err := test()
		if err != nil {
			s.stop()
		}
		return err
	})
}

// runAndRecord runs a test, and passes its outcome to record.
func (s *search) runAndRecord(ctx context.Context, t test, record func(*outcome)) error {
	o, err := s.runWithRetry(ctx, t)
	if err == nil {
		record(o)
	}
	return err
}

// testNext draws, runs and records a test, which ends early with the budget. The start test after a failed start
// ends only with ctx, because without it a bug would pass as an undecided test.
func (s *search) testNext(ctx, budget context.Context) error {
	next, err := s.draw()
	if err != nil {
		return fmt.Errorf("draw a test: %w", err)
	}
	o, err := s.runWithRetry(budget, next)
	if err != nil {
		return err
	}
	if !o.began() && !o.interrupted && !o.lost() {
		if len(s.system.Settings)+len(s.system.Sizes) == 0 {
			ctx = budget // nothing is promised
		}
		if err := s.findCulprit(ctx, o); err != nil {
			return err
		}
	}
	s.record(o)
	return nil
}

// limit describes when the search ends at the latest.
func (s *search) limit() string {
	if s.only != nil {
		return reports.Plural(len(s.only), "rule")
	}
	if s.Tests > 0 {
		return reports.Plural(s.Tests, "test")
	}
	return inSeconds(s.Budget)
}

// hasFoundEnough reports whether the search has a failure, and was not asked to collect more.
func (s *search) hasFoundEnough() bool { return !s.Collect && len(s.result.Failures) > 0 }

// left returns the rest of the budget, which is negative while the last tests end.
func (s *search) left() time.Duration { return s.Budget - time.Since(s.started) }

// meanOutside returns how long it takes to start, stop and judge a test.
func (s *search) meanOutside() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outside / time.Duration(max(1, s.tally.Tests()))
}

func (s *search) reportProgress() {
	if s.Progress != nil {
		s.Progress(s.tally.Tests(), len(s.result.Failures))
	}
}

// note adds a remark to the result, once.
func (s *search) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(s.result.Notes, text) {
		s.result.Notes = append(s.result.Notes, text)
	}
}
