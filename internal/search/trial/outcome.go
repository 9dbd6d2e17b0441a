package trial

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Outcome is a test that has run.
type Outcome struct {
	Test
	Judgement *harness.Judgement
	Run       *reports.Run
	Facts     harness.Facts
	Code      statements.Profile
	Took      time.Duration
	// WasOverloaded is true if the machine was overloaded during the test.
	WasOverloaded bool
	// Interrupted is true if the search has ended the test early.
	Interrupted bool
	// Stuck is true if the test had stalled until then. See [ErrStuck].
	Stuck bool
	// By names the checkers whose violations count in the search. If it is empty, all do.
	By []string
	// Ignored is true if the caller of the search has rejected the violation of the test.
	Ignored bool
	// Culprit is the value that explains why the cluster did not start, if one was found.
	Culprit Culprit
}

// CountedViolation returns a violation of the test that counts in its search, or nil.
func (o *Outcome) CountedViolation() *checkers.Result {
	if o.Ignored {
		return nil
	}
	return o.Violation(o.By)
}

// HasFailed reports whether the test has a violation that counts, and that the load of the machine does not explain.
func (o *Outcome) HasFailed() bool {
	violation := o.CountedViolation()
	return violation != nil && !o.IsSuspect(violation)
}

// ViolationTime returns the time of the first violation of a test, or the latest possible one if that is unknown.
func ViolationTime(o *Outcome) time.Duration {
	at := time.Duration(math.MaxInt64)
	for _, v := range checkers.Conflicts(o.Judgement.Results...) {
		at = min(at, cmp.Or(v.At, at))
	}
	return at
}

// FailsLike reports whether a test has a violation of the same kind and cause as another one.
func (o *Outcome) FailsLike(other *harness.Judgement) bool {
	return o.Violation(nil) != nil && o.Judgement.Kind == other.Kind &&
		tally.ExitCause(o.Judgement.Results) == tally.ExitCause(other.Results)
}

// LoadOutcome reads the history, the facts and the verdict of a run directory.
func LoadOutcome(dir harness.Directory) (*Outcome, error) {
	run, runErr := rundir.Load(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(runErr, judgementErr); err != nil {
		return nil, err
	}
	return &Outcome{Judgement: judgement, Run: publish.Report(run, judgement), Facts: run.Facts}, nil
}

// MayBeAccident reports whether the test has failed for a reason that another run need not have.
func (o *Outcome) MayBeAccident() bool {
	if o.Role == StartTest && o.NodeDidNotStart() {
		// Another program may have had the port of the node.
		return true
	}
	return o.HarnessFailed() && !o.has(rundir.CheckerBug) && o.Violation(nil) == nil
}

func (o *Outcome) has(kind rundir.ProblemKind) bool {
	return slices.ContainsFunc(o.Judgement.Failures, func(p rundir.Problem) bool { return p.Kind == kind })
}

// Lost reports whether a host was lost during the test.
func (o *Outcome) Lost() bool { return o.has(rundir.HostLost) }

// HarnessFailed reports whether the harness, and not the system, has spoiled the test.
func (o *Outcome) HarnessFailed() bool { return tally.HarnessFailed(o.Judgement) }

// NodeDidNotStart reports whether a node exited or did not serve before the clients began.
func (o *Outcome) NodeDidNotStart() bool {
	return !o.Began() && o.has(rundir.NodeFailed) && !o.HarnessFailed()
}

// StartChecker is the name under which a failed start test is reported. A single run has no such checker, because it
// cannot know that the system starts with other values.
const StartChecker = "start"

// AccuseOfNoStart turns the failed start of a cluster into a violation.
func (o *Outcome) AccuseOfNoStart() {
	j := o.Judgement
	j.Kind = "no-start"
	j.Title = "The system does not start with " + ValuesOf(&o.Plan)
	j.Headline = j.Title + ", which it claims to support: " + j.Failures[0].Text
	j.Results = append(j.Results, checkers.Result{
		Checker: StartChecker,
		Verdict: checkers.Invalid,
		Summary: j.Headline,
		Timed:   true,
	})
}

// Began reports whether the cluster started and the clients ran.
func (o *Outcome) Began() bool {
	operations := o.Operations()
	return operations.OK+operations.Fail+operations.Info > 0
}

// Operations counts the operations of all clients.
func (o *Outcome) Operations() checkers.Counts {
	return checkers.MeasurementsOf(o.Judgement.Results...).Operations[""]
}

// EffectiveFaults returns the faults that took effect, by name.
func (o *Outcome) EffectiveFaults() map[string]int {
	return checkers.MeasurementsOf(o.Judgement.Results...).Faults.ByName
}

// HadEffectOf reports whether a fault of a group or a scenario took effect.
func (o *Outcome) HadEffectOf(entry string) bool {
	return slices.ContainsFunc(schedule.FaultsIn(entry), func(fault string) bool { return o.EffectiveFaults()[fault] > 0 })
}

// Waived returns the needs of a valid run that do not apply to this test. Its faults need not all take effect, because
// many steps wait for events that may not happen, and the search counts the faults of all tests together.
func (o *Outcome) Waived() []string {
	if o.MissesData() {
		return nil
	}
	return []string{rundir.NeedFaults}
}

// Classify returns what the test adds to the verdict of a search.
func (o *Outcome) Classify() tally.Test { return tally.Classify(o.Judgement, o.Waived()...) }

// Decided reports whether the test has shown the absence of a violation.
func (o *Outcome) Decided() bool {
	outcome := o.Classify().Outcome
	return outcome == tally.Passed || outcome == tally.Calm
}

// Violation returns a violation that one of some checkers has found, or nil. Without names, all checkers count.
func (o *Outcome) Violation(by []string) *checkers.Result { return tally.ViolationOf(o.Judgement, by) }

// IsSuspect reports whether the load of the machine may explain a violation of the test, which may be nil.
func (o *Outcome) IsSuspect(violation *checkers.Result) bool {
	return violation != nil && violation.Timed && o.WasOverloaded
}

// Title returns one line that says how the test has ended.
func (o *Outcome) Title() string {
	return reports.Lines(cmp.Or(o.Judgement.Title, o.Judgement.Headline))
}

// Report returns the path of the page of the run.
func (o *Outcome) Report() string { return harness.Directory(o.Run.Dir).Report() }

// LacksPreload reports whether the nodes have started, but have not accepted the whole preload.
func (o *Outcome) LacksPreload() bool {
	return slices.ContainsFunc(o.Facts.Failures, func(p rundir.Problem) bool { return p.Kind == rundir.PreloadFailed })
}

// Redraw writes the reports of the run, which a search omits at first.
func (o *Outcome) Redraw() error {
	_, run, err := harness.Redraw(harness.Directory(o.Run.Dir))
	if err == nil {
		o.Run = run
	}
	return err
}

// HasMet reports whether an entry has excused a finding of the test.
func (o *Outcome) HasMet(entry known.Entry) bool {
	return slices.ContainsFunc(o.Judgement.Known, func(c known.Count) bool { return c.Entry == entry && c.Count > 0 })
}

// HasFindings reports whether a run matters to its search even if its script has not reached its situation.
func (o *Outcome) HasFindings() bool {
	test := tally.Classify(o.Judgement)
	isAlarming := len(test.Warnings) > 0 && !o.Interrupted || o.Stuck
	return isAlarming || test.Outcome != tally.Undecided || test.Obstacle.Status != harness.StatusValid || o.HasKnown()
}

// HasKnown reports whether a known finding has occurred.
func (o *Outcome) HasKnown() bool { return len(known.Occurred(o.Judgement.Known)) > 0 }

// ErrStuck ends a test that has stalled, and has used up its time.
var ErrStuck = errors.New("the test was still stuck when the search ended it")

// Culprit is the value of a test that explains its failed start.
type Culprit int

// These are the values that can be blamed.
const (
	NoCulprit Culprit = iota
	GroupsCulprit
	SizeCulprit
)

// MissesData reports whether the disk faults of a test did not reach the state of the nodes.
func (o *Outcome) MissesData() bool {
	return len(histories.StorageProblems(histories.StorageIn(o.Run.History))) > 0
}
