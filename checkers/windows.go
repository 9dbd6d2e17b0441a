package checkers

import (
	"fmt"
	"math"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// moment is a time of a run. Events with the same time are ordered by their position in the history.
type moment struct {
	at       time.Duration
	position int
}

// stillOpen is the end of a window that is still open at the end of the history.
var stillOpen = moment{histories.Forever, math.MaxInt}

func momentOf(events []histories.Event, position int) moment {
	return moment{events[position].Time, position}
}

func momentOfPhase(e histories.FaultEvent) moment { return moment{e.Time, e.Position} }

func (m moment) before(other moment) bool {
	return m.at < other.at || (m.at == other.at && m.position < other.position)
}

// window is the time between two moments, which belong to it.
type window struct{ from, to moment }

func (w window) overlaps(other window) bool {
	return !other.to.before(w.from) && !w.to.before(other.from)
}

func (w window) includes(m moment) bool { return w.overlaps(window{m, m}) }

// errorDelay is how long after the end of a fault a process may still report, or exit with, an error that it got from
// the operating system during the fault. It includes the time in which a busy agent notices an exit.
const errorDelay = 2 * time.Second

// delayed returns a window that ends errorDelay later.
func (w window) delayed() window {
	if w.to != stillOpen {
		w.to.at += errorDelay
	}
	return w
}

// stepWindow is the time in which a step may act on one node. It lasts from the injection until the step was healed or
// undone, because a fault may be partly active after its injection or its healing has failed.
type stepWindow struct {
	window
	node  string
	fault *histories.Fault
	// If the fault allows the process to stop, it may do so within mayStop, and within mayReport if it names the error.
	mayStop, mayReport window
	givenUp            bool // the system may still make the change of the members that the step has requested
}

func stepWindows(run *Run, faults []histories.FaultInterval, exits []Finding) (windows []stepWindow) {
	for _, step := range faults {
		if !step.Began() {
			continue
		}
		for _, node := range step.Fault.Nodes {
			active := window{momentOfPhase(step.Events[0]), endOfStep(run, step, node)}
			w := stepWindow{window: active, node: node, fault: step.Fault, mayStop: active, mayReport: active.delayed()}
			w.givenUp = wasGivenUp(step)
			if injectsErrors(run, step.Fault) {
				w.endAtRestart(step, exits)
			}
			windows = append(windows, w)
		}
	}
	return windows
}

// injectsErrors reports whether a fault makes calls of a process fail, and leaves nothing behind when it is healed.
func injectsErrors(run *Run, f *histories.Fault) bool {
	return f.MayEnd && f.Beyond == "" && run.Faults.Of(f.Name).Process != histories.ProcessEnded
}

// endAtRestart excludes the process that healing has started. A step counts as healed only when its node serves, so a
// node that cannot start with a working disk would otherwise prolong its own excuse.
func (w *stepWindow) endAtRestart(step histories.FaultInterval, exits []Finding) {
	stuck := step.First(histories.Stuck)
	stalled := stuck.Happened() && stuck.Fault.Stalled
	if stuck.Happened() && !stalled {
		return // an agent has failed, so the fault may still be active
	}
	if stalled {
		w.mayStop.to = momentOfPhase(stuck)
		w.mayReport = w.mayStop.delayed()
	}
	var own []moment
	for _, exit := range exits {
		if exit.isOn(w.node) && w.mayStop.overlaps(exit.span()) {
			own = append(own, exit.span().to)
		}
	}
	if len(own) == 0 || own[len(own)-1].before(momentOfPhase(step.First(histories.Heal))) {
		return
	}
	last := own[len(own)-1]
	isSecond := len(own) > 1
	endedHealing := stalled && len(stuck.Fault.Pending) > 0
	followsDiskError := isSecond && w.fault.Name == diskFault
	if endedHealing || followsDiskError {
		w.mayStop.to = moment{last.at, last.position - 1}
	}
	if endedHealing && isSecond { // it cannot be the late exit of the process that got the error
		w.mayReport = w.mayStop
	}
}

func stepName(f *histories.Fault) string {
	return fmt.Sprintf("step %d (%s)", f.ID, histories.FaultTitle(f.Name))
}

// undoTimeout is how long a failed injection is assumed to take to be undone, in a history that does not record it.
const undoTimeout = 30 * time.Second

// endOfStep returns when a step had ended on a node.
//
// Older histories end a failed injection with Missed, and do not record that it was undone next. Undoing restarted a
// process that had exited, whereas nothing restarts one that crashed afterwards. So such a step includes a later exit
// only if the node soon answered again.
func endOfStep(run *Run, step histories.FaultInterval, node string) moment {
	if len(step.Events) != 2 || step.Events[1].Fault.Phase != histories.Missed {
		return momentOfPhase(step.First(histories.Healed))
	}
	missed := momentOfPhase(step.Events[1])
	if run.Faults.Of(step.Fault.Name).Rejoins { // the node may be restarted without an exit
		return moment{missed.at + undoTimeout, missed.position}
	}
	events := run.History
	exited := false
	for i := missed.position; i < len(events) && events[i].Time <= missed.at+undoTimeout; i++ {
		e := &events[i]
		isUp := e.Status != nil && e.Status.Up
		answers := isUp || e.Type == histories.OK
		switch {
		case e.Node != node:
		case isExit(e):
			exited = true
		case exited && answers:
			return momentOf(events, i)
		}
	}
	return missed
}

// joinWindow is the time in which a node may be joining the cluster again.
type joinWindow struct {
	window
	node  string
	fault *histories.Fault
}

// joinWindows returns the windows of all nodes. Joining can take longer than the step which removed the node, so a
// window ends only when its node answers.
func joinWindows(run *Run) (list []joinWindow) {
	open := make(map[string]int)                // the index of a node's open window
	active := make(map[string]*histories.Fault) // the step that may still restart a node
	begin := func(node string, f *histories.Fault, position int) {
		if _, is := open[node]; !is && f != nil {
			open[node] = len(list)
			list = append(list, joinWindow{window{momentOf(run.History, position), stillOpen}, node, f})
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
		case e.Status == nil || isExit(e):
		case !e.Status.Up:
			begin(e.Node, active[e.Node], i)
		default:
			if at, is := open[e.Node]; is {
				list[at].to = momentOf(run.History, i)
				delete(open, e.Node)
			}
		}
	}
	return list
}
