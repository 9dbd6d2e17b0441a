// Package search looks for bugs, in real or in virtual time, without being told where they are. [Run] measures the
// system, runs the tests that its sources propose, several at a time, and repeats and shrinks those that fail.
//
// The result is invalid only with a run that is invalid for a reason that the load of the machine does not explain, or
// with a system that does not start as its file promises. Package tally has the rule for the other verdicts. Only runs
// that a person may want to read are kept.
//
// A test is one run of a cluster. A drawn test gets its clients and faults from a seed. A script is a fixed sequence of
// moves that tests one rule of Raft, and the checklist has a line for each rule. A cell is a script that interrupts a
// procedure, such as sending a snapshot, at one of its stages. The calibration is the first tests, which measure the
// system.
//
// The goroutine that calls [Run] owns all state of the search, and receives the outcomes of the tests on a channel.
// Package followup has the steps after the last test.
//
// One scheduler chooses among the offers of all sources. A search knows its system only through a plan and a
// [trial.Runner], so the same one serves programs and the nodes of a Go test.
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/sources/drawn"
	"github.com/capsize-raft/capsize/internal/search/sources/rulelist"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Options configure a search.
type Options struct {
	// Plan names the system and the cluster. The seeds of all tests follow from its seed, and all tests keep the
	// values that the user has given.
	Plan plans.Plan

	// Budget is the time for the calibration and the tests. Building the system does not count.
	Budget time.Duration
	// TriesAllRules is true if Budget is only a default, which must not keep a rule from being tried. The search then
	// plays the rules that are left after Budget. It has no effect if Tests or the keys that the user has fixed exclude
	// scripts.
	TriesAllRules bool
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
	// Counts reports whether the violation of the run in a directory counts. If it is nil, each one does. Concurrent
	// tests call it at the same time.
	Counts func(dir string) bool

	// Base names the commit since which the lines of a Go program in virtual time count as changed. If it is empty, that
	// is the merge base with the main branch.
	Base string

	// RulesBudget is the time for the calibration and the scripts of [Rules], which ignores Budget. With 0 there is no
	// limit.
	RulesBudget time.Duration

	// Rule names the script that every test after the calibration plays, each with another seed. It may be that of a
	// rule, a cell or a variation. If it is empty, the search chooses its tests.
	Rule string

	// Near replaces the calibration and the drawn tests by variants of the plan, which differ from it only in their seeds
	// and in the times of their faults.
	Near bool
	// NewSeedsOnly gives each of these variants a new seed, so that they measure how often a failure occurs.
	NewSeedsOnly bool

	// Source replaces the calibration and all other sources, unless it is nil. The search ends when it has no test.
	Source func(*subject.Subject) sources.Source

	// Shard, from 1, selects one of Shards disjoint sequences of tests of the same seed. Zero means that the search is
	// not divided.
	Shard, Shards int

	// After says what the earlier searches of a series have tried. This search then begins with what has waited longest,
	// and its result has the rotation for the next one. Without Collect, it stops only at a failure that is not
	// among those reported. After is nil for a search that is not part of a series.
	After *results.Rotation

	// Out receives the progress. It may be nil.
	Out io.Writer
	// Terminal is true if Out can replace a line.
	Terminal bool
	// Progress gets the numbers of tests and of kinds of failure when they change, not concurrently. It may be nil.
	Progress func(tests, failures int)

	// Interim gets the result so far, every few seconds and after each new failure, not concurrently. It may be nil.
	Interim func(*results.Exploration)

	// onlyRules has the rules that [Rules] has selected. It is nil in a search with drawn tests.
	onlyRules []rules.Rule
	// namedRules has the names of the rules and topics with which the user has selected them.
	namedRules []string
}

// search connects the steps of a search in progress. No step refers back to it.
type search struct {
	options Options
	// followsLoad lets more than [Options].Parallel tests run while the machine has room.
	followsLoad bool
	// changed has the changed lines of the program. See [ReadChanges].
	changed *changes.Set

	subject *subject.Subject
	ledger  *ledger
	runner  *runner
	driver  *driver
	// release is nil unless the system is built from a working copy.
	release *followup.Release
}

// Run searches until a violation is found, the budget is used up or ctx ends, and writes the result to a new directory
// in <runs>/explore. An error means that the search could not begin, continue or be recorded. After a violation such an
// error is only a note of the result, because the violation counts.
func Run(ctx context.Context, runner trial.Runner, o Options) (*results.Exploration, error) {
	if _, known := rules.Named(o.Rule); o.Rule != "" && !known {
		return nil, plans.InvalidValue("rule", o.Rule, "a rule of checker rules --list")
	}
	runner, end := runner.Begin(&o.Plan)
	defer end()
	if o.onlyRules != nil {
		o.Plan = planOfRules(o.Plan)
	}
	for {
		result, err := runOnce(ctx, runner, o)
		if !errors.Is(err, errOutdated) {
			return result, err
		}
	}
}

// errOutdated ends a search whose tests were drawn from faults that the system has turned out not to support. A search
// without a violation then begins again with its whole budget, and the description of the system gives the reason.
var errOutdated = errors.New("the nodes do not start with everything for which the tests were drawn")

// runOnce runs a search from its beginning to its saved result.
func runOnce(ctx context.Context, runner trial.Runner, o Options) (*results.Exploration, error) {
	s, err := openSearch(ctx, runner, o)
	if err != nil {
		return nil, err
	}
	defer rundir.Directory(s.ledger.result.Dir).Lock()()
	s.ledger.publishInterim()
	// Many short tests allocate much and keep little, so the garbage collector can run less often.
	const gcPercent = 400
	before := debug.SetGCPercent(gcPercent)
	defer debug.SetGCPercent(before)
	if s.subject.Timing.WallClock {
		stopMeasuring := s.runner.lateness.Start()
		defer stopMeasuring()
	}
	s.driver.testers.tick = time.After(s.ledger.console.Interval(minLogInterval))
	s.driver.testers.onTick = s.ledger.showProgress
	s.driver.runTest = func(testCtx, budget context.Context, t trial.Test) (*trial.Outcome, error) {
		o, err := s.runner.runInFull(testCtx, budget, t)
		if err == nil && s.release != nil {
			// An open bug is settled with ctx, which outlasts the budget, because the verdict depends on the answer.
			s.release.SettleOpenBug(ctx, o)
		}
		return o, err
	}
	err = s.runTests(ctx)
	s.ledger.console.Erase()
	s.ledger.result.Spent = time.Since(s.subject.Started)
	if errors.Is(err, errOutdated) {
		s.ledger.console.Sayf("%v", err)
	}
	if err == nil {
		err = s.compareWithRelease(ctx)
	}
	if err == nil {
		err = s.confirmSuspects(ctx)
	}
	return s.finish(ctx, err)
}

// runTests calibrates, and runs tests until the budget is used up.
func (s *search) runTests(ctx context.Context) error {
	s.ledger.console.Sayf("%s", s.firstLine())
	// The three contexts are nested. ctx ends when the caller interrupts the search. searching also ends when the search
	// stops itself, after a failure or an error. budget also ends when the time is over.
	searching, stop := context.WithCancel(ctx)
	defer stop()
	s.ledger.stop = stop
	s.driver.testers.onError = stop
	s.runner.stopped = searching.Done()
	budget, expire := context.WithCancel(searching)
	defer expire()
	only, err := s.onlySource()
	if err != nil {
		return err
	}
	if only != nil {
		defer time.AfterFunc(s.subject.Left(), expire).Stop()
		s.driver.run(searching, budget, only)
		return s.driver.finish(only)
	}

	switch {
	case s.subject.HasStatedTimes():
		s.driver.rules.EndCalibration(s.subject.RunsAllRules(), true)
	case s.subject.TriesAllRules:
		err = s.calibrateBesideRules(searching)
	default:
		err = s.calibrateBesideRules(budget)
	}
	if err != nil {
		// Early rules may still run, so the driver must wait for them before the error is returned.
		s.driver.testers.fail(err)
	}
	if s.subject.TriesAllRules {
		// Drawn tests find bugs that no script does, so a slow calibration must not take all of their time.
		s.subject.SetLimit(max(s.subject.Budget, time.Since(s.subject.Started)+s.subject.Budget/2))
	}
	// The timer is set only now, because the first test of the calibration may outlast the budget.
	defer time.AfterFunc(s.subject.Left(), expire).Stop()
	return s.runSources(searching, budget)
}

// runSources runs the tests of a calibrated search. If the search must try all rules, it plays those that are left
// after the budget, and ends only with ctx.
func (s *search) runSources(ctx, budget context.Context) error {
	if s.subject.OnlyRules == nil {
		s.driver.testSizes(ctx)
	} else if budget.Err() == nil {
		s.estimateRules()
	}
	all := s.driver.allSources()
	s.driver.run(ctx, budget, all...)
	if s.subject.TriesAllRules && ctx.Err() == nil {
		s.estimateRules()
		s.driver.run(ctx, ctx, s.driver.rules)
	}
	return s.driver.finish(all...)
}

// onlySource returns the source that replaces the calibration and all others, or nil if the options name none.
func (s *search) onlySource() (sources.Source, error) {
	if s.options.Source != nil {
		return s.options.Source(s.subject), nil
	}
	if !s.options.Near {
		return nil, nil
	}
	source, err := sources.NewVariants(s.subject)
	if err != nil {
		return nil, err
	}
	source.NewSeedsOnly = s.options.NewSeedsOnly
	source.BeginsUnchanged = s.options.After != nil && !s.options.NewSeedsOnly
	// A night passes this symptom when it repeats a cluster that did not start.
	source.TestsStart = s.options.After.HasReported(results.Failure{Kind: recurrence.NoStart})
	return source, nil
}

// finish concludes and saves a search. ended is the error that has ended its tests, or nil.
func (s *search) finish(ctx context.Context, ended error) (*results.Exploration, error) {
	if err := s.ledger.tally.Absorb(&s.ledger.result, ended); err != nil {
		// The directory has no result, so it is removed. If that fails, err is still the error that matters.
		_ = os.RemoveAll(s.ledger.result.Dir)
		return nil, err
	}
	c := s.conclusion()
	c.concludeRules()
	c.conclude(ctx.Err() != nil)
	c.summarizeRules()
	if s.options.RulesBudget > 0 && s.subject.OnlyRules != nil && ctx.Err() == nil {
		c.noteRulesLeft()
	}
	// The result is saved before shrinking too, because a CI job may not wait for that.
	if err := s.ledger.tally.Absorb(&s.ledger.result, c.save()); err != nil {
		return nil, err
	}
	// A night first looks for the commit of a failure, and explains it in a later search.
	if s.options.After != nil && s.options.Shrink == 0 {
		return &s.ledger.result, nil
	}
	s.ledger.result = s.explain(ctx, s.ledger.result)
	return &s.ledger.result, s.ledger.tally.Absorb(&s.ledger.result, c.save())
}

// judgedPerProcessor is the number of tests per processor for which the checkers' memory limit must suffice, if
// the number of tests follows the load. The limit is set before that number is known, so this is an estimate. A lower
// one leaves each check less memory when many tests are judged at once.
const judgedPerProcessor = 4

// newSearch returns a search for the plan of the options. It chooses a seed if the plan has none, and builds nothing.
func newSearch(runner trial.Runner, o Options) *search {
	set := o.Plan.Given()
	if o.Plan.File().ReadyLimit > 0 {
		// The calibration must not replace a limit of the system file.
		set = set.With(plankey.ReadyLimit)
	}
	o.Plan.Seed = cmp.Or(o.Plan.Seed, plans.NewSeed())
	return newSearchOf(o, &subject.Subject{
		Runner:    runner,
		Plan:      o.Plan,
		Set:       set,
		Timing:    subject.TimingOf(o.Plan.Cluster),
		Budget:    o.Budget,
		Tests:     o.Tests,
		Shard:     max(1, o.Shard),
		Shards:    max(1, o.Shards),
		OnlyRules: o.onlyRules,
		Script:    o.Rule,
		Rotation:  o.After.Next(),
	})
}

// newSearchOf connects the steps for a subject, which replaces the plan and the limits of the options.
func newSearchOf(o Options, subj *subject.Subject) *search {
	if o.TriesAllRules && !o.Near && subj.OnlyRules == nil && subj.AllowsScripts() {
		subj.TriesAllRules = true
		subj.SetLimit(noBudget)
	}
	s := &search{options: o, subject: subj, ledger: newLedger(subj, o)}
	s.options.Parallel, s.followsLoad = s.concurrency()
	judgedAtOnce := s.options.Parallel
	if s.followsLoad {
		judgedAtOnce = concurrentTests(judgedPerProcessor)
	}
	if !subj.Set[plankey.CheckMemory] {
		// The limit applies to the whole process, so it must suffice for all concurrent tests.
		subj.Plan.CheckMemory = checkMemoryLimit(subj.Plan.CheckMemory, judgedAtOnce)
	}
	s.runner = &runner{
		subject:  subj,
		by:       o.By,
		counts:   o.Counts,
		lateness: &clock.StallMeter{Clock: clock.Goroutines{Origin: time.Now()}},
	}
	repeated := sources.NewRepetitions(subj)
	s.driver = &driver{
		subject:     subj,
		ledger:      s.ledger,
		scheduler:   sources.NewScheduler(subj.Rotation),
		testers:     newTesters(s.options.Parallel),
		runTest:     s.runner.runInFull,
		startTests:  make(map[string]bool),
		rules:       rulelist.New(subj, s.ledger.note, repeated.AddIfHeld),
		repetitions: repeated,
		drawn:       drawn.New(subj, s.ledger),
	}
	s.driver.testers.stalled = &s.runner.stalled
	return s
}

// concurrency returns how many tests run at a time in any case, and whether more do while the machine has room.
func (s *search) concurrency() (least int, followsLoad bool) {
	switch {
	case s.subject.Plan.Cluster == "ssh" || s.subject.Plan.BasePort != 0:
		// The tests share the hosts or the ports.
		return 1, false
	case s.options.Parallel > 0:
		return s.options.Parallel, false
	}
	// The local load says nothing about nodes in pods, and a simulation never leaves its processor idle.
	followsLoad = s.subject.Plan.Cluster != "kubernetes" && s.subject.Timing.WallClock
	return concurrentTests(1), followsLoad
}

// openSearch builds the system and creates the directory of the search.
func openSearch(ctx context.Context, runner trial.Runner, o Options) (s *search, err error) {
	s = newSearch(runner, o)
	s.subject.Described, err = runner.Describe(ctx, s.subject.Plan, o.Out)
	if err != nil {
		return nil, err
	}
	s.subject.System = s.subject.Described.Space
	if err := s.subject.UseDeclaredSizes(); err != nil {
		return nil, err
	}
	if err := s.subject.CheckFaults(); err != nil {
		return nil, err
	}
	s.changed, err = ReadChanges(ctx, s.subject.Described, o)
	if err != nil {
		return nil, err
	}
	s.subject.DescribeSystem()
	s.ledger.tally.LeaveOut(s.subject.Described.LeftOut...)
	s.subject.Plan.Name = cmp.Or(s.subject.Plan.Name, "explore-"+s.subject.Described.Name)
	if workingCopy := s.subject.Described.WorkingCopy; workingCopy != nil {
		s.release = &followup.Release{
			Runner: runner, Plan: s.subject.Plan, Copy: workingCopy, Out: o.Out, Console: s.ledger.console,
		}
	}
	s.subject.Started = time.Now()
	if err := s.beginResult(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// beginResult fills in the part of the result that is known before the first test, and creates its directory.
func (s *search) beginResult(ctx context.Context) (err error) {
	s.ledger.result = results.Exploration{
		Name:        s.subject.Plan.Name,
		System:      s.subject.Described.Name,
		Started:     s.subject.Started,
		Seed:        s.subject.Plan.Seed,
		Budget:      s.subject.Budget,
		Parallel:    s.options.Parallel,
		OnlyRules:   s.subject.OnlyRules != nil,
		WorkingCopy: s.subject.Described.WorkingCopy,
		Rotation:    s.subject.Rotation,
		Commit:      HeadOf(ctx, &s.subject.Plan).Commit,
	}
	if source := s.subject.Described.WorkingCopy; source != nil {
		s.ledger.result.Notes = []string{"the system was built from " + source.String()}
	}
	if s.subject.Described.WorkingCopy != nil && s.subject.Timing.WallClock {
		s.ledger.note("real processes do not record which changed lines ran; only checker simulate does")
	}
	if s.subject.Shards > 1 {
		s.ledger.result.Shard = fmt.Sprintf("%d/%d", s.subject.Shard, s.subject.Shards)
	}
	s.ledger.result.Dir, err = rundir.NewTimeDirectory(s.subject.Plan.Runs, rundir.SearchesName, s.subject.Started)
	if err != nil {
		return fmt.Errorf("create the directory of the search: %w", err)
	}
	return nil
}

// SourceOf returns the directory in which a plan has its working copy or its system file. It returns "" for a built-in
// system in a released version.
func SourceOf(plan *plans.Plan) string {
	switch {
	case workcopy.Is(plan.SystemVersion):
		return plan.SystemVersion
	case plan.SystemFile != "":
		return filepath.Dir(plan.SystemFile)
	}
	return ""
}

// HeadOf returns what is checked out in the directory of [SourceOf], or nothing if there is none.
func HeadOf(ctx context.Context, plan *plans.Plan) workcopy.Head {
	if source := SourceOf(plan); source != "" {
		return workcopy.HeadOf(ctx, source)
	}
	return workcopy.Head{}
}

// conclusion returns the step that completes the result. It must be called after the last test.
func (s *search) conclusion() *conclusion {
	return &conclusion{
		subject:        s.subject,
		ledger:         s.ledger,
		changed:        s.changed,
		namedRules:     s.options.namedRules,
		undecidedRules: s.driver.rules.Undecided(),
		hasPreloaded:   s.driver.drawn.HasPreloaded(),
		repeatsFailure: s.options.Near,
	}
}

// ReadChanges returns the changes in the program of a search. The result is nil in real time, which records no
// coverage, and for a program whose source is not in a directory of this machine.
func ReadChanges(ctx context.Context, described trial.Description, o Options) (*changes.Set, error) {
	if o.Plan.Cluster != plans.Virtual {
		return nil, nil
	}
	changed, err := changes.Read(ctx, described.Sources, o.Base)
	if err != nil {
		return nil, &plans.UsageError{Key: "--base", Value: o.Base, Reason: err.Error()}
	}
	return changed, nil
}
