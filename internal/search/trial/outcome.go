package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Outcome is a test that has run.
type Outcome struct {
	Test
	// Judgement, Run, Facts and Code are the verdict, the record, the recorded facts and the code coverage of the run.
	Judgement *rundir.Judgement
	Run       *results.Run
	Facts     rundir.Facts
	Code      statements.Profile
	// HasNewLimits is true if the nodes did not start with something that the [Description] offers, such as disk faults.
	// The test has then run without that.
	HasNewLimits bool
	// Took is the real time that the test took, including its start and its checks.
	Took time.Duration
	// WasOverloaded is true if the machine was overloaded during the test.
	WasOverloaded bool
	// Interrupted is true if the search has ended the test early.
	Interrupted bool
	// Stuck is true if the test had stalled, and the search or its runner has given it up. See [ErrStuck].
	Stuck bool
	// By names the checkers whose violations count in the search. If it is empty, all do.
	By []string
	// Ignored is true if the violation of the test does not count, because the caller of the search has rejected it, or
	// because it may be a known finding that the test could not recognize. See [Outcome.UnrecognizedEntries].
	Ignored bool
	// Doubt says why it is undecided whether the violation counts. It is empty if that is decided.
	Doubt string
	// Origin is a sentence for the user that says whether the release has the violation too. It is empty if the search
	// has not compared them yet, and becomes the field Release of [results.Failure].
	Origin string
	// Culprit is the value that explains why the cluster did not start, if one was found.
	Culprit Culprit
	// Accident is the first run of the test, if that was spoiled and this one is not. Its directory is gone.
	Accident *Outcome
	// Lines counts the lines of the logs, first by their node and then by their template.
	Lines map[string]map[string]int
	// Remarks belong to the result of the search even if the test itself does not count.
	Remarks Remarks
}

// Remarks are what a step of a search has learnt beside the outcomes of its tests.
type Remarks struct {
	// Notes do not change the verdict.
	Notes []string
	// Obstacles keep the search from being valid.
	Obstacles []string
}

// Note adds a note.
func (r *Remarks) Note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// Obstruct adds an obstacle.
func (r *Remarks) Obstruct(reason string) { r.Obstacles = append(r.Obstacles, reason) }

// ErrStuck ends a test that has stalled, and has used up its time.
var ErrStuck = errors.New("the test was still stuck when the search ended it")

// LoadOutcome reads the history, the facts and the verdict of a run directory.
func LoadOutcome(dir rundir.Directory) (*Outcome, error) {
	run, runErr := rundir.Load(dir)
	judgement, judgementErr := rundir.LoadJudgement(dir)
	if err := errors.Join(runErr, judgementErr); err != nil {
		return nil, err
	}
	return &Outcome{Judgement: judgement, Run: &publish.Report(run, judgement).Run, Facts: run.Facts}, nil
}

// Title returns one line that says how the test has ended.
func (o *Outcome) Title() string {
	return mask.Lines(cmp.Or(o.Judgement.Title, o.Judgement.Headline))
}

// Report returns the path of the page of the run.
func (o *Outcome) Report() string { return rundir.Directory(o.Run.Dir).Report() }

// Redraw writes the reports of the run, which a search omits at first. If it succeeds, it replaces o.Run.
func (o *Outcome) Redraw(runner Runner) error {
	_, run, err := runner.Redraw(rundir.Directory(o.Run.Dir))
	if err == nil {
		o.Run = run
	}
	return err
}

// Operations counts the operations of all clients.
func (o *Outcome) Operations() checkers.Counts {
	// The counts are kept by the kind of operation, and the key "" has their sum.
	return checkers.MeasurementsOf(o.Judgement.Results...).Operations[""]
}

// EffectiveFaults returns the faults that took effect, by name.
func (o *Outcome) EffectiveFaults() map[string]int {
	return checkers.MeasurementsOf(o.Judgement.Results...).Faults.ByName
}

// HadEffectOf reports whether a fault took effect that belongs to an entry of --nemesis, which names a fault, a group
// or a scenario.
func (o *Outcome) HadEffectOf(entry string) bool {
	effective := o.EffectiveFaults()
	return slices.ContainsFunc(schedule.FaultsIn(entry), func(fault string) bool { return effective[fault] > 0 })
}

// MissesData reports whether the disk faults of a test did not reach the state of the nodes.
func (o *Outcome) MissesData() bool {
	return len(histories.StorageProblems(histories.StorageIn(o.Run.History))) > 0
}

// LacksPreload reports whether the nodes have started, but have not accepted the whole preload.
func (o *Outcome) LacksPreload() bool {
	// Unlike hasFailure this reads the facts, because the judgement of an invalid run turns this problem into a note.
	return slices.ContainsFunc(o.Facts.Failures, func(p rundir.Problem) bool { return p.Kind == rundir.PreloadFailed })
}

// HarnessFailed reports whether the harness, and not the system, has spoiled the test.
func (o *Outcome) HarnessFailed() bool { return tally.HarnessFailed(o.Judgement) }

// Lost reports whether a host was lost during the test.
func (o *Outcome) Lost() bool { return o.hasFailure(rundir.HostLost) }

// HasHung reports whether a node has kept virtual time from advancing.
func (o *Outcome) HasHung() bool { return o.hasFailure(rundir.NodeHung) }

// MayBeAccident reports whether the test has failed for a reason that may be gone when it runs again.
func (o *Outcome) MayBeAccident() bool {
	if o.Role == StartTest && o.NodeDidNotStart() {
		// Another program may have had the port of the node.
		return true
	}
	return o.HarnessFailed() && !o.hasFailure(rundir.CheckerBug) && o.Violation(nil) == nil
}

// hasFailure reports whether the judgement of the test lists a problem of the given kind.
func (o *Outcome) hasFailure(kind rundir.ProblemKind) bool {
	return slices.ContainsFunc(o.Judgement.Failures, func(p rundir.Problem) bool { return p.Kind == kind })
}

// Describe fills in a failure from the run that shows it.
func (o *Outcome) Describe(f *results.Failure) {
	f.Title = o.Title()
	f.Headline = mask.Lines(o.Judgement.Headline)
	f.Run = o.Run
	f.Report = o.Report()
	f.Command = o.Run.Command
	f.Hint = o.Judgement.Hint
	cause := publish.CauseOf(o.Run)
	f.LookAt = cause.Advice()
	f.Mechanism = string(cause.Mechanism)
	f.LikelyCause = mask.Lines(cause.Text)
	f.Shared = lists.Join(o.Run.Shared, "\n", evidence.SharedEvent.String)
	if o.Facts.Program != nil {
		f.Real = o.Facts.Program.Real
	}
}

// Redescribe writes the reports of a run again, and makes it the one that shows a failure.
func Redescribe(runner Runner, f *results.Failure, dir rundir.Directory) error {
	judgement, run, err := runner.Redraw(dir)
	if err != nil {
		return err
	}
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	o := Outcome{Judgement: judgement, Run: run, Facts: facts}
	o.Describe(f)
	return nil
}
