// Package search looks for bugs in real runs without being told where they are. [Run] measures the system, runs the
// tests that package explore draws for it, several at a time, and repeats and shrinks those that fail.
//
// The result is invalid only with a run that is invalid for a reason that the load of the machine does not explain, and
// valid only if most tests were decided and a fault took effect. Only runs that a person may want to read are kept.
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Options configure a search.
type Options struct {
	// Plan names the system and the cluster. Its seed is that of the search.
	Plan harness.Plan
	// IsSet reports whether a key of the plan has the same value in every test. Nil: those that are not the default.
	IsSet func(key string) bool

	Budget   time.Duration // for the calibration and the tests; building the system does not count
	Shrink   time.Duration // for repeating and shrinking all failures, after the budget; 0: they are only reported
	Parallel int           // concurrent tests; 0: one for each processor, and more while these have time left
	Tests    int           // after the calibration; 0: as many as the budget allows
	Collect  bool          // continue after a violation
	By       []string      // checkers whose violations count; empty: all

	// Shard, from 1, selects one of Shards disjoint sequences of tests of the same seed. Zero is the only one.
	Shard, Shards int

	Out      io.Writer // for progress; nil: none
	Terminal bool      // Out can replace a line
	// Progress gets the numbers of tests and of kinds of failure when they change, not concurrently. It may be nil.
	Progress func(tests, failures int)
}

// search is a search in progress.
type search struct {
	Options
	most      int // concurrent tests while the processors have time left
	described harness.Description
	started   time.Time
	stalls    *stallMeter
	progress  *progress
	stop      context.CancelFunc // ends the tests

	mu       sync.Mutex // guards the fields below
	result   reports.Exploration
	system   explore.System
	next     uint64 // number of tests that were drawn
	coverage *coverage
	suspects []*outcome    // violations that the load of the machine may explain, one of each kind
	testing  time.Duration // of all tests: from the first operation to the last final read
	outside  time.Duration // the rest of their time: starting, stopping and judging
	faulty   int           // decided tests after the calibration in which a fault took effect, or none was wanted
	status   harness.Status
	worked   harness.Plan // the largest values with which a test was decided
	lastRun  string       // directory of the last run that was kept
}

// Run searches until a violation is found, the budget is used up or ctx ends, and writes the result to a new directory
// in <runs>/explore. An error means that the search could not begin or could not be recorded.
func Run(ctx context.Context, o Options) (*reports.Exploration, error) {
	s, err := open(virtual.WithProgress(ctx, o.Out), o)
	if err != nil {
		return nil, err
	}
	ctx = build.WithInstalled(ctx) // Describe has run the install command, which concurrent runs must not repeat
	ctx = rundir.WithoutReports(ctx)
	defer s.stalls.start()()
	stopProgress := s.progress.start(s.state)
	err = s.search(ctx)
	stopProgress()
	s.result.Spent = time.Since(s.started)
	if err == nil {
		err = s.confirm(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.result.Dir))
	}
	s.conclude(ctx.Err() != nil)
	if err := s.save(); err != nil { // before shrinking, which a CI job may not wait for
		return nil, err
	}
	s.shrinkAll(ctx)
	return &s.result, s.save()
}

// open builds the system and creates the directory of the search.
func open(ctx context.Context, o Options) (s *search, err error) {
	if o.IsSet == nil {
		o.IsSet = ChangedKeys(o.Plan)
	}
	o.Plan.Seed, o.Shard, o.Shards = cmp.Or(o.Plan.Seed, harness.NewSeed()), max(1, o.Shard), max(1, o.Shards)
	most := o.Parallel
	switch {
	case o.Plan.Cluster == "ssh" || o.Plan.BasePort != 0:
		o.Parallel, most = 1, 1 // the tests share the hosts or the ports
	case o.Parallel > 0:
	case o.Plan.Cluster == "kubernetes" || o.Plan.Cluster == virtual.Cluster: // the nodes are elsewhere, or never wait
		o.Parallel = concurrentTests(1)
	default:
		o.Parallel, most = concurrentTests(1), concurrentTests(maxPerProcessor)
	}
	most = max(most, o.Parallel)
	if !o.IsSet("check-memory") { // the limit is that of the whole process
		o.Plan.CheckMemory = max(o.Plan.CheckMemory, harness.Bytes(most)*memoryPerTest/2)
	}
	s = &search{
		Options: o, most: most, stalls: new(stallMeter), coverage: newCoverage(),
		progress: &progress{out: cmp.Or[io.Writer](o.Out, io.Discard), terminal: o.Terminal},
	}
	if s.described, err = harness.Describe(ctx, o.Plan); err != nil {
		return nil, err
	}
	if err := s.checkFaults(); err != nil {
		return nil, err
	}
	if s.system, err = o.Plan.Space(); err != nil {
		return nil, err
	}
	s.Plan.Name = cmp.Or(o.Plan.Name, "explore-"+s.described.Name)
	s.started = time.Now()
	s.result = reports.Exploration{
		Name: s.Plan.Name, System: s.described.Name, Started: s.started, Seed: o.Plan.Seed, Budget: o.Budget,
		Parallel: o.Parallel,
	}
	if o.Shards > 1 {
		s.result.Shard = fmt.Sprintf("%d/%d", o.Shard, o.Shards)
	}
	s.result.Dir, err = harness.NewTimeDirectory(o.Plan.Runs, "explore", s.started)
	return s, err
}

// ChangedKeys returns a function that reports whether a key of the plan has another value than by default.
func ChangedKeys(plan harness.Plan) func(key string) bool {
	changed, usual := make(map[string]bool), reflect.ValueOf(harness.DefaultPlan())
	for field, value := range reflect.ValueOf(plan).Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		changed[key] = fmt.Sprint(value) != fmt.Sprint(usual.FieldByIndex(field.Index))
	}
	return func(key string) bool { return changed[key] }
}

// search calibrates, and runs tests until the budget is used up. A test that is active then ends early, and is judged.
func (s *search) search(ctx context.Context) error {
	concurrent := reports.Plural(s.most, "test")
	if s.most > s.Parallel {
		concurrent = fmt.Sprintf("%d to %s", s.Parallel, concurrent)
	}
	s.progress.say("exploring %s for %s, seed %d, %s at a time", s.described.Name, s.limit(), s.Plan.Seed, concurrent)
	ctx, s.stop = context.WithCancel(ctx)
	defer s.stop()
	if err := s.calibrate(ctx); err != nil {
		return err
	}
	defer time.AfterFunc(s.left(), s.stop).Stop()
	var begun atomic.Int64
	workers, ctx := errgroup.WithContext(ctx)
	admitting, stopAdmitting := context.WithCancel(ctx)
	defer stopAdmitting()
	spare := &spareTime{busy: machineBusy}
	for worker := range s.most {
		workers.Go(func() error {
			if worker < s.Parallel {
				defer stopAdmitting() // no test is left
			}
			for (worker < s.Parallel || spare.await(admitting)) && ctx.Err() == nil &&
				s.left() > s.meanOutside()+time.Second && (s.Tests == 0 || begun.Add(1) <= int64(s.Tests)) {
				plan, faults, err := s.draw()
				if err != nil {
					return err
				}
				tested, err := s.test(ctx, plan, faults)
				if err != nil {
					return err
				}
				s.record(tested, true)
			}
			return nil
		})
	}
	return workers.Wait()
}

// limit describes when the search ends at the latest.
func (s *search) limit() string {
	if s.Tests > 0 {
		return reports.Plural(s.Tests, "test")
	}
	return s.Budget.String()
}

func (s *search) left() time.Duration { return s.Budget - time.Since(s.started) }

// meanOutside returns how long it takes to start, stop and judge a test.
func (s *search) meanOutside() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outside / time.Duration(max(1, s.result.Tests))
}

const (
	minLength = 5 * time.Second  // of a test, so that it has several faults
	minCheck  = 10 * time.Second // for each checker of a test
	// maxRejected is how many drawn plans in a row may be invalid, as are those with more nodes than a system file has.
	maxRejected = 100
)

// draw returns the next test of this shard.
func (s *search) draw() (plan harness.Plan, faults schedule.Schedule, err error) {
	outside := s.meanOutside()
	s.mu.Lock()
	defer s.mu.Unlock()
	system := s.system
	system.Events = s.coverage.events()
	// Many short tests find more than a few long ones, but starting and judging must stay below a quarter of the time.
	// The last ones end with the budget.
	left := max(s.left()-outside, minLength)
	shortest := min(max(7*outside/2, minLength), left)
	longest := min(max(shortest, s.Budget/4, 6*system.Election), left)
	for range maxRejected {
		seed := s.nextSeed()
		system.Length = 0 // it depends on the drawn settings
		plan, faults = s.Plan.Draw(seed, system, s.IsSet)
		if s.next%basicEvery == 1 && !slices.ContainsFunc(faultKeys, s.IsSet) {
			plan, faults = s.basic(seed, min(max(20*system.ElectionOf(seed), shortest), longest))
		} else if plan.TimeLimit < shortest || plan.TimeLimit > longest {
			system.Length = min(max(plan.TimeLimit, shortest), max(shortest, 2*longest/3))
			plan, faults = s.Plan.Draw(seed, system, s.IsSet)
		}
		s.scaleLimits(&plan, seed)
		if !s.IsSet("check-timeout") { // one history must not take the rest of the budget, or exceed it by much
			plan.CheckTimeout = min(plan.CheckTimeout, max(minCheck, s.left()/8).Round(time.Second))
		}
		if len(faults.Steps) == 0 && plan.Schedule == "" && !s.described.Durable { // the run draws the faults itself
			plan.Nemesis = s.survivable(plan.Nemesis)
		}
		checked := plan
		if len(faults.Steps) > 0 { // they are not in a file yet
			checked.Nemesis, checked.UpgradeTo = []string{"none"}, ""
		}
		if err = checked.Validate(); err == nil {
			break
		}
	}
	return plan, faults, err
}

// basicEvery says how many tests there are for each basic one, which comes first.
const basicEvery = 8

// faultKeys are the keys of a plan with which a user chooses the faults.
var faultKeys = []string{"nemesis", "schedule", "nemesis-interval", "nemesis-overlap", "swarm"}

// basic returns the test of checker run without flags, at the pace of the system. Most bugs need no more than that, and
// a short search has too few tests to leave it to chance whether one of them isolates a leader that has clients.
func (s *search) basic(seed uint64, length time.Duration) (harness.Plan, schedule.Schedule) {
	plan, election := s.Plan, s.system.ElectionOf(seed).Round(time.Millisecond)
	plan.NemesisInterval, plan.NemesisOverlap = 3*election, 1
	if !s.IsSet("nodes") {
		plan.Nodes = s.calibrationPlan().Nodes
	}
	if !s.IsSet("time-limit") {
		plan.TimeLimit = length.Round(time.Millisecond)
	}
	if !s.IsSet("rate") {
		plan.Rate = max(1, math.Round(s.system.Throughput))
	}
	if !s.IsSet("op-timeout") { // clients must not wait for a deposed leader until it has noticed
		plan.OpTimeout = min(max(election/4, 10*s.system.Latency), plan.OpTimeout).Round(time.Millisecond)
	}
	return plan.Draw(seed, s.system, func(key string) bool { return key != "min-ok" || s.IsSet(key) })
}

// nextSeed returns the seed of the next test of this shard. The seeds of a search are consecutive, and begin at a
// random number so that searches with similar seeds share no tests.
func (s *search) nextSeed() uint64 {
	s.next++
	return rand.New(rand.NewPCG(s.Plan.Seed, 0)).Uint64N(1<<31) + s.next*uint64(s.Shards) + uint64(s.Shard)
}

// narrow keeps later tests from using a value with which the system did not work at all, if that is beyond the values
// with which it has worked. Many systems cannot run as a single node, or refuse large requests.
func (s *search) narrow(o *outcome) {
	plan := &o.plan
	switch {
	case o.decided():
		s.worked.Nodes, s.worked.ValueSize = max(s.worked.Nodes, plan.Nodes), max(s.worked.ValueSize, plan.ValueSize)
		s.worked.Groups = max(s.worked.Groups, plan.Groups)
	case o.stalled || o.interrupted:
	case !o.began() && plan.Groups > s.worked.Groups && plan.Nodes >= calibrationNodes && plan.Nodes <= s.worked.Nodes &&
		!s.IsSet("groups"):
		s.system.MaxGroups = min(s.system.MaxGroups, plan.Groups-1)
		s.note("the system did not start with %d Raft groups, so later tests had fewer", plan.Groups)
	case !o.began() && plan.Nodes < calibrationNodes && !s.IsSet("nodes"):
		s.system.MinNodes = max(s.system.MinNodes, plan.Nodes+1)
		s.note("the system did not start with %s, so later tests had more", reports.Plural(plan.Nodes, "node"))
	case !o.began() && plan.Nodes > s.worked.Nodes && !s.IsSet("nodes"):
		s.system.MaxNodes = min(cmp.Or(s.system.MaxNodes, plan.Nodes), plan.Nodes-1)
		s.note("the system did not start with %d nodes, so later tests had fewer", plan.Nodes)
	case o.began() && plan.ValueSize > s.worked.ValueSize && !s.IsSet("value-size"):
		s.system.MaxValueSize = min(s.system.MaxValueSize, int64(max(plan.ValueSize/4, s.worked.ValueSize)))
		s.note("a test with values of %s was not decided, so later tests had smaller ones", plan.ValueSize)
	}
}

func (s *search) reportProgress() {
	if s.Progress != nil {
		s.Progress(s.result.Tests, len(s.result.Failures))
	}
}

// note adds a remark to the result, once.
func (s *search) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(s.result.Notes, text) {
		s.result.Notes = append(s.result.Notes, text)
	}
}
