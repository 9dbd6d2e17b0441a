package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// A role says why a test runs.
type role int

const (
	// A drawn test looks for a bug.
	drawn role = iota
	// A calibration measures the system.
	calibration
	// A start test checks that the system starts with values that it promises to support.
	startTest
	// A control finds out which value has kept the cluster of another test from starting.
	control
)

// test is a plan, with faults that replace its own if there are any.
type test struct {
	// hasFailovers is true if a test of the calibration may disturb an application after it has measured it.
	hasFailovers bool

	plan   harness.Plan
	faults schedule.Schedule
	role   role
	// number replaces the seed in the name of the test, if other tests have the same seed.
	number uint64
}

// outcome is a test that has run.
type outcome struct {
	test
	judgement *harness.Judgement
	run       *reports.Run
	facts     harness.Facts
	code      statements.Profile
	took      time.Duration
	// wasOverloaded is true if the machine was overloaded during the test.
	wasOverloaded bool
	// interrupted is true if the search has ended the test early.
	interrupted bool
	// stuck is true if the test had stalled until then. See [errStuck].
	stuck bool
	// ignored is true if [Options].Counts has rejected the violation of the test.
	ignored bool
	culprit culprit
}

// loadOutcome reads the history, the facts and the verdict of a run directory.
func loadOutcome(dir harness.Directory) (*outcome, error) {
	run, runErr := rundir.Load(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(runErr, judgementErr); err != nil {
		return nil, err
	}
	return &outcome{judgement: judgement, run: publish.Report(run, judgement), facts: run.Facts}, nil
}

// testOptions apply to every test. Describe has run the install command, which concurrent runs must not repeat, and the
// search draws the reports of the runs that it keeps.
var testOptions = harness.RunOptions{Installed: true, OmitReports: true}

func (t *test) options() harness.RunOptions {
	options := testOptions
	options.OmitFailovers = t.role == calibration && !t.hasFailovers
	if t.faults.HasFaults() {
		options.Faults = &t.faults
	}
	return options
}

// run runs a test. A violation counts even if its verdict could not be saved, which a note of [search.keep] then says.
func (s *search) run(ctx context.Context, t test) (o *outcome, err error) {
	// With a name of its own, a report does not take other tests for earlier runs of the same one.
	t.plan.Name = fmt.Sprintf("%.80s-%d", s.Plan.Name, cmp.Or(t.number, t.plan.Seed))
	t.plan.IgnoreIndexes = t.plan.IgnoreIndexes || s.ignoresIndexes.Load()
	o = &outcome{test: t}
	began := time.Now()
	overloaded := s.stalls.Watch()
	ctx, stopWatching := s.watchStall(ctx)
	defer stopWatching()
	result, err := t.options().Run(ctx, t.plan)
	if err != nil && (result.Judgement == nil || result.Judgement.Status != harness.StatusInvalid) {
		return nil, fmt.Errorf("run the test with the seed %d: %w", t.plan.Seed, err)
	}
	if result.HasNewLimits {
		discard(result.Report.Dir)
		return nil, errOutdated
	}
	o.judgement = result.Judgement
	o.run = result.Report
	o.facts = result.Facts
	o.code = result.Code
	o.took = time.Since(began)
	o.wasOverloaded = s.timing.wallClock && overloaded()
	o.interrupted = ctx.Err() != nil
	o.stuck = errors.Is(context.Cause(ctx), errStuck)
	if t.role == startTest && o.nodeDidNotStart() && !o.interrupted {
		o.accuseOfNoStart()
	}
	s.learnIndexes(o)
	o.ignored = s.Counts != nil && o.violation(nil) != nil && !s.Counts(o.run.Dir)
	return o, nil
}

// runWithRetry runs a test, and in real time once more after an accident such as a lost host. One such accident then
// does not spoil a long search, and yet no test remains without a result because of it.
func (s *search) runWithRetry(ctx context.Context, t test) (*outcome, error) {
	first, err := s.run(ctx, t)
	if err != nil || !s.timing.wallClock || !first.mayBeAccident() || first.interrupted {
		return first, err
	}
	second, err := s.run(ctx, t)
	if err != nil {
		return nil, err
	}
	if second.interrupted && !second.decided() && second.violation(nil) == nil {
		discard(second.run.Dir)
		return first, nil
	}
	if !second.mayBeAccident() {
		s.noteAccident(first)
	}
	discard(first.run.Dir)
	return second, nil
}

// noteAccident says why a test was repeated, because its run is not kept. Only the first accident with each title gets
// a note, since the details of the later ones differ in times and ports.
func (s *search) noteAccident(o *outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	summary := "a test ran again after: " + o.title()
	if slices.ContainsFunc(s.result.Notes, func(note string) bool { return strings.HasPrefix(note, summary) }) {
		return
	}
	details := lists.Map(o.judgement.Failures, func(p rundir.Problem) string { return p.Text })
	s.note("%s (%s)", summary, reports.Lines(words.Short(strings.Join(details, "; "), 300)))
}

// mayBeAccident reports whether the test has failed for a reason that another run need not have.
func (o *outcome) mayBeAccident() bool {
	if o.role == startTest && o.nodeDidNotStart() {
		// Another program may have had the port of the node.
		return true
	}
	return o.harnessFailed() && !o.has(rundir.CheckerBug) && o.violation(nil) == nil
}

func (o *outcome) has(kind rundir.ProblemKind) bool {
	return slices.ContainsFunc(o.judgement.Failures, func(p rundir.Problem) bool { return p.Kind == kind })
}

func (o *outcome) lost() bool { return o.has(rundir.HostLost) }

func (o *outcome) harnessFailed() bool { return tally.HarnessFailed(o.judgement) }

// nodeDidNotStart reports whether a node exited or did not serve before the clients began.
func (o *outcome) nodeDidNotStart() bool {
	return !o.began() && o.has(rundir.NodeFailed) && !o.harnessFailed()
}

// startChecker names the check of a start test. A run has none, because it cannot know that the system works otherwise.
const startChecker = "start"

// accuseOfNoStart makes a violation of a cluster that did not start.
func (o *outcome) accuseOfNoStart() {
	j := o.judgement
	j.Kind = "no-start"
	j.Title = "The system does not start with " + valuesOf(&o.plan)
	j.Headline = j.Title + ", which it claims to support: " + j.Failures[0].Text
	j.Results = append(j.Results, checkers.Result{
		Checker: startChecker, Verdict: checkers.Invalid, Summary: j.Headline, Timed: true,
	})
}

// began reports whether the cluster started and the clients ran.
func (o *outcome) began() bool { return o.operations().OK+o.operations().Fail+o.operations().Info > 0 }

func (o *outcome) operations() checkers.Counts {
	return checkers.MeasurementsOf(o.judgement.Results...).Operations[""]
}

// effectiveFaults returns the faults that took effect, by name.
func (o *outcome) effectiveFaults() map[string]int {
	return checkers.MeasurementsOf(o.judgement.Results...).Faults.ByName
}

// hadEffectOf reports whether a fault of a group or a scenario took effect.
func (o *outcome) hadEffectOf(entry string) bool {
	return slices.ContainsFunc(schedule.FaultsIn(entry), func(fault string) bool { return o.effectiveFaults()[fault] > 0 })
}

// waived returns the needs of a valid run that the test does not have. A search counts the faults that took effect,
// and many of its steps wait for events that may not happen.
func (o *outcome) waived() []string {
	if o.missesData() {
		return nil
	}
	return []string{rundir.NeedFaults}
}

func (o *outcome) classify() tally.Test { return tally.Classify(o.judgement, o.waived()...) }

// decided reports whether the test has shown the absence of a violation.
func (o *outcome) decided() bool {
	outcome := o.classify().Outcome
	return outcome == tally.Passed || outcome == tally.Calm
}

func (o *outcome) violation(by []string) *checkers.Result { return tally.ViolationOf(o.judgement, by) }

// violationOf returns a violation of a test that counts in this search, or nil.
func (s *search) violationOf(o *outcome) *checkers.Result {
	if o.ignored {
		return nil
	}
	return o.violation(s.By)
}

// hasFailed reports whether a test has a violation that counts, and that the load of the machine does not explain.
func (s *search) hasFailed(o *outcome) bool {
	violation := s.violationOf(o)
	return violation != nil && !o.suspect(violation)
}

// suspect reports whether the load of the machine may explain a violation of the test, which may be nil.
func (o *outcome) suspect(violation *checkers.Result) bool {
	return violation != nil && violation.Timed && o.wasOverloaded
}

func (o *outcome) title() string {
	return reports.Lines(cmp.Or(o.judgement.Title, o.judgement.Headline))
}

func (o *outcome) report() string { return harness.Directory(o.run.Dir).Report() }
