// Package timeline says what happened to the nodes of a run: the faults, links, roles, restarts, snapshots, changes of
// the members and damaged writes, and the path of a write. The verdict, the title, the cause and the story all read one
// [Timeline], so they cannot disagree.
//
// Roles are from polls and files are searched for keys, so a timeline proves no violation. It only says which kind of
// violation a checker has found, and how it came about.
package timeline

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

// Timeline is what a run has recorded about the nodes of one Raft group. It does not change after [New].
type Timeline struct {
	Nodes     []string
	Faults    []Fault    // in the order of injection, including those without effect
	Elections []Election // in the order of At
	Effects   histories.FaultEffects
	HasGroups bool // the nodes report several Raft groups, so none of them has a single role

	history   []histories.Event
	keys      *follow.Record    // may be nil
	faults    []Fault           // that took effect
	polls     map[string][]poll // by node
	snapshots []*histories.Event
	exits     []*histories.Event
	requests  []*histories.Event // of scripts and probes

	followersNameLeaders bool // some status of a follower has its leader

	learners     []string      // that had no vote when the run began
	managedSince time.Duration // from when the system may have changed its members by itself
}

// New reads a history. keys may be nil.
func New(history []histories.Event, nodes []string, effects histories.FaultEffects, keys *follow.Record) *Timeline {
	t := &Timeline{Nodes: nodes, Faults: faultsIn(history), Effects: effects, history: history, keys: keys}
	for i := range t.Faults {
		f := &t.Faults[i]
		f.Detail = DetailOf(f.Detail, f.Cut, nodes)
	}
	t.faults = lists.Filter(t.Faults, func(f Fault) bool { return f.HasEffect })
	t.readMembers() // the time of an election depends on the voters
	t.readPolls()
	t.readSnapshots()
	return t
}

// End returns the time of the last event.
func (t *Timeline) End() time.Duration {
	if len(t.history) == 0 {
		return 0
	}
	return t.history[len(t.history)-1].Time
}

// Completed returns the completed operations that match, in the order of their completions. Unlike
// [histories.Operations], it needs no memory for the others, of which a long run has millions.
func (t *Timeline) Completed(matches func(histories.Operation) bool) []histories.Operation {
	var found []histories.Operation
	var pairs histories.Pairing
	for i := range t.history {
		e := &t.history[i]
		invoke := pairs.Add(e)
		if invoke == nil {
			continue
		}
		if op := histories.OperationOf(*invoke, *e); matches(op) {
			found = append(found, op)
		}
	}
	return found
}

// recentPast is how far a story looks back in a run without a script.
const recentPast = 5 * time.Second

// Beginning returns the time from which earlier events may matter to one at a time: the beginning of the script's
// attempt, or else the recent past.
func (t *Timeline) Beginning(at time.Duration) (since time.Duration, isScript bool) {
	since = max(at-recentPast, 0)
	for i := 0; i < len(t.history) && t.history[i].Time <= at; i++ {
		if e := &t.history[i]; e.F == evidence.ScriptEvent && e.Key == evidence.ScriptBegan {
			since = e.Time
			isScript = true
		}
	}
	return since, isScript
}

// ScriptViolation returns the first move with which the script of the run has proven a violation.
func (t *Timeline) ScriptViolation() (move evidence.Move, found bool) {
	return evidence.FirstMove(evidence.Attempts(t.history), evidence.ScriptViolated)
}
