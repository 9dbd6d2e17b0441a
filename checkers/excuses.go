package checkers

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// excuse is a window of time in which a correct node may do something that is otherwise a violation.
type excuse struct {
	node     string
	kind     excuseKind
	from, to moment
	reason   string // continues a sentence such as "n1 exited …"
}

// excuseKind is what an excuse allows.
type excuseKind uint8

const (
	anyExit     excuseKind = iota // the process may crash or exit, and report errors of the operating system
	orderlyExit                   // the process may exit with status 0, because its node was removed
	joinError                     // the process may exit with one of Run.JoinErrors
	lostTerm                      // the node may report a term that it has not persisted
	lostHost                      // the harness cannot know what happened to the process
)

// moment is a time of a run. Events with the same time are ordered by their position in the history.
type moment struct {
	at       time.Duration
	position int
}

// stillOpen is the end of a window that is still open at the end of the history.
var stillOpen = moment{atTheEnd, math.MaxInt}

func momentOf(events []histories.Event, position int) moment {
	return moment{events[position].Time, position}
}

func (m moment) before(other moment) bool {
	return m.at < other.at || m.at == other.at && m.position < other.position
}

// overlaps reports whether the window includes any moment between two others.
func (x excuse) overlaps(from, to moment) bool { return !to.before(x.from) && !x.to.before(from) }

// excuses are the windows of a run. Every checker that excuses a node reads this list.
type excuses []excuse

func excusesOf(run *Run) excuses {
	list := slices.Concat(stepExcuses(run), joinExcuses(run))
	for _, loss := range Losses(run.History) {
		reason := "the harness has lost " + loss.String()
		list = append(list, excuse{loss.Node, lostHost, moment{loss.Since, -1}, stillOpen, reason})
	}
	return list
}

// find returns the first window of a node that includes a moment.
func (list excuses) find(node string, kind excuseKind, m moment) (excuse, bool) {
	for _, x := range list {
		if x.node == node && x.kind == kind && x.overlaps(m, m) {
			return x, true
		}
	}
	return excuse{}, false
}

// stepExcuses returns the windows of the steps. Each lasts from the injection until the step was healed or undone,
// because a fault may be partly active after its injection or its healing has failed.
func stepExcuses(run *Run) (list excuses) {
	steps := make(map[int][]int) // the positions of each step's events
	var order []int
	for i := range run.History {
		if f := run.History[i].Fault; f != nil {
			steps[f.ID] = append(steps[f.ID], i)
			if len(steps[f.ID]) == 1 {
				order = append(order, f.ID)
			}
		}
	}
	for _, id := range order {
		positions := steps[id]
		f := run.History[positions[0]].Fault
		if f.Phase == histories.Missed { // it failed before it began
			continue
		}
		effect, step := run.Faults.Of(f.Name), stepName(f)
		for _, node := range f.Nodes {
			add := func(applies bool, kind excuseKind, reason string) {
				if applies {
					from, to := momentOf(run.History, positions[0]), endOfStep(run, positions, node)
					list = append(list, excuse{node, kind, from, to, reason})
				}
			}
			add(f.MayEnd, anyExit, "under "+step)
			add(effect.Rejoins, orderlyExit, "after its removal by "+step)
			add(effect.Rejoins || effect.SlowsStorage, lostTerm, "under "+step)
		}
	}
	return list
}

func stepName(f *histories.Fault) string {
	return fmt.Sprintf("step %d (%s)", f.ID, histories.FaultTitle(f.Name))
}

// undoTimeout is how long a failed injection is assumed to take to be undone, in a history that does not record it.
const undoTimeout = 30 * time.Second

// endOfStep returns when the step with these events had ended on a node.
//
// Older histories end a failed injection with Missed, and do not record that it was undone next. Undoing restarted a
// process that had exited, whereas nothing restarts one that crashed afterwards. So such a step includes a later exit
// only if the node soon answered again.
func endOfStep(run *Run, positions []int, node string) moment {
	events := run.History
	for _, i := range positions {
		if events[i].Fault.Phase == histories.Healed {
			return momentOf(events, i)
		}
	}
	if len(positions) != 2 || events[positions[1]].Fault.Phase != histories.Missed {
		return stillOpen
	}
	missed := momentOf(events, positions[1])
	if run.Faults.Of(events[missed.position].Fault.Name).Rejoins { // the node may be restarted without an exit
		return moment{missed.at + undoTimeout, missed.position}
	}
	exited := false
	for i := missed.position; i < len(events) && events[i].Time <= missed.at+undoTimeout; i++ {
		switch e := &events[i]; {
		case e.Node != node:
		case isExit(e):
			exited = true
		case exited && (e.Type == histories.OK || e.Status != nil && e.Status.Up):
			return momentOf(events, i)
		}
	}
	return missed
}

// joinExcuses returns the windows in which nodes may be joining the cluster again. That can take longer than the step
// which removed them, so a window ends only when its node answers.
func joinExcuses(run *Run) (list excuses) {
	open := make(map[string]int)                // the index of a node's open window
	active := make(map[string]*histories.Fault) // the step that may still restart a node
	begin := func(node string, f *histories.Fault, position int) {
		if _, is := open[node]; !is && f != nil {
			open[node] = len(list)
			list = append(list, excuse{node, joinError, momentOf(run.History, position), stillOpen,
				"while it joined the cluster after " + stepName(f)})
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

// errorDelay is how long after the end of a fault a process may still report, or exit with, an error that it got from
// the operating system during the fault. It includes the time in which a busy agent notices an exit.
const errorDelay = 2 * time.Second

// coversError reports whether the window explains an error of the operating system, as faults cause them, that was
// reported between two moments.
func (x excuse) coversError(text string, from, to moment) bool {
	return x.kind == anyExit && x.overlaps(moment{from.at - errorDelay, from.position}, to) && injected.MatchString(text)
}
