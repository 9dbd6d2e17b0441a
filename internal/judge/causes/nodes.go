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
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// isolated reports whether the node of an operation was in a minority from its start to its return. A request that was
// sent again may have gone to another node.
func (r *Run) isolated(op histories.Operation) bool {
	return op.Attempts <= 1 && r.Timeline.IsIsolatedFrom(op.Node, op, op.Return)
}

// differentStatesOfOneLog returns a cause if nodes differ although their logs cannot, so the bug is in what they make
// of the entries.
func (r *Run) differentStatesOfOneLog() Cause {
	c := r.differentStates()
	// The nodes must have the same entries if their traces say so, or if all entries are from one leader.
	if c.Text == "" || len(r.Timeline.Elections) != 1 && !r.tracesAreCorrect() {
		return Cause{}
	}
	if slices.ContainsFunc(r.Nodes, r.hasInstalledSnapshot) {
		return c.in(part(DeterminismAndRestore, stateMachine, snapshot))
	}
	return c.in(part(Determinism, stateMachine))
}

func (r *Run) hasInstalledSnapshot(node string) bool {
	return slices.ContainsFunc(r.Timeline.ChangesOf(node, histories.Forever), func(c timeline.Change) bool {
		return c.Kind == timeline.Installation
	})
}

// differentStates returns a cause if nodes that have applied the same number of changes differ. After an election a
// bug in any layer can have given them different entries, so it gives advice only if something sets the odd node
// apart.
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
	c := Cause{Ground: ProvenByStates, Checker: f.Checker, At: Untimed}
	c = c.saying(reported("the nodes have diverged in " + f.Difference.Part + ": " + strings.Join(groups, " | ")))
	seen := cmp.Or(f.Seen, r.Timeline.End())
	odd := r.divergedNode(*f.Difference, seen)
	origin := r.Timeline.OriginOf(odd, 0, seen)
	isUnchanged := func(node string) bool { return node != odd && r.Timeline.OriginOf(node, 0, seen) == nil }
	diverged := c.statement()
	if origin == nil || !slices.ContainsFunc(f.Nodes, isUnchanged) {
		return cmp.Or(r.appliedAsLeader(odd, diverged), c)
	}
	c = Cause{Ground: PossiblyByOrigin, GroundNode: odd, At: origin.At, Origin: origin}
	return c.saying(origin.Statement(), diverged).in(placeAfter(origin, c, symptom{kind: wrongState}))
}

// appliedAsLeader returns a cause if the node whose state is wrong has got a write as a leader that could not commit
// it, because it was paused or cut off until another node was elected.
func (r *Run) appliedAsLeader(odd string, diverged statement.Statement) Cause {
	isStranded := func(op histories.Operation) bool {
		mayBeInLog := op.Node == odd && op.Type != histories.Fail && op.Attempts <= 1 && needsQuorum(op)
		return mayBeInLog && (r.isPaused(odd, op.Call) || r.Timeline.IsIsolatedFrom(odd, op, op.Call))
	}
	for _, op := range r.Timeline.Completed(isStranded) {
		earlier, later := r.Timeline.ElectionsIn(-1, op.Call), r.Timeline.ElectionsIn(op.Call, r.noticed())
		if len(earlier) == 0 || earlier[len(earlier)-1].Node != odd || len(later) == 0 || later[0].Node == odd {
			continue
		}
		state := "cut off from a majority"
		if r.isPaused(odd, op.Call) {
			state = "paused"
		}
		sent := statement.New(statement.Request(op), "a client", "sent a write to the leader "+odd).Dated()
		sent = sent.And(statement.Request(op), ", which was "+state)
		c := Cause{Ground: PossiblyByPolls, At: op.Call, Mechanism: evidence.NotApplied, Node: odd}
		return c.saying(sent, later[0].Seen.AsNewLeader("was").Dated(), diverged).in(part(ApplyAfterCommit, replication))
	}
	return Cause{}
}

// pauseAt returns the fault that keeps a node paused at a time, or nil if there is none.
func (r *Run) pauseAt(node string, at time.Duration) *timeline.Fault {
	if stop := r.Timeline.StopAt(node, at); stop != nil && r.Faults.Of(stop.Kind).Process == histories.ProcessPaused {
		return stop
	}
	return nil
}

func (r *Run) isPaused(node string, at time.Duration) bool { return r.pauseAt(node, at) != nil }

// answeredAlone returns a cause if a leader has acknowledged writes while it was cut off from every majority. That
// breaks Raft directly, so it explains a wrong state or answer even if no proof has one of these writes.
func (r *Run) answeredAlone() Cause {
	if r.deciding.Class != checkers.ClassSafety {
		return Cause{}
	}
	noticed := r.noticed()
	writes := r.Timeline.Completed(func(op histories.Operation) bool {
		isAcknowledged := op.Type == histories.OK && op.Return <= noticed && needsQuorum(op)
		return isAcknowledged && r.isolated(op) && r.Timeline.ReportsUntil(op.Call)[op.Node].Role == "leader"
	})
	if len(writes) == 0 {
		return Cause{}
	}
	first := writes[0]
	c, said := writeInMinority(first)
	if own := lists.Filter(writes, func(op histories.Operation) bool { return op.Node == first.Node }); len(own) > 1 {
		said = said.And(statement.Answer(own[len(own)-1]), fmt.Sprintf(", and %d more in the same way", len(own)-1))
	}
	return c.saying(said)
}

// stall describes a cluster that did not serve, by its leaders and its files.
func (r *Run) stall() Cause {
	f, found := r.find(func(f checkers.Finding) bool { return f.Stall != nil })
	if !found {
		return Cause{}
	}
	if r.deciding.Stall == nil && len(r.Violations) > 0 && r.Violations[0].At < f.Stall.SteadyFrom {
		// A later outage cannot have caused the wrong answer that the report is about.
		return Cause{}
	}
	c := Cause{Ground: PossiblyByPolls, Checker: f.Checker, At: f.Stall.SteadyTo}
	from := f.Stall.SteadyFrom
	silent := f.Stall.Nodes
	after := r.Timeline.ReportsUntil(c.At)
	if len(after) == 0 || r.Timeline.HasGroups {
		return Cause{}
	}
	said, p, mechanism := r.leadership(from, c.At, silent)
	c = c.saying(said).in(p)
	c.Mechanism = mechanism
	hasNoLeader := mechanism == evidence.StalledElection || mechanism == evidence.UnlearnedTerm
	if lacking := r.Timeline.Unreplicated(silent, from, c.At); len(lacking) > 0 && !hasNoLeader {
		c = c.saying(statement.New(statement.Files(c.At), "No new write", "was seen in the files of "+lists.And(lacking)))
		c.Mechanism = evidence.StalledReplication
		c = c.in(part(CatchUp, replication, snapshot))
	}
	c.At = from
	return c
}

// leadership compares the statuses of the connected nodes at the beginning and the end of a stall. A node that is cut
// off raises its term without any effect on them.
func (r *Run) leadership(from, to time.Duration, silent []string) (statement.Statement, Place, evidence.Mechanism) {
	before, after := r.Timeline.ReportsUntil(from), r.Timeline.ReportsUntil(to)
	var first, last uint64
	var leader, outsider string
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
	}
	polls := func(showed string) statement.Statement {
		said := statement.New(statement.Outage(from, to), "the polls", "from "+checkers.Clock(from)+" to "+
			checkers.Clock(to)+" "+showed)
		return said.Then(r.lastStatuses(silent, to))
	}
	elected := lists.Filter(r.Timeline.ElectionsIn(from, to), func(e timeline.Election) bool {
		_, seen := e.Seen.Record.Span()
		return slices.Contains(silent, e.Node) && from < seen && seen <= to
	})
	leader = cmp.Or(leader, outsider)
	const usualElections = 3
	switch {
	case len(elected) > usualElections:
		// Timers, lost heartbeats and a log that is never repaired all look like this, so there is no advice.
		return polls(fmt.Sprintf("showed at least %d elections", len(elected))), Place{}, ""
	case last > first+usualElections:
		return polls(fmt.Sprintf("showed the highest term of the connected nodes rise from %d to %d", first, last)),
			part(RejectedVotes, consensus),
			evidence.StalledElection
	case leader == "" && areTermsApart(after, silent):
		return polls("ended without a leader, and with different terms"),
			part(TermOfRejection, consensus),
			evidence.UnlearnedTerm
	case leader == "":
		// Nothing shows whether the nodes do not campaign, or reject each other.
		return polls("ended without a node that claimed to lead"), Place{}, evidence.StalledElection
	case r.Timeline.IsIsolated(leader, from, to):
		return polls("ended with " + leader + " as the leader, although it was cut off from a majority"),
			part(StepDown, consensus),
			evidence.StalledElection
	}
	return polls("ended with " + leader + " as the leader"), r.placeOfSilence(leader, silent), evidence.StalledReplication
}

// lastStatuses states what some nodes had last told a poll at a time.
func (r *Run) lastStatuses(nodes []string, at time.Duration) statement.Statement {
	said := statement.New(statement.Finding(at), "The last statuses by then", "were")
	joint := ": "
	reports := r.Timeline.ReportsUntil(at)
	for _, name := range nodes {
		n := reports[name]
		role := r.Timeline.RoleOf(n.Status) + histories.InTerm(" in term %d", n.Seen.Term)
		switch {
		case !n.Up:
			role = "without an answer"
		case n.AppliedTerm: // The node may have campaigned in many later terms.
			role += histories.InTerm(" with applied term %d", n.Term)
		case n.Leader != "" && !r.Timeline.Reaches(n.Leader, name, at, at):
			role += " of the unreachable leader " + n.Leader
		}
		said = said.And(cmp.Or(n.Seen.Record, statement.Finding(at)), joint+name+" "+role)
		joint = ", "
	}
	return said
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

// lastStates returns the last state that each node of a single group had reported until a time.
func (r *Run) lastStates(until time.Duration) map[string]*histories.Event {
	states := make(map[string]*histories.Event)
	for i := range r.History {
		if e := &r.History[i]; e.State != nil && e.State.Groups == nil && e.State.At > 0 && e.Time <= until {
			states[e.Node] = e
		}
	}
	return states
}

// newestOf returns how much the most advanced of some states has applied.
func newestOf(states map[string]*histories.Event) (index uint64) {
	for _, e := range states {
		index = max(index, e.State.At)
	}
	return index
}

// placeOfSilence compares how much the leader and the silent nodes had applied at the end of the run.
func (r *Run) placeOfSilence(leader string, silent []string) Place {
	states := r.lastStates(Untimed)
	unknown := func(node string) bool { return states[node] == nil }
	lags := func(node string) bool { return states[node].State.At < newestOf(states) }
	switch {
	case unknown(leader) || slices.ContainsFunc(silent, unknown) || lags(leader):
		return Place{} // Nothing shows whether a follower lags, or a request waits for something else.
	case slices.ContainsFunc(silent, lags):
		return part(CatchUp, replication, snapshot)
	case slices.Contains(silent, leader):
		return Place{} // A leader can wait for anything, and can also refuse its requests.
	}
	return part(Forwarding, reads, server)
}
