package causes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// isolated reports whether the node of an operation was in a minority from its start to its return. A request that was
// sent again may have gone to another node.
func (r *Run) isolated(op histories.Operation) bool {
	return op.Attempts <= 1 && r.Timeline.IsIsolated(op.Node, op.Call, op.Return)
}

// differentStatesOfOneLog returns a cause if nodes differ although their logs cannot, so the bug is in what they make
// of the entries.
func (r *Run) differentStatesOfOneLog() Cause {
	c := r.differentStates()
	if c.Text == "" || !r.logsAgree() {
		return Cause{}
	}
	if slices.ContainsFunc(r.Nodes, r.hasInstalledSnapshot) {
		return c.in(part("whether applying an entry is deterministic, and whether a snapshot restores the same state",
			stateMachine, snapshot))
	}
	return c.in(part("whether applying an entry is deterministic", stateMachine))
}

func (r *Run) hasInstalledSnapshot(node string) bool {
	return slices.ContainsFunc(r.Timeline.ChangesOf(node, histories.Forever), func(c timeline.Change) bool {
		return c.Kind == timeline.Installation
	})
}

// logsAgree reports whether the nodes must have the same entries, because their traces say so, or because all entries
// are from one leader.
func (r *Run) logsAgree() bool {
	leaders := make(map[timeline.Election]bool)
	for _, e := range r.Timeline.Elections {
		leaders[timeline.Election{Node: e.Node, Term: e.Term}] = true
	}
	return len(leaders) == 1 || r.tracesAreCorrect()
}

// differentStates returns a cause if nodes that have applied the same number of changes differ. It gives no advice,
// because after an election a bug in any layer can have given them different entries.
func (r *Run) differentStates() Cause {
	differing := lists.Filter(r.findings, func(f checkers.Finding) bool { return f.Difference != nil })
	if len(differing) == 0 {
		return Cause{}
	}
	// The comparison with the most nodes shows best which of them is the odd one.
	f := slices.MaxFunc(differing, func(a, b checkers.Finding) int { return len(a.Nodes) - len(b.Nodes) })
	var groups []string
	for _, nodes := range f.Difference.Held {
		groups = append(groups, strings.Join(nodes, " "))
	}
	slices.Sort(groups)
	return Cause{
		Text:      fmt.Sprintf("the nodes have diverged in %s: %s.", f.Difference.Part, strings.Join(groups, " | ")),
		Certainty: "proven by the nodes' final states; the time is unknown", Checker: f.Checker, At: Untimed,
	}
}

// stall describes a cluster that did not serve: its leaders, and the clients' errors.
func (r *Run) stall() Cause {
	f, found := r.find(func(f checkers.Finding) bool { return f.Stall != nil })
	if !found {
		return Cause{}
	}
	if r.deciding.Stall == nil && len(r.Violations) > 0 && r.Violations[0].At < f.Stall.SteadyFrom {
		// A later outage cannot have caused the wrong answer that the report is about.
		return Cause{}
	}
	c := Cause{Certainty: "possible: concluded from polls of the nodes' status", Checker: f.Checker, At: f.Stall.SteadyTo}
	from := f.Stall.SteadyFrom
	silent := f.Stall.Nodes
	after := r.Timeline.ReportsUntil(c.At)
	if len(after) == 0 || r.Timeline.HasGroups {
		return Cause{}
	}
	text, p, mechanism := r.leadership(from, c.At, silent)
	c = c.in(p)
	c.Mechanism = mechanism
	c.Text = fmt.Sprintf("from %s on %s.", checkers.Clock(from), text)
	hasNoLeader := mechanism == evidence.StalledElection || mechanism == evidence.UnlearnedTerm
	if lacking := r.Timeline.Unreplicated(silent, from, c.At); len(lacking) > 0 && !hasNoLeader {
		c.Text += " None of its new entries reached the files of " + lists.And(lacking) + "."
		c.Mechanism = evidence.StalledReplication
		c = c.in(part(catchUp, replication, snapshot))
	}
	c.Text += r.lastSuccesses(silent, c.At)
	if text := r.commonError(silent, from, c.At); text != "" {
		c.Text += " The most frequent error: " + text
	}
	c.At = from
	return c
}

// leadership compares the connected nodes at the beginning and the end of a stall. A node that is cut off raises its
// term without any effect on them.
func (r *Run) leadership(from, to time.Duration, silent []string) (string, place, evidence.Mechanism) {
	before, after := r.Timeline.ReportsUntil(from), r.Timeline.ReportsUntil(to)
	var first, last uint64
	var leader, outsider string
	var roles []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		n := after[name]
		reaches := func(other string) bool { return r.Timeline.Reaches(name, other, from, to) }
		if !slices.ContainsFunc(silent, reaches) {
			if n.Up && n.Role == "leader" {
				outsider = name
			}
			continue
		}
		first, last = max(first, before[name].Term), max(last, n.Term)
		if n.Up && n.Role == "leader" && n.Term >= after[leader].Term {
			leader = name
		}
		role := r.Timeline.RoleOf(name, n.Status, to)
		switch {
		case !slices.Contains(silent, name):
		case n.Up && n.AppliedTerm:
			// The node may have campaigned in many later terms.
			roles = append(roles, name+" "+role+histories.InTerm(" with applied term %d", n.Term))
		case n.Up:
			roles = append(roles, name+" "+role+histories.InTerm(" in term %d", n.Term))
		default:
			roles = append(roles, name+" without a status")
		}
	}
	who := " (" + strings.Join(roles, ", ") + ")"
	elected := lists.Filter(r.Timeline.ElectionsIn(from, to), func(e timeline.Election) bool {
		return slices.Contains(silent, e.Node)
	})
	leader = cmp.Or(leader, outsider)
	const usualElections = 3
	switch {
	case len(elected) > usualElections:
		// Timers, lost heartbeats and a log that is never repaired all look like this, so there is no advice.
		return fmt.Sprintf("a leader was elected %d times, but none lasted", len(elected)) + who, place{}, ""
	case last > first+usualElections:
		return fmt.Sprintf("no leader lasted: the term rose from %d to %d", first, last) + who,
			part("why votes are rejected, and what makes a leader step down or a follower campaign", consensus),
			evidence.StalledElection
	case leader == "" && areTermsApart(after, silent):
		return "the nodes ended without a leader, and did not agree on the term" + who,
			part("whether the rejection of a vote or pre-vote makes the candidate adopt the higher term", consensus),
			evidence.UnlearnedTerm
	case leader == "":
		// Nothing shows whether the nodes do not campaign, or reject each other.
		return "the nodes ended without a leader" + who, place{}, evidence.StalledElection
	case r.Timeline.IsIsolated(leader, from, to):
		return leader + " remained the leader while it was cut off from most nodes, and they elected no other" + who,
			part("whether a leader steps down when no quorum answers it, and why the others do not replace it", consensus),
			evidence.StalledElection
	}
	return leader + " was the leader, but nodes did not serve" + who, r.placeOfSilence(leader, silent),
		evidence.StalledReplication
}

// areTermsApart reports whether one of some nodes is at least two terms behind another. A difference of one blocks no
// election, because a pre-vote is for the next term.
func areTermsApart(nodes map[string]timeline.Report, names []string) bool {
	reporting := lists.Filter(names, func(name string) bool {
		return nodes[name].Up && nodes[name].Term > 0 && !nodes[name].AppliedTerm
	})
	terms := lists.Map(reporting, func(name string) uint64 { return nodes[name].Term })
	return len(terms) > 0 && slices.Max(terms) >= slices.Min(terms)+2
}

const catchUp = "how the log of a follower is repaired and catches up: nextIndex, snapshots and their connections"

// lastApplied returns how much each node of a single group had applied when it last reported its state.
func (r *Run) lastApplied() map[string]uint64 {
	applied := make(map[string]uint64)
	for i := range r.History {
		if e := &r.History[i]; e.State != nil && e.State.Groups == nil {
			applied[e.Node] = e.State.At
		}
	}
	return applied
}

// placeOfSilence compares how much the leader and the silent nodes had applied at the end of the run.
func (r *Run) placeOfSilence(leader string, silent []string) place {
	applied := r.lastApplied()
	unknown := func(node string) bool { return applied[node] == 0 }
	switch {
	case unknown(leader) || slices.ContainsFunc(silent, unknown) ||
		slices.Max(slices.Collect(maps.Values(applied))) > applied[leader]:
		return place{} // Nothing shows whether a follower lags, or a request waits for something else.
	case slices.ContainsFunc(silent, func(node string) bool { return applied[node] < applied[leader] }):
		return part(catchUp, replication, snapshot)
	case slices.Contains(silent, leader):
		return part("what a request waits for: the confirmation of a read, or a commit")
	}
	return part("how a follower passes on a request, and what it does if no answer comes", reads, server)
}

// lastSuccesses says when each kind of operation last succeeded on some nodes: often one kind stalls first.
func (r *Run) lastSuccesses(nodes []string, until time.Duration) string {
	last := make(map[string]time.Duration)
	for i := range r.History {
		if e := &r.History[i]; e.Process >= 0 && e.Type == histories.OK && e.Time <= until &&
			slices.Contains(nodes, e.Node) {
			last[e.F] = e.Time
		}
	}
	parts := lists.Map(slices.Sorted(maps.Keys(last)), func(f string) string {
		return f + " at " + checkers.Clock(last[f])
	})
	if len(parts) == 0 {
		return ""
	}
	return " Their last ok answers: " + strings.Join(parts, ", ") + "."
}

// commonError returns the most frequent error of operations on some nodes within a time.
func (r *Run) commonError(nodes []string, from, to time.Duration) (most string) {
	count := make(map[string]int)
	for i := range r.History {
		e := &r.History[i]
		if e.Process >= 0 && e.Error != "" && e.Time >= from && e.Time <= to && slices.Contains(nodes, e.Node) {
			text := e.F + ": " + e.Error
			if count[text]++; count[text] > count[most] {
				most = text
			}
		}
	}
	return most
}
