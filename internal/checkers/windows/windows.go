// Package windows works out from a history when each fault may have acted on each node.
//
// The excuses and the checkers read the same windows, so they cannot disagree about the end of a fault. Events with the
// same time are ordered by their position in the history.
package windows

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// Moment is a time of a run. Events with the same time are ordered by their position in the history.
type Moment struct {
	At       time.Duration
	Position int
}

// StillOpen is the end of a window that is still open at the end of the history.
var StillOpen = Moment{histories.Forever, math.MaxInt}

// MomentOf returns the moment of the event at a position.
func MomentOf(events []histories.Event, position int) Moment {
	return Moment{events[position].Time, position}
}

// MomentOfPhase returns the moment of a phase of a fault.
func MomentOfPhase(e histories.FaultEvent) Moment { return Moment{e.Time, e.Position} }

func (m Moment) before(other Moment) bool {
	return m.At < other.At || (m.At == other.At && m.Position < other.Position)
}

// Window is the time between two moments, which belong to it.
type Window struct{ From, To Moment }

// Overlaps reports whether two windows have a moment in common.
func (w Window) Overlaps(other Window) bool {
	return !other.To.before(w.From) && !w.To.before(other.From)
}

// Includes reports whether a moment belongs to the window.
func (w Window) Includes(m Moment) bool { return w.Overlaps(Window{m, m}) }

// errorDelay is how long after the end of a fault a process may still report, or exit with, an error that it got from
// the operating system during the fault. It includes the time in which a busy agent notices an exit.
const errorDelay = 2 * time.Second

// Delayed returns a window that ends errorDelay later.
func (w Window) Delayed() Window {
	if w.To != StillOpen {
		w.To.At += errorDelay
	}
	return w
}

// Step is the time in which a step may act on one node. It lasts from the injection until the step was healed or
// undone, because a fault may be partly active after its injection or its healing has failed.
type Step struct {
	Window
	Node  string
	Fault *histories.Fault
	// If the fault allows the process to stop, it may do so within MayStop, and within MayReport if it names the error.
	MayStop, MayReport Window
	// MayLinger lasts until the first end of a process after the step has begun. If the fault injects no errors, no moment
	// of the run belongs to it.
	MayLinger Window
	// GivenUp is true if the system may still make the change of the members that the step has requested.
	GivenUp bool
}

// Steps returns a window for each step that began and each of its nodes. The exits, which may be nil, tell where
// healing has started another process.
func Steps(run *checkers.Run, faults []histories.FaultInterval, exits []checkers.Finding) (windows []Step) {
	for _, step := range faults {
		if !step.Began() {
			continue
		}
		for _, node := range step.Fault.Nodes {
			active := Window{MomentOfPhase(step.Events[0]), endOfStep(run, step, node)}
			w := Step{Window: active, Node: node, Fault: step.Fault, MayStop: active, MayReport: active.Delayed()}
			w.GivenUp = WasGivenUp(step)
			w.MayLinger = Window{StillOpen, Moment{}}
			if InjectsErrors(run, step.Fault) {
				w.endAtRestart(run, step, exits)
				w.MayLinger = Window{active.From, w.endOfProcess(run, faults, exits)}
			}
			windows = append(windows, w)
		}
	}
	return windows
}

// InjectsErrors reports whether a fault makes calls of a process fail, and leaves nothing behind when it is healed.
func InjectsErrors(run *checkers.Run, f *histories.Fault) bool {
	return f.MayEnd && f.Beyond == "" && run.Faults.Of(f.Name).Process != histories.ProcessEnded
}

// releasedEffects has what these names meant before a description could say it. A run that was built in Go may have no
// effects, or only the older ones, and must keep its verdict. New faults do not belong here.
var releasedEffects = histories.FaultEffects{
	"disk":      {DisturbsDisk: true},
	"failpoint": {SparesData: true},
	"files":     {SparesData: true, LimitsCalls: true},
	"memory":    {SparesData: true},
	"processes": {SparesData: true, LimitsCalls: true},
}

// EffectOnStops returns the effect of a fault, for deciding in which ways a process may stop under it.
func EffectOnStops(run *checkers.Run, f *histories.Fault) histories.FaultEffect {
	effect := run.Faults.Of(f.Name)
	released := releasedEffects[f.Name]
	effect.DisturbsDisk = effect.DisturbsDisk || released.DisturbsDisk
	effect.SparesData = effect.SparesData || released.SparesData
	effect.LimitsCalls = effect.LimitsCalls || released.LimitsCalls
	return effect
}

// endAtRestart excludes the process that healing has started. A step counts as healed only when its node serves, so a
// node that cannot start with a working disk would otherwise prolong its own excuse.
func (w *Step) endAtRestart(run *checkers.Run, step histories.FaultInterval, exits []checkers.Finding) {
	stuck := step.First(histories.Stuck)
	stalled := stuck.Happened() && stuck.Fault.Stalled
	if stuck.Happened() && !stalled {
		return // An agent has failed, so the fault may still be active.
	}
	if stalled {
		w.MayStop.To = MomentOfPhase(stuck)
		w.MayReport = w.MayStop.Delayed()
	}
	var own []Moment
	for _, exit := range exits {
		if exit.IsOn(w.Node) && w.MayStop.Overlaps(Of(&exit)) {
			own = append(own, Of(&exit).To)
		}
	}
	if len(own) == 0 || own[len(own)-1].before(MomentOfPhase(step.First(histories.Heal))) {
		return
	}
	last := own[len(own)-1]
	isSecond := len(own) > 1
	endedHealing := stalled && len(stuck.Fault.Pending) > 0
	followsDiskError := isSecond && EffectOnStops(run, w.Fault).DisturbsDisk
	if endedHealing || followsDiskError {
		w.MayStop.To = Moment{last.At, last.Position - 1}
	}
	if endedHealing && isSecond { // It cannot be the late exit of the process that got the error.
		w.MayReport = w.MayStop
	}
}

// endOfProcess returns when the process that has met the errors of the step has ended at the latest.
func (w *Step) endOfProcess(run *checkers.Run, faults []histories.FaultInterval, exits []checkers.Finding) Moment {
	end := StillOpen
	endAt := func(m Moment) {
		if w.From.before(m) && m.before(end) {
			end = m
		}
	}
	for _, exit := range exits {
		if exit.IsOn(w.Node) {
			endAt(Of(&exit).To)
		}
	}
	for _, other := range faults {
		effect := run.Faults.Of(other.Fault.Name)
		if effect.Process == histories.ProcessEnded && slices.Contains(other.Fault.Nodes, w.Node) {
			endAt(MomentOfPhase(other.First(histories.TookEffect)))
		}
	}
	return end
}

// StepName names a step in the reason of an excuse, as in "step 3 (disk)".
func StepName(f *histories.Fault) string {
	return fmt.Sprintf("step %d (%s)", f.ID, f.Title())
}

// undoTimeout is how long a failed injection is assumed to take to be undone, in a history that does not record it.
const undoTimeout = 30 * time.Second

// endOfStep returns when a step had ended on a node.
//
// Older histories end a failed injection with Missed, and do not record that it was undone next. Undoing restarted a
// process that had exited, whereas nothing restarts one that crashed afterwards. So such a step includes a later exit
// only if the node soon answered again.
func endOfStep(run *checkers.Run, step histories.FaultInterval, node string) Moment {
	if len(step.Events) != 2 || step.Events[1].Fault.Phase != histories.Missed {
		return MomentOfPhase(step.First(histories.Healed))
	}
	missed := MomentOfPhase(step.Events[1])
	if run.Faults.Of(step.Fault.Name).Rejoins { // The node may be restarted without an exit.
		return Moment{missed.At + undoTimeout, missed.Position}
	}
	events := run.History
	exited := false
	for i := missed.Position; i < len(events) && events[i].Time <= missed.At+undoTimeout; i++ {
		e := &events[i]
		isUp := e.Status != nil && e.Status.Up
		answers := isUp || e.Type == histories.OK
		switch {
		case e.Node != node:
		case checkers.IsExit(e):
			exited = true
		case exited && answers:
			return MomentOf(events, i)
		}
	}
	return missed
}

// Join is the time in which a node may be joining the cluster again.
type Join struct {
	Window
	Node  string
	Fault *histories.Fault
}

// Joins returns the windows of all nodes. Joining can take longer than the step which removed the node, so a
// window ends only when its node answers.
func Joins(run *checkers.Run) (list []Join) {
	// open has the index of each node's open window.
	open := make(map[string]int)
	// active has the step that may still restart each node.
	active := make(map[string]*histories.Fault)
	begin := func(node string, f *histories.Fault, position int) {
		if _, is := open[node]; !is && f != nil {
			open[node] = len(list)
			list = append(list, Join{Window{MomentOf(run.History, position), StillOpen}, node, f})
		}
	}
	for i := range run.History {
		switch e := &run.History[i]; {
		case e.Fault != nil && run.Faults.Of(e.Fault.Name).Rejoins:
			for _, node := range e.Fault.Nodes {
				begin(node, e.Fault, i)
				active[node] = e.Fault
				if e.Fault.Phase == histories.Healed || e.Fault.Phase == histories.Missed {
					delete(active, node)
				}
			}
		case e.Status == nil || checkers.IsExit(e):
		case !e.Status.Up:
			begin(e.Node, active[e.Node], i)
		default:
			if at, is := open[e.Node]; is {
				list[at].To = MomentOf(run.History, i)
				delete(open, e.Node)
			}
		}
	}
	return list
}

// WasGivenUp reports whether a step no longer requested its change of the members, as its schedule allows.
func WasGivenUp(step histories.FaultInterval) bool {
	limit, _ := time.ParseDuration(step.Fault.Params["give-up-after"]) // The limit is 0 without the parameter.
	return limit > 0 && !step.Last(histories.TookEffect).Happened() && step.Last(histories.Missed).Happened()
}

// Of returns the moments between which the finding happened.
func Of(f *checkers.Finding) Window {
	w := Window{From: Moment{f.From, -1}, To: Moment{f.To, StillOpen.Position}}
	if f.Position > 0 {
		w.To.Position = f.Position
		if f.From == f.To {
			w.From = w.To
		}
	}
	return w
}
