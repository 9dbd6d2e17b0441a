// Package shrink makes a failed test smaller: fewer and shorter faults, fewer nodes, clients and operations, as long as
// it fails in the same way: the same checker finds a violation of the same kind.
package shrink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/minimize"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Options are the limits of the search.
type Options struct {
	// Confidence is the probability with which a smaller test that fails as often as the present one is recognised.
	// For it a real run is repeated, and a simulated one with other seeds.
	Confidence float64
	Budget     time.Duration // for all runs; 0: none
	Runs       string        // directory for the runs
	Checker    string        // that must find a violation; empty: the first one that did
	Parallel   int           // real runs that repeat a test at the same time; 0: one
	// AcceptOtherKinds is for a bug that causes several kinds of violation. If a real test, still unchanged, keeps failing
	// only with other kinds of the same checker, these count too. A crash never stands for another violation.
	AcceptOtherKinds bool
}

// Result is the smallest test that was found.
type Result struct {
	Before, After minimize.Case
	Report        string // of its failed run
	Command       string // that repeats it
	Runs          int    // how often it ran until it failed
	Trials        int    // runs of all cases
	Checker       string // that finds a violation in each of them
	// Needs names the settings and the link delay without which the smallest test did not fail in this way.
	Needs []string
	// Otherwise is set if the test failed again only with violations of another kind. It is the title of the last one.
	// The test is then not made smaller, and Report is that of its first run.
	Otherwise string
	// OtherKinds are the kinds of violation that counted because of [Options].AcceptOtherKinds.
	OtherKinds []string
	// BudgetEnded is true if the time ended before every smaller test was tried, so a smaller one may fail too.
	BudgetEnded bool
}

// ErrNotAgain: the test did not fail when it was repeated.
var ErrNotAgain = errors.New("the test did not fail again")

// search repeats variants of one plan.
type search struct {
	plan     plans.Plan
	seeded   bool   // the run was in virtual time, so a repetition needs another seed
	targets  uint64 // seed of the faults' random targets
	options  Options
	schedule string // the file with the faults of the first run
	progress io.Writer
	result   Result
	runner   trial.Runner

	wanted    recurrence.Identity // the violation that the checker of the result must find
	decides   bool                // that violation gives the run its title
	otherwise string              // the title of the last run in which the checker found another kind

	otherKinds []string // of each repetition of the unchanged test that failed in another way

	script      *schedule.Script  // of the schedule, or nil
	outageLimit time.Duration     // of the schedule
	prepared    []string          // of the schedule
	stopped     time.Duration     // when a violation stopped the real run; 0: none did
	suspects    [][]schedule.Step // see [suspects]

	isSupervised bool             // the run was under the supervisor
	failure      minimize.Failure // of the latest run that has failed
	passed       []seededCase     // the attempts that have not failed
}

// Run shrinks the test of a run directory. It returns the smallest test so far, also if the budget is used up or
// ctx ends. The link runs/latest then points to the failed run of that test, or else to the given run.
func Run(
	ctx context.Context, runner trial.Runner, dir rundir.Directory, options Options, progress io.Writer,
) (*Result, error) {
	if options.Budget < 0 {
		return nil, plans.InvalidValue("budget", options.Budget, "a duration such as 10m, or 0 for no limit")
	}
	path, err := filepath.EvalSymlinks(string(dir)) // the first trial moves the link runs/latest
	if err != nil {
		return nil, fmt.Errorf("find the run to shrink: %w", err)
	}
	s, first, err := open(rundir.Directory(path), options, progress)
	if err != nil {
		return nil, err
	}
	runner, end := runner.Begin(&s.plan)
	s.runner = runner
	defer end()
	if options.Budget > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, options.Budget)
		defer cancel()
	}
	if err := runner.Validate(s.testOf(first)); err != nil { // such as a system that a Go program has registered
		return nil, fmt.Errorf("%s cannot be repeated by this program: %w", dir, err)
	}
	defer s.linkLatest(path)
	s.result.Before = first
	first, fails, err := s.repeat(ctx, first)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	if !fails && s.result.Trials == 0 {
		return nil, fmt.Errorf("%w, because the time for shrinking ended during the first repetition", ErrNotAgain)
	}
	if !fails && s.otherwise != "" {
		return s.unchanged(rundir.Directory(path))
	}
	if !fails {
		return nil, fmt.Errorf("%w in %s", ErrNotAgain, words.Plural(s.result.Trials, "run"))
	}
	if s.script != nil { // it has no step or client to spare, and its unit of time depends on the settings
		s.result.After = first
		return &s.result, nil
	}
	minimizing, cancel := s.beforeConditions(ctx)
	defer cancel()
	s.result.After, err = s.minimize(minimizing, first)
	s.result.BudgetEnded = err != nil && errors.Is(minimizing.Err(), context.DeadlineExceeded)
	if err != nil && minimizing.Err() == nil {
		return &s.result, err
	}
	return &s.result, errors.Join(s.recordConditions(s.tryConditions(ctx)), s.recordSmallest(rundir.Directory(path)))
}

// recordSmallest lets the original run name the smallest one, whose variants check a fix sooner.
func (s *search) recordSmallest(original rundir.Directory) error {
	facts, err := rundir.LoadFacts(original)
	if err != nil {
		return err
	}
	from, fromErr := filepath.Abs(string(original))
	to, toErr := filepath.Abs(filepath.Dir(s.result.Report))
	facts.Shrunk, err = filepath.Rel(from, to)
	if err := errors.Join(fromErr, toErr, err); err != nil {
		return err
	}
	// The original may be read-only, as the artifact of a job is. Its own variants then check the fix.
	_ = facts.Save(original)
	return nil
}

// linkLatest points runs/latest, which each trial has moved, to the smallest run that has failed.
func (s *search) linkLatest(original string) {
	dir := original
	if s.result.Report != "" {
		dir = filepath.Dir(s.result.Report)
	}
	if dir, err := filepath.Abs(dir); err == nil {
		rundir.LinkLatest(s.options.Runs, dir)
	}
}

// minimize returns the smallest case that fails. c may end earlier than the first run.
func (s *search) minimize(ctx context.Context, c minimize.Case) (minimize.Case, error) {
	if s.seeded {
		return s.minimizeExactly(ctx, c)
	}
	if len(s.suspects) == 0 {
		return minimize.Minimize(ctx, c, s.fails)
	}
	inTime := lists.Map(s.suspects, func(steps []schedule.Step) []schedule.Step {
		return minimize.Until(minimize.Case{Steps: steps, TimeLimit: s.result.Before.TimeLimit}, c.TimeLimit).Steps
	})
	return minimize.WithSuspects(ctx, c, inTime, s.fails)
}

// unchanged returns the first run as the result.
func (s *search) unchanged(dir rundir.Directory) (*Result, error) {
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return nil, err
	}
	s.result.After = s.result.Before
	s.result.Report = dir.Report()
	s.result.Command = rundir.Command(dir, &facts)
	s.result.Otherwise = s.otherwise
	return &s.result, nil
}

// open reads what a run directory says about its test.
func open(dir rundir.Directory, options Options, progress io.Writer) (*search, minimize.Case, error) {
	plan, err := rundir.LoadPlan(dir.Plan())
	if err != nil {
		return nil, minimize.Case{}, err
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return nil, minimize.Case{}, err
	}
	judgement, err := rundir.LoadJudgement(dir)
	if err != nil {
		return nil, minimize.Case{}, fmt.Errorf("only a run with a verdict can be shrunk: %w", err)
	}
	digest := rundir.Digest{}.Judged(judgement.Verdict, judgement.Headline, judgement.Results)
	if digest.Verdict != rundir.StatusInvalid.String() {
		return nil, minimize.Case{}, &plans.UsageError{
			Reason: fmt.Sprintf("%s: the verdict is %q, and only an invalid run can be shrunk", dir, digest.Verdict),
		}
	}
	plan.SystemFile = files.Resolve(string(dir), plan.SystemFile)
	if facts.Virtual { // The former simulator of the reference node has saved the cluster of real runs.
		plan.Cluster = plans.Virtual
	}
	s := &search{plan: plan, options: options, progress: progress}
	s.seeded = facts.InVirtualTime()
	s.result.Checker = cmp.Or(options.Checker, digest.By[0])
	if !slices.Contains(digest.By, s.result.Checker) {
		return nil, minimize.Case{}, plans.InvalidValue("checker", s.result.Checker, "one that found a violation: "+
			strings.Join(digest.By, ", "))
	}
	s.schedule = dir.Resolved()
	faults, err := schedule.Load(s.schedule)
	if errors.Is(err, fs.ErrNotExist) || facts.Program != nil { // a program repeats exactly with the planned steps
		s.schedule = dir.Schedule()
		faults, err = schedule.Load(s.schedule)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil {
		return nil, minimize.Case{}, err
	}
	s.targets, s.outageLimit = cmp.Or(faults.Seed, plan.Seed), faults.OutageLimit
	s.script = faults.Script
	s.prepared = faults.Prepared
	s.isSupervised = facts.Program != nil && facts.Program.IsSupervised
	restoreRoles(faults.Steps, dir)
	if !s.seeded && facts.Alarm != nil && s.script == nil {
		s.stopped = facts.Alarm.At
	}
	s.loadFailure(dir, judgement, faults.Steps)
	return s, minimize.Case{
		Steps: faults.Steps, TimeLimit: plan.TimeLimit, Nodes: plan.Nodes, Concurrency: plan.Concurrency,
		Keys: plan.Keys, Rate: plan.Rate, Script: cmp.Or(faults.Script, new(schedule.Script)).Rule,
	}, nil
}

// loadFailure reads how the first run has failed, and during which of its steps.
func (s *search) loadFailure(dir rundir.Directory, judgement *rundir.Judgement, steps []schedule.Step) {
	s.wanted = recurrence.IdentityOf(kindOf(judgement, s.result.Checker), judgement.Results)
	s.decides = s.wanted.Kind == judgement.Kind
	run, err := rundir.Load(dir)
	if err != nil { // without the history, shrinking only takes longer
		return
	}
	s.noteFailure(run.History.Events, judgement, steps)
	if finding, found := firstFinding(judgement.Results, s.result.Checker); found {
		s.suspects = suspects(steps, run.History.Events, finding)
	}
}

// restoreRoles lets steps that depend on the leader or on an event target their roles again, instead of the nodes that
// had these roles, because another node may lead in the next real run.
func restoreRoles(resolved []schedule.Step, dir rundir.Directory) {
	planned, err := schedule.Load(dir.Schedule())
	if err != nil || len(planned.Steps) != len(resolved) {
		return
	}
	for i, step := range planned.Steps {
		if alone := (schedule.Schedule{Steps: []schedule.Step{step}}); alone.NeedingLeader() > 0 ||
			step.Target == schedule.Origin {
			resolved[i] = step
		}
	}
}
