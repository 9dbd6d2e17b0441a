package nightly

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// Runner runs one plan and returns the result. An error means that the run could not be recorded.
//
// newID chooses an ID for the run and records it, so that the night never takes the run of another night with the same
// name and seed.
type Runner func(ctx context.Context, plan harness.Plan, newID func() string) (results.NightRun, error)

// Options configure a nightly run.
type Options struct {
	Matrix   *Matrix
	Runs     string   // the store, with the run directories; the directories of nightly runs are in nightly/
	Only     []string // patterns of names; empty: all tests
	Seed     uint64   // of the order and the runs
	Parallel int      // concurrent runs; 0: as many as the machine allows
	Resume   bool     // continue the last nightly run, which was interrupted
	Command  string   // that repeats the nightly run
	// Prepare builds or downloads the system of a plan. It is called once for each system. Nil: nothing to prepare.
	Prepare func(ctx context.Context, plan *harness.Plan) error
	Run     Runner
	Checker string    // the program that runs searches and variants; without it, no failure is passed on to the next night
	Out     io.Writer // gets a line for each completed test
	// IsWorker is true on a worker, whose record no later night reads.
	IsWorker bool
	// Progress is called after each test, not concurrently, and must not keep the record. It may be nil.
	Progress func(*results.Night)

	// runSearch and runBisection are nil except in unit tests, which have neither a cluster nor a repository.
	runSearch    func(ctx context.Context, checker string, order searchOrder) (*results.Exploration, error)
	runBisection func(ctx context.Context, c call, o bisect.Options) (*bisect.Result, error)
}

// job is a nightly run in progress.
type job struct {
	Options
	tests    []Test // with the same indices as record.Tests
	cleaner  *cleaner
	ready    map[string]func(context.Context) error // by system
	dir      string
	release  func() // unlocks dir
	why      string // reason for the number of concurrent runs
	started  time.Time
	before   time.Duration // spent before the nightly run was resumed
	deadline time.Time
	// earlierCommits has the commits of the earlier nights for the title of each test, the latest first.
	earlierCommits map[string][]string
	// gone has the failures that earlier nights have found to be gone, by their systems.
	gone map[string][]*results.NightFailure
	// buildTime adds up the nanoseconds for which searches have waited for their builds.
	buildTime atomic.Int64
	// tracedStarts has the systems whose failed start has been bisected.
	tracedStarts sync.Map

	mu     sync.Mutex
	record *results.Night
}

// Run executes a nightly run, and returns its record and its directory. If ctx ends early, active
// runs stop early, and the result covers what has run. All files are written after each test. If that fails, the
// record so far comes with the error, because a violation in it counts.
func Run(ctx context.Context, o Options) (*results.Night, string, error) {
	j, err := open(ctx, o)
	if err != nil {
		return nil, "", err
	}
	defer j.release()
	j.announce()
	if err := j.cleaner.clean(j.record); err != nil {
		return nil, "", err
	}
	// The suite only fails if it cannot write the record.
	if _, err := suite.Run(ctx, j.cases(), j.record.Parallel, j.finish); err != nil {
		return j.record, j.dir, err
	}
	return j.record, j.dir, j.close(ctx.Err() != nil)
}

func (j *job) announce() {
	r := j.record
	fmt.Fprintf(j.Out, "%s, seed %d, budget %s, results in %s\n", words.Plural(len(r.Tests), "test"), r.Seed,
		j.deadline.Sub(j.started).Round(time.Second), j.dir)
	fmt.Fprintf(j.Out, "concurrent runs: %d (%s)\n", r.Parallel, j.why)
	if r.LeftOut > 0 {
		fmt.Fprintf(j.Out, "%s skipped, not supported by the system\n", words.Plural(r.LeftOut, "combination"))
	}
}

// Tests returns the tests of a matrix whose names match a pattern, in the order of a seed, and the
// number of unsupported combinations. It returns a usage error if one of them is too long for the budget.
func Tests(m *Matrix, only []string, seed uint64) ([]Test, int, error) {
	all, leftOut, err := m.Expand()
	if err != nil {
		return nil, 0, err
	}
	tests := slices.DeleteFunc(slices.Clone(all), func(t Test) bool {
		return len(only) > 0 && !slices.ContainsFunc(only, func(pattern string) bool { return matches(pattern, t.Name) })
	})
	if len(tests) == 0 {
		return nil, 0, harness.InvalidValue("--only", strings.Join(only, ","),
			"patterns that match a test, such as 'etcd-*' (checker nightly --list prints the names)")
	}
	if err := m.checkBudget(tests); err != nil {
		return nil, 0, err
	}
	tests, err = m.Shard.part(tests)
	return shuffle(tests, seed), leftOut, err
}

// open creates the record of a nightly run, or loads that of the last one to resume it.
func open(ctx context.Context, o Options) (*job, error) {
	if o.runSearch == nil {
		o.runSearch = searchInProcess
		o.runBisection = bisectInProcess
	}
	asGiven := o.Runs
	var err error
	if o.Runs, err = filepath.Abs(o.Runs); err != nil {
		return nil, fmt.Errorf("open the runs: %w", err)
	}
	nights, damaged, err := loadWithDamaged(o.Runs)
	if err != nil {
		return nil, err
	}
	j := &job{Options: o, started: time.Now(), ready: make(map[string]func(context.Context) error)}
	if o.Resume {
		if err := j.resume(nights); err != nil {
			return nil, err
		}
		nights = nights[:len(nights)-1]
	}
	tests, leftOut, err := Tests(o.Matrix, j.Only, j.Seed)
	if err != nil {
		return nil, err
	}
	if !o.Resume {
		if j.dir, err = rundir.NewTimeDirectory(o.Runs, nightsDir, j.started); err != nil {
			return nil, err
		}
		j.record = &results.Night{Started: j.started, Command: o.Command}
	}
	j.release = harness.Directory(j.dir).Lock()
	r := j.record
	r.Runs, r.Matrix, r.Only, r.Seed, r.Budget = asGiven, o.Matrix.path, j.Only, j.Seed, o.Matrix.Budget
	r.Machine, r.Capsize, r.LeftOut, r.Ended, r.Notes = describeMachine(), self.Version(), leftOut, time.Time{}, nil
	if searched := o.Matrix.searched; searched != nil {
		r.Notes = searched.notes()
	}
	r.Shard = o.Matrix.Shard.String()
	r.Job = rundir.JobOf(os.Getenv, j.dir)
	r.Format = recordFormat
	r.PullRequest = targetBranch() != ""
	if r.Parallel, j.why = parallelism(tests); o.Parallel > 0 {
		r.Parallel, j.why = o.Parallel, "--parallel"
	}
	j.addTests(ctx, tests, nights, damaged)
	r.Orphans = j.orphans(nights)
	nights = withDamaged(nights, damaged)
	if r.PullRequest {
		nights = nil // so that its cleaner leaves them alone
	}
	j.deadline = j.started.Add(o.Matrix.Budget - j.before)
	j.cleaner = newCleaner(o.Runs, o.Matrix.Keep, append(nights, storedNight{filepath.Base(j.dir), r}), o.Out)
	return j, j.save()
}

// addTests adds the tests to the record, first those with failures to repeat. A resumed nightly run keeps the results
// and the failures that it has.
func (j *job) addTests(ctx context.Context, tests []Test, nights []storedNight, damaged []string) {
	done := j.record.Tests
	j.record.Tests = nil
	heads := make(map[string]workcopy.Head)
	j.earlierCommits = make(map[string][]string)
	j.gone = goneFailures(nights)
	var withFailures int
	for _, t := range tests {
		j.prepareOnce(t)
		head, isKnown := heads[systemKey(t)]
		if !isKnown {
			head = search.HeadOf(ctx, &t.Plan)
			heads[systemKey(t)] = head
		}
		record := j.newRecord(t, nights)
		describeSource(&record, head)
		if j.tracksFailures() && t.Expect == results.ExpectValid {
			j.earlierCommits[record.Title()] = inherit(&record, nights, damaged, j.record.Capsize)
		}
		if i := slices.IndexFunc(done, func(d results.NightTest) bool { return d.Title() == record.Title() }); i >= 0 {
			record.Failures = done[i].Failures
			record.Suspects = done[i].Suspects
			record.Rotation = done[i].Rotation
			if done[i].Outcome != results.NotRun {
				record = done[i]
			}
		}
		at := len(j.tests)
		switch {
		case t.isOptional: // the others get its time if it cannot run
			at = 0
			withFailures++
		case record.HasOpenFailure():
			at = withFailures
			withFailures++
		}
		j.tests = slices.Insert(j.tests, at, t)
		j.record.Tests = slices.Insert(j.record.Tests, at, record)
	}
}

// tracksFailures reports whether the night can repeat failures with their variants.
func (j *job) tracksFailures() bool { return j.Checker != "" }

// resume loads the last nightly run. It returns a usage error if there is nothing to resume.
func (j *job) resume(nights []storedNight) error {
	cannot := func(format string, args ...any) error {
		return &harness.UsageError{Reason: "--resume: " + fmt.Sprintf(format, args...)}
	}
	if len(nights) == 0 {
		return cannot("%s has no nightly run", j.Runs)
	}
	last := nights[len(nights)-1]
	j.dir, j.record, j.Seed, j.Only, j.before = filepath.Join(j.Runs, nightsDir, last.name), last.Night,
		last.Seed, last.Only, last.Spent
	switch left := j.Matrix.Budget - j.before; {
	case last.Ran() == len(last.Tests):
		return cannot("the last nightly run, %s, has run all its tests", last.name)
	case last.Shard != j.Matrix.Shard.String():
		return cannot("the last nightly run, %s, was of another part of the matrix: --shard %q", last.name, last.Shard)
	case last.Matrix != j.Matrix.path:
		return cannot("the last nightly run, %s, used the matrix %s", last.name, last.Matrix)
	case harness.Directory(j.dir).InProgress():
		return cannot("the last nightly run, %s, is in progress", last.name)
	case left <= 0:
		return cannot("the last nightly run, %s, has used its budget: want a --budget of more than %s", last.name,
			j.before.Round(time.Second))
	}
	return nil
}

// newRecord returns the record of a test that has not run.
func (j *job) newRecord(t Test, nights []storedNight) results.NightTest {
	record := results.NightTest{
		Name: t.Name, Nth: t.Nth, System: t.System, Workload: t.Plan.Workload, Faults: t.Faults, Cluster: t.Plan.Cluster,
		Quarantine: j.Matrix.quarantineOf(t.Name, j.started), Before: before(nights, t.Name),
	}
	if t.Expect != results.ExpectValid {
		record.Expect = t.Expect
	}
	return record
}

// prepareOnce lets the first test of a system prepare it. After a failure it is not tried again, and reported once
// instead of for each test.
func (j *job) prepareOnce(t Test) {
	if j.ready[systemKey(t)] != nil {
		return
	}
	var once sync.Once
	var err error
	j.ready[systemKey(t)] = func(ctx context.Context) error {
		once.Do(func() {
			if j.Prepare == nil {
				return
			}
			err = j.Prepare(ctx, &t.Plan)
			if t.isOptional && err == nil {
				// A search would count it against the system if its nodes did not start under the supervisor.
				_, err = harness.Doctor(ctx, t.Plan, io.Discard)
			}
			if err != nil && ctx.Err() == nil && !t.isOptional {
				j.mu.Lock()
				defer j.mu.Unlock()
				j.record.Notes = append(j.record.Notes,
					fmt.Sprintf("%s is not available, so none of its tests ran: %v", t.System, err))
			}
		})
		return err
	}
}

// systemKey identifies the program of a test's system.
func systemKey(t Test) string {
	p := &t.Plan
	simulated := fmt.Sprint(p.Cluster == plans.Virtual)
	return strings.Join([]string{p.System, p.SystemVersion, p.SystemFile, p.NodeBinary, simulated}, "\n")
}

// cases returns the tests as cases. One is skipped if it has run before the night was resumed, or if it could not end
// within the budget.
func (j *job) cases() (cases []suite.Case[result]) {
	for i, t := range j.tests {
		hasRun := j.record.Tests[i].Outcome != results.NotRun
		test := func(ctx context.Context) (results.Outcome, result, error) {
			if hasRun || !t.fillsNight && !j.fits(t.Plan.TimeLimit) {
				return results.NotRun, result{isSkipped: true}, nil
			}
			r := j.withFallback(t, j.runTest(ctx, i))
			return r.outcome, r, nil
		}
		cases = append(cases, suite.Case[result]{Name: t.Name, Expect: t.Expect, Test: test})
	}
	return cases
}

// fits reports whether a run of that length could end within the budget.
func (j *job) fits(length time.Duration) bool { return time.Now().Add(length).Before(j.deadline) }

// finish records the result of a test, and writes all files.
func (j *job) finish(done suite.Result[result]) error {
	r := done.Details
	if r.isSkipped {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	t := &j.record.Tests[done.Index]
	t.Outcome, t.Why, t.Run, t.Again, t.Failed, t.Took = done.Outcome, r.why, r.run, r.again, r.failed, done.Took
	t.Activity = ""
	if _, err := io.WriteString(j.Out, progressLine(j.record, t)); err != nil {
		return errors.Join(fmt.Errorf("print the result of %s: %w", t.Title(), err), j.save())
	}
	if j.Progress != nil {
		j.Progress(j.record)
	}
	return errors.Join(j.cleaner.afterTest(j.record), j.save())
}

// progressLine describes the outcome of a test for a terminal or a log.
func progressLine(n *results.Night, t *results.NightTest) string {
	width := len(fmt.Sprint(len(n.Tests)))
	line := fmt.Sprintf("%*d/%d  %s %-14s %s  %s\n", width, n.Ran(), len(n.Tests), t.Outcome.Mark(), t.Word(),
		words.Printable(t.Title()), words.Duration(t.Took))
	if t.Outcome != results.Valid && t.Outcome != results.Foreseen {
		line += "        " + mask.Lines(words.OneLine(t.What())) + "\n"
	}
	if rate := t.Rate(); rate != "" {
		line += "        reproduced " + rate + " times\n"
	}
	return line
}

const interruptedNote = "Interrupted: the result covers only the tests that ran until then."

func (j *job) close(interrupted bool) error {
	r := j.record
	r.Ended = time.Now()
	if interrupted {
		r.Notes = append(r.Notes, interruptedNote)
	}
	r.Status = int(statusOf(r, interrupted))
	if err := j.compare(); err != nil {
		return err
	}
	return errors.Join(j.cleaner.clean(r), j.save())
}

// statusOf returns the exit status. A test in quarantine counts as passed, whatever its outcome.
func statusOf(n *results.Night, interrupted bool) harness.Status {
	var all tally.Tally
	for i := range n.Tests {
		switch t := &n.Tests[i]; {
		case t.Red():
			all.Add(tally.Violation, 1)
		case t.Outcome == results.NotRun:
		case t.Outcome == results.Calm:
			all.Add(tally.Calm, 1)
		case t.Quarantined():
			all.Add(tally.Passed, 1)
		case t.Outcome == results.Failed:
			all.Add(tally.Failed, 1)
		case t.Outcome == results.Unknown || t.HasUndecidedFailure():
			// The user has asked for this very test, so no other one makes up for it.
			all.Add(tally.Undecided, 1)
			all.Obstruct(harness.StatusUnknown, t.Title()+" is undecided")
		default:
			all.Add(tally.Passed, 1)
		}
	}
	for _, orphan := range n.Orphans {
		all.Obstruct(harness.StatusUnknown, orphan)
	}
	if interrupted {
		all.Interrupt()
	}
	return all.Verdict().Status
}
