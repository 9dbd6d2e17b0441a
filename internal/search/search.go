// Package search looks for bugs, in real or in virtual time, without being told where they are. [Run] measures the
// system, runs the tests that package explore draws for it, several at a time, and repeats and shrinks those that fail.
//
// The result is invalid only with a run that is invalid for a reason that the load of the machine does not explain, or
// with a system that does not start as its file promises. Package tally has the rule for the other verdicts. Only runs
// that a person may want to read are kept.
//
// The subpackages decide, but run nothing and do not import harness. So [harness.Sweep], which simulates reference
// nodes in memory, and package simulation, which runs inside go test, can use them too.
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
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/contrast"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// Options configure a search.
type Options struct {
	// Plan names the system and the cluster. The seeds of all tests follow from its seed.
	Plan harness.Plan
	// IsSet reports whether a key of the plan has the same value in every test. If it is nil, each key that differs from
	// its default has.
	IsSet func(key string) bool

	// Budget is the time for the calibration and the tests. Building the system does not count.
	Budget time.Duration
	// Shrink is the further time for repeating, shrinking and varying failures. With 0 they are only reported.
	Shrink time.Duration
	// Parallel is the number of concurrent tests. With 0 there is one for each processor, and more while the machine has
	// room.
	Parallel int
	// Tests is the number of tests after the calibration. With 0 there are as many as the budget allows.
	Tests int
	// Collect lets the search continue after a violation.
	Collect bool
	// By names the checkers whose violations count. If it is empty, all do.
	By []string
	// Counts reports whether the violation of the run in a directory counts. If it is nil, each one does. Concurrent tests
	// call it at the same time.
	Counts func(dir string) bool

	// Base names the commit since which the lines of a Go program in virtual time count as changed. If it is empty, that
	// is the merge base with the main branch.
	Base string

	// Near replaces the calibration and the drawn tests by variants of the plan, which differ from it only in their seeds
	// and in the times of their faults.
	Near bool

	// Shard, from 1, selects one of Shards disjoint sequences of tests of the same seed. Zero means that the search is not
	// divided.
	Shard, Shards int

	// Out receives the progress. It may be nil.
	Out io.Writer
	// Terminal is true if Out can replace a line.
	Terminal bool
	// Progress gets the numbers of tests and of kinds of failure when they change, not concurrently. It may be nil.
	Progress func(tests, failures int)

	// onlyRules has the rules that [Rules] has selected. It is nil in a search with drawn tests.
	onlyRules []rules.Rule
}

// search is a search in progress.
type search struct {
	Options
	// set has the keys whose values the user has fixed for every test.
	set plankey.Set
	// followsLoad lets more than [Options].Parallel tests run while the machine has room.
	followsLoad bool
	testers     *testers
	timing      timing
	described   harness.Description
	changed     *changes.Set
	started     time.Time
	stalls      *clock.StallMeter
	line        *progress.Line
	// stop ends the tests and closes stopped, which the end of the budget does not do.
	stop    context.CancelFunc
	stopped <-chan struct{}
	// supportCache has the results of [search.worksCached].
	supportCache sync.Map
	// startTests has the values for which a start test has begun.
	startTests sync.Map

	compared compared

	// ignoresIndexes is set once a test has refuted the indexes in the statuses.
	ignoresIndexes atomic.Bool
	indexWarning   sync.Once

	// hasMachines is true if the hooks of a library can compare the state machines.
	hasMachines atomic.Bool

	// mu guards the fields below.
	mu     sync.Mutex
	result reports.Exploration
	tally  tally.Tally
	system explore.System
	// drawnTests counts the tests that were drawn so far.
	drawnTests uint64
	coverage   *reached
	reach      reach
	storage    storage
	// suspects has one violation of each kind that the load of the machine may explain.
	suspects []*outcome
	// scriptFailures has an element for each failure of the result.
	scriptFailures []scriptFailure
	// timedCheckers says for each checker with a failure whether that failure depends on time.
	timedCheckers map[string]bool
	// testingTime adds up the time from the first operation to the last final read of each test.
	testingTime time.Duration
	// overhead adds up the time for starting, stopping and judging the tests.
	overhead time.Duration
	// longestTest is the duration of the longest test that has ended within the budget.
	longestTest time.Duration
	// lastRun is the directory of the last run that was kept.
	lastRun string

	// comparisons has an element for each shipped entry that has excused a test of a working copy.
	comparisons []*comparison

	// cells has the interruptions of procedures that the search can test.
	cells      []*cell
	diskErrors diskErrors
	// heldRules has the rules that have held, in the order in which they are to be repeated.
	heldRules []rules.Rule
	// scriptSeeds counts the seeds that cells and repeated rules have used.
	scriptSeeds uint64

	preloads  preloads
	lifecycle lifecycleTurns
	// withManyGroups adds up the real time of the tests with more than fewGroups.
	withManyGroups time.Duration
	// hadLargeEntries is true once a cell has had large values together with small messages.
	hadLargeEntries bool
	// hasExample is true once a valid test with drawn faults was kept.
	hasExample bool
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
	// Many short tests allocate much and keep little.
	before := debug.SetGCPercent(400)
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
		// The directory has no result.
		_ = os.RemoveAll(s.result.Dir)
		return nil, err
	}
	s.concludeRules()
	s.conclude(ctx.Err() != nil)
	s.summarizeRules()
	if err := s.tally.Absorb(&s.result, s.save()); err != nil {
		// The result is saved before shrinking too, because a CI job may not wait for that.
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
	if o.Plan.SystemReadyLimit() > 0 {
		// The calibration must not replace a limit of the system file.
		set = set.With(plankey.ReadyLimit)
	}
	o.Plan.Seed = cmp.Or(o.Plan.Seed, harness.NewSeed())
	o.Shard, o.Shards = max(1, o.Shard), max(1, o.Shards)
	s := &search{
		Options: o, set: set, timing: timingOf(o.Plan.Cluster), coverage: newReached(), reach: newReach(),
		stalls:        &clock.StallMeter{Clock: clock.Goroutines{Origin: time.Now()}},
		storage:       make(storage),
		timedCheckers: make(map[string]bool),
		line:          &progress.Line{Out: cmp.Or[io.Writer](o.Out, io.Discard), Terminal: o.Terminal},
	}
	s.compared.failed = make(map[string]*contrast.Tests)
	s.Parallel, s.followsLoad = s.concurrency()
	judged := s.Parallel
	if s.followsLoad {
		judged = concurrentTests(judgedPerProcessor)
	}
	if !s.set[plankey.CheckMemory] {
		// The limit applies to the whole process, so it must suffice for all concurrent tests.
		s.Plan.CheckMemory = checkMemory(s.Plan.CheckMemory, judged)
	}
	return s
}

// concurrency returns how many tests run at a time in any case, and whether more do while the machine has room.
func (s *search) concurrency() (least int, followsLoad bool) {
	switch {
	case s.Plan.Cluster == "ssh" || s.Plan.BasePort != 0:
		// The tests share the hosts or the ports.
		return 1, false
	case s.Parallel > 0:
		return s.Parallel, false
	}
	// The local load says nothing about nodes in pods, and a simulation never leaves its processor idle.
	waitsHere := s.Plan.Cluster != "kubernetes" && s.timing.wallClock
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
	if s.changed, err = ReadChanges(ctx, s.Options); err != nil {
		return nil, err
	}
	s.describeSystem()
	s.tally.LeaveOut(s.described.LeftOut...)
	s.Plan.Name = cmp.Or(s.Plan.Name, "explore-"+s.described.Name)
	s.started = time.Now()
	s.result = reports.Exploration{
		Name: s.Plan.Name, System: s.described.Name, Started: s.started, Seed: s.Plan.Seed, Budget: s.Budget,
		Parallel: s.Parallel, OnlyRules: s.onlyRules != nil, WorkingCopy: s.described.WorkingCopy,
	}
	if source := s.described.WorkingCopy; source != nil {
		s.result.Notes = []string{"the system was built from " + source.String()}
	}
	if s.described.WorkingCopy != nil && s.timing.wallClock {
		s.note("real processes do not record which changed lines ran; only checker simulate does")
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
		return s.searchVariants(searching, budget, expire)
	}

	waiting, err := s.calibrateBesideRules(budget)
	if s.onlyRules == nil {
		defer time.AfterFunc(s.left(), expire).Stop()
	}
	if err == nil && s.onlyRules == nil {
		err = s.testSizes(ctx)
	}
	if err != nil {
		stop()
	}
	s.prepareCells()
	s.prepareDiskErrors()
	s.startRules(ctx, budget, waiting)
	if s.onlyRules == nil {
		s.startDrawnTests(ctx, budget)
	}
	testErr := s.testers.group.Wait()
	return cmp.Or(err, testErr)
}

// startDrawnTests starts one test after the other, until none is left or the next one could not end within the budget.
// Every second test plays a cell, if the search has any. Rules are repeated between them.
func (s *search) startDrawnTests(ctx, budget context.Context) {
	for begun := 0; s.Tests == 0 || begun < s.Tests; begun++ {
		if !s.testers.await(budget) || s.left() <= s.meanOverhead()+s.timing.shortestTest {
			return
		}
		if begun%2 == 0 || !s.startCell(budget) {
			s.start(func() error { return s.testNext(ctx, budget) })
		}
		if (begun+1)%s.timing.testsPerRepetition == 0 && s.testers.await(budget) {
			s.startRepetition(budget)
		}
		s.startLifecycleIfDue(budget)
		s.startDiskErrorIfDue(budget)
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
			// The system promises no value, so the failed start cannot be a violation.
			ctx = budget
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
	if s.onlyRules != nil {
		return reports.Plural(len(s.onlyRules), "rule")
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

// meanOverhead returns how long it takes to start, stop and judge a test.
func (s *search) meanOverhead() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.overhead / time.Duration(max(1, s.tally.Tests()))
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
