package service

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// quorums follows the recorded faults, and finds the quorum that must serve.
//
// That is an undisturbed quorum: its members are affected by no fault, all reach each other, and no other node can send
// them anything. For them the cluster is one without faults, some of whose nodes are down.
//
// A node that a fault has removed from the cluster no longer counts for the size of a quorum, once an update
// has succeeded that was sent after the removal. Before that the others may not know that the removal is committed, and
// a Raft that changes its members only then would still need the old majority. That update has told a node of every new
// majority. After a restart it takes another update, because a node need not store its commit index.
//
// A node that never campaigns does not count for it, because that node may refuse every vote for its newer log.
//
// Beside a node that reaches only a part of a quorum, a correct Raft may depose one leader after the other, unless it
// has PreVote and CheckQuorum (https://decentralizedthoughts.github.io/2020-12-12-raft-liveness-full-omission/). Only a
// system that claims to withstand this is judged then. Beside a slow node none is, since that node may lead.
type quorums struct {
	nodes   []string
	effects histories.FaultEffects
	traits  declared.Traits
	// copies is how many nodes hold a copy of the data.
	copies int
	// partial is true if the system serves although other nodes reach a part of the quorum.
	partial bool

	// faults has the last event of each fault that may be active. One whose injection failed stays until it is undone,
	// which older histories do not record.
	faults map[int]*histories.Event
	// down says whether the last status of each node was down.
	down map[string]bool
	// silent has the nodes that did not answer since they exited unexpectedly, or since they were added without data
	// while they were down. The latter may need a leader in order to start.
	silent map[string]bool
	// mixed has the nodes on which several faults were active at once: a paused process that is killed is not paused
	// after its restart. Their state is unknown until all these faults are healed.
	mixed map[string]bool

	// isOneGroup is false if the success of an update says nothing about the Raft groups that other operations need.
	isOneGroup bool
	// removedSince has for each removed node the time from which a successful update confirms its removal.
	removedSince map[string]time.Duration
	// gone has the nodes whose removal is confirmed.
	gone map[string]bool
}

// serving is a quorum that must serve.
type serving struct {
	// members is in the order of the nodes. It is nil if no quorum must serve.
	members []string
	// asked are the nodes of which one may lead: all of them must have been asked before the quorum is called silent.
	asked []string
	// alone is true if the quorum is undisturbed.
	alone bool
}

// continues reports whether no fault between two times can have cost an election.
func (s serving) continues(before serving) bool {
	return s.alone && before.alone && slices.Equal(s.members, before.members)
}

func newQuorums(run *checkers.Run, copies int, partial bool) *quorums {
	copies = cmp.Or(copies, len(run.Nodes))
	return &quorums{
		nodes: run.Nodes, effects: run.Faults, traits: run.Traits, copies: min(copies, len(run.Nodes)), partial: partial,
		faults: make(map[int]*histories.Event), silent: make(map[string]bool), mixed: make(map[string]bool),
		down: make(map[string]bool), removedSince: make(map[string]time.Duration), gone: make(map[string]bool),
	}
}

// note reports whether an event may change the quorum that must serve.
func (q *quorums) note(e *histories.Event) bool {
	switch {
	case e.Fault != nil:
		_, began := q.faults[e.Fault.ID]
		switch {
		case e.Fault.Phase == histories.Healed || q.onlyAwaitsService(e.Fault):
			delete(q.faults, e.Fault.ID)
			q.noteJoining(e.Fault)
		case e.Fault.Phase == histories.Missed && !began:
			return false
		default:
			q.faults[e.Fault.ID] = e
		}
		q.mix()
		q.noteRemovals(e)
	case checkers.IsExit(e):
		q.silent[e.Node] = true
		q.doubtRemovals(e.Time)
	case e.Process == histories.Observer && e.Status != nil:
		q.down[e.Node] = !e.Status.Up
		if !e.Status.Up || !q.silent[e.Node] {
			return false
		}
		delete(q.silent, e.Node)
	default:
		return false
	}
	return true
}

// noteRemovals updates the removed nodes after an event of a fault.
func (q *quorums) noteRemovals(e *histories.Event) {
	f := e.Fault
	effect := q.effects.Of(f.Name)
	if effect.Process == histories.ProcessEnded && f.Phase != histories.Inject && f.Phase != histories.TookEffect {
		// The nodes of the fault may have started again.
		q.doubtRemovals(e.Time)
	}
	isRemoval := effect.Removes && f.Phase == histories.TookEffect && q.isOneGroup
	for _, node := range f.Nodes {
		if isRemoval && slices.Contains(q.nodes, node) {
			q.removedSince[node] = e.Time
		} else if effect.Rejoins {
			delete(q.removedSince, node)
			delete(q.gone, node)
		}
	}
}

// doubtRemovals lets all removals wait for another update.
func (q *quorums) doubtRemovals(at time.Duration) {
	clear(q.gone)
	for node := range q.removedSince {
		q.removedSince[node] = at
	}
}

// noteUpdate takes an update that has succeeded, and reports whether it has confirmed a removal.
func (q *quorums) noteUpdate(sent time.Duration) (hasConfirmed bool) {
	for node, since := range q.removedSince {
		if sent > since && !q.gone[node] {
			q.gone[node] = true
			hasConfirmed = true
		}
	}
	return hasConfirmed
}

// noteJoining notes the nodes that a healed fault has added while another fault kept them down.
func (q *quorums) noteJoining(f *histories.Fault) {
	for _, node := range f.Nodes {
		if q.effects[f.Name].Rejoins && q.mixed[node] && q.down[node] {
			q.silent[node] = true
		}
	}
}

// onlyAwaitsService reports whether the nodes of a fault run again, and have had all their time to start, but do not
// serve. The fault is not recorded as healed then, but the reason can be that their quorum elects no leader.
func (q *quorums) onlyAwaitsService(f *histories.Fault) bool {
	effect := q.effects[f.Name]
	return f.Phase == histories.Stuck && f.Stalled && len(f.Pending) == 0 && effect.Silences && !effect.Rejoins
}

// mix updates the nodes on which several faults are active.
func (q *quorums) mix() {
	on := make(map[string]int)
	for _, e := range q.faults {
		if len(e.Fault.Cut) > 0 {
			continue
		}
		for _, node := range e.Fault.Nodes {
			on[node]++
		}
	}
	for _, node := range q.nodes {
		q.mixed[node] = on[node] > 1 || on[node] == 1 && q.mixed[node]
	}
}

// link is a direction between two nodes.
type link struct{ from, to string }

// condition is what the active faults do together.
type condition struct {
	// silent has the nodes that certainly send nothing.
	silent map[string]bool
	// affected has the nodes whose behaviour is unknown, or that cannot be reached by all clients.
	affected map[string]bool
	cut      map[link]bool
	// unsure has the links that may be cut.
	unsure map[link]bool
}

func (c *condition) mayRun(node string) bool { return !c.silent[node] || c.affected[node] }

// serving returns the quorum that must serve. There is none unless that is certain.
func (q *quorums) serving() serving {
	c := condition{
		silent: make(map[string]bool), affected: make(map[string]bool), cut: make(map[link]bool), unsure: make(map[link]bool),
	}
	for _, e := range q.faults {
		tookEffect, fault := e.Fault.Phase == histories.TookEffect, e.Fault
		effect, registered := q.effects[fault.Name]
		switch {
		case len(fault.Cut) > 0:
			q.sever(&c, fault.Cut, tookEffect)
		case !registered || effect.Links || effect.Spreads:
			return serving{}
		case effect.Silences && tookEffect:
			mark(c.silent, fault.Nodes)
		case q.effects.StallsDisk(fault) && q.traits.Promises(declared.StalledDisk):
			// Without that promise the others need not serve, because these nodes may still send heartbeats.
			mark(c.silent, fault.Nodes)
		default:
			mark(c.affected, fault.Nodes)
		}
	}
	for _, node := range q.nodes {
		if q.mixed[node] || q.silent[node] {
			c.affected[node] = true
		}
	}
	for _, node := range q.nodes {
		if senders := q.sendersTo(node, &c); q.isUndisturbed(senders, &c) {
			return serving{members: senders, asked: senders, alone: true}
		}
	}
	running := slices.DeleteFunc(slices.Clone(q.nodes), func(node string) bool { return !c.mayRun(node) })
	isAffected := func(node string) bool { return c.affected[node] }
	if !q.partial || len(c.unsure) > 0 || slices.ContainsFunc(running, isAffected) {
		return serving{}
	}
	return serving{members: q.connected(nil, q.traits.MayLead(running), &c), asked: running}
}

func mark(set map[string]bool, nodes []string) {
	for _, node := range nodes {
		set[node] = true
	}
}

// sever notes the links that a partition cuts, certainly or perhaps. A node is affected if clients do not reach it,
// since it may be the leader.
func (q *quorums) sever(c *condition, links []string, certain bool) {
	for _, text := range links {
		from, to, _ := strings.Cut(text, ">")
		switch {
		case from == "client":
			c.affected[to] = true
		case to == "client":
			c.affected[from] = true
		case certain:
			c.cut[link{from, to}] = true
		default:
			c.unsure[link{from, to}] = true
		}
	}
}

// isQuorum reports whether a number of nodes has a majority of the copies, whichever nodes hold them. Each
// removed node may have held one.
func (q *quorums) isQuorum(members int) bool {
	return 2*(len(q.nodes)-len(q.gone)-members) < q.copies-len(q.gone)
}

// sendersTo returns the nodes whose messages may reach a node, itself included.
func (q *quorums) sendersTo(node string, c *condition) []string {
	return slices.DeleteFunc(slices.Clone(q.nodes), func(sender string) bool {
		return !c.mayRun(sender) || c.cut[link{sender, node}]
	})
}

// isUndisturbed reports whether nodes are a quorum that no fault affects, and to which no other node sends anything.
func (q *quorums) isUndisturbed(group []string, c *condition) bool {
	return q.isQuorum(len(q.traits.MayLead(group))) && !slices.ContainsFunc(group, func(member string) bool {
		return c.affected[member] || !slices.Equal(q.sendersTo(member, c), group) ||
			slices.ContainsFunc(group, func(other string) bool { return c.unsure[link{member, other}] })
	})
}

// connected returns the first quorum of members and some of the candidates in which all reach each other, or nil if
// there is none. Each candidate reaches all members.
func (q *quorums) connected(members, candidates []string, c *condition) []string {
	if q.isQuorum(len(members)) {
		return members
	}
	for i, next := range candidates {
		if !q.isQuorum(len(members) + len(candidates) - i) {
			return nil
		}
		reached := slices.DeleteFunc(slices.Clone(candidates[i+1:]), func(other string) bool {
			return c.cut[link{next, other}] || c.cut[link{other, next}]
		})
		if found := q.connected(append(slices.Clone(members), next), reached, c); found != nil {
			return found
		}
	}
	return nil
}
