package causes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// inApplication returns the cause if a function of the application was seen to go wrong. A violated invariant of Raft
// would explain that too, so there is none then.
func (r *Run) inApplication() Cause {
	if slices.ContainsFunc(r.findings, func(f checkers.Finding) bool { return f.Invariant != nil }) {
		return Cause{}
	}
	if exit, found := r.find(func(f checkers.Finding) bool { return f.Exit != nil }); found {
		return r.crashInApplication(*exit.Exit, exit.Checker)
	}
	if alone := pairs.Events(r.History, pairs.Alone); len(alone) > 0 && r.canExplain(alone[0], checkers.ClassSafety) {
		return Cause{
			Ground: ProvenAlone, At: alone[0].Time,
			Mechanism: evidence.CommitWithoutMajority,
		}.saying(noted(alone[0])).in(part(WaitForCommit, server))
	}
	for _, c := range []struct {
		f, key   string
		explains checkers.Class
		ground   Ground
	}{
		{evidence.MachinesEvent, evidence.CommandsDiffer, checkers.ClassSafety, ProvenByCommands},
		{evidence.MachinesEvent, evidence.SnapshotsConstant, checkers.ClassSafety, LikelyInMachine},
		{evidence.MachinesEvent, evidence.SnapshotTooNew, checkers.ClassSafety, LikelyInMachine},
		{evidence.MachinesEvent, evidence.RestoreDiffers, checkers.ClassSafety, LikelyInMachine},
		{evidence.MachinesEvent, evidence.MachinesDiverged, checkers.ClassSafety, ProvenByResults},
		{evidence.MachinesEvent, evidence.StatesDiffer, checkers.ClassSafety, LikelyInMachine},
		{evidence.AnswersEvent, evidence.AnswerChanged, checkers.ClassSafety, LikelyAfterStep},
		{evidence.MachinesEvent, evidence.MachineBlocked, checkers.ClassLiveness, LikelyStuck},
	} {
		found := evidence.Observations(r.History, c.f, c.key)
		if len(found) > 0 && r.canExplain(found[0], c.explains) {
			cause := Cause{Ground: c.ground, At: found[0].Since}.saying(noted(found[0]))
			if c.explains == checkers.ClassLiveness { // the stacks do not say since when
				cause.At = Untimed
			}
			if c.key == evidence.CommandsDiffer || c.key == evidence.MachinesDiverged || c.key == evidence.AnswerChanged {
				cause.Checker = c.f
				cause.Finding = found[0].Error
			}
			return cause.in(stated(evidence.ApplicationFindingOf(found[0]).LookAt, stateMachine))
		}
	}
	return Cause{}
}

func noted(e *histories.Event) statement.Statement {
	return statement.New(statement.Event(e), "", e.Error)
}

// canExplain reports whether the run has violations of a class, and no wrong answer that precedes an event.
func (r *Run) canExplain(e *histories.Event, class checkers.Class) bool {
	findings := slices.Concat(lists.Map(r.Results, checkers.Result.Findings)...)
	isEarlier := func(f checkers.Finding) bool {
		return f.Excuse == nil && f.Class == checkers.ClassSafety && f.To < e.Since
	}
	isOfClass := func(f checkers.Finding) bool { return f.Excuse == nil && f.Class == class }
	return slices.ContainsFunc(findings, isOfClass) && !slices.ContainsFunc(findings, isEarlier)
}

// crashInApplication returns the first exit, if it is a panic in a function that the Raft library has called.
func (r *Run) crashInApplication(end checkers.ProcessEnd, checker string) Cause {
	if end.Exit == nil || end.Time > r.noticed() {
		return Cause{}
	}
	_, stack, _ := strings.Cut(strings.Join(end.Exit.Tail, "\n"), "\ngoroutine ")
	stack, _, _ = strings.Cut(stack, "\ngoroutine ")
	function := evidence.MachineFunction(stack)
	if function == "" {
		return Cause{}
	}
	c := r.exit(end).in(part(CalledFunction, stateMachine).of(function))
	c.Checker = checker
	restore := r.restoreBefore(end)
	crashesWithoutRestore := func(f checkers.Finding) bool { return f.Exit != nil && r.restoreBefore(*f.Exit) == nil }
	if !applyFunction.MatchString(function) || slices.ContainsFunc(r.findings, crashesWithoutRestore) {
		return c
	}
	c.Origin = restore
	c.said = nil
	c = c.saying(reported(restore.Node+" crashed after signs of a snapshot, and no node crashed without any"),
		restore.Statement())
	c.Ground = LikelyRestored
	restoring := RestoreFunction
	if strings.Contains(stack, "dragonboat") {
		restoring = RecoverFunction
	}
	return c.in(part(restoring, snapshot, stateMachine).of(function))
}

// applyFunction matches the functions of a state machine that apply entries.
var applyFunction = lazy.Compile(`\.(Apply|ApplyBatch|Update) `)

// restoreBefore returns the event at which a process had taken its state from a snapshot before it exited, or nil. A
// leader that has acknowledged writes since then does not count, because it would be the first to crash on any entry
// that no node can apply.
func (r *Run) restoreBefore(end checkers.ProcessEnd) *timeline.Origin {
	o := r.Timeline.OriginOf(end.Node, 0, end.Time)
	if o == nil || o.Kind != timeline.Installation && o.Snapshot == nil {
		return nil
	}
	hasServed := func(e timeline.Election) bool { return e.Node == end.Node && r.Timeline.HasCommitted(e) }
	if slices.ContainsFunc(r.Timeline.ElectionsIn(o.At, end.Time), hasServed) {
		return nil
	}
	return o
}
