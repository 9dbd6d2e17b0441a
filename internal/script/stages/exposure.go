package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// exposeInvolved ends a script by exposing the nodes that were involved. See [expose]. After a change of the members it
// first exposes a node while that change is in effect, and then the changed member when it votes again.
func (sc *scene) exposeInvolved() {
	if sc.slowDisk != nil {
		sc.Wait(0.5) // Wait for the node to catch up.
	}
	sc.releaseAll()
	sc.completeProposal()
	if sc.change == nil {
		expose(sc, sc.exposed)
		return
	}
	sc.settle()
	votes := !slices.Contains(sc.nonvoters, sc.change.member)
	if sc.change.removal != nil && votes {
		// A new voter may need a cluster that serves in order to join.
		sc.restoreMembers()
		// NATS does not count the vote of a member that has no entry yet, because it may have lost its log.
		sc.Watch(0.5, func() bool { return sc.Nodes.Status(sc.change.member).Commit > 0 })
	}
	if sc.change.isRemoval() && votes {
		// The nemesis may have undone the removal while the member was down.
		sc.Members.AwaitJoining(sc.change.member)
	}
	isLearner := sc.change.leavesLearner() && sc.Faults.TookEffect(sc.change.request).IsSeen()
	if isLearner && sc.Leaders.TryServe(serveLimit, sc.voters()...) != "" {
		sc.Members.NeedCatchUp(sc.change.member)
	}
	first := sc.struck()
	if slices.Contains(sc.nonvoters, first) {
		first = schedule.Without([]string{sc.leader, sc.node}, only(first))[0]
	}
	expose(sc, first)
	if member := sc.change.member; member != first {
		sc.Links.Connect(sc.nodes...)
		sc.restoreMembers()
		expose(sc, member)
	}
}

// expose lets the clients see the state of a voter by making it the leader, so this works even if followers never
// answer from their own state. The node usually restarts last, because a restart would repair what is wrong only in its
// memory.
func expose(sc *scene, node string) {
	leader := sc.successor
	if leader == "" {
		leader = sc.currentLeader(sc.voters()...)
	}
	if sc.restartsFirst {
		sc.Wait(0.25) // Wait for the node to complete its snapshot.
		sc.restart(sc.Faults.Inject(moves.Kill, node), node)
		leader = sc.currentLeader(sc.voters()...)
	}
	sc.Clients.Ask(node)

	// The present leader needs the node first, because a new one would repair a follower that this one neglects.
	quorum := sc.quorumOf(node, append(only(leader), sc.voters()...))
	sc.Links.ConnectAndReset(quorum...)
	leader = sc.Leaders.Need(node, append(slices.Clone(quorum[1:]), node)...)
	if leader != node {
		// The node may be unable to lead if its own members are wrong.
		compareMembers(sc, leader, node)
		quorum = elect(sc, node, leader, quorum, new(moves.Fault))
	}
	inspect(sc, node, quorum)
	if c := sc.change; c != nil && c.member != node && slices.Contains(sc.voters(), c.member) {
		sc.Links.Connect(lists.Union(slices.Clone(quorum), only(c.member))...)
		// A leader with wrong members may send nothing to it.
		sc.Clients.AskFollower(c.member)
		sc.Links.ConnectAndReset(quorum...)
		sc.Leaders.Need(node, quorum...)
	}

	if sc.May(moves.Kill) && !sc.restartsFirst {
		sc.Links.ConnectAndReset()
		quorum = elect(sc, node, node, quorum, sc.Faults.Inject(moves.Kill, node))
		inspect(sc, node, quorum)
	}
}

// quorumOf returns a node, and as many of some others as it needs for a majority of the voters. It passes over
// those without a vote, such as a former leader that was removed.
func (sc *scene) quorumOf(node string, others []string) []string {
	quorum := only(node)
	for _, other := range schedule.Without(others, sc.nonvoters) {
		if 2*len(quorum) <= len(sc.voters()) && !slices.Contains(quorum, other) {
			quorum = append(quorum, other)
		}
	}
	return quorum
}

// electionTries is how often a script tries to elect a node. A late message can give its voter an equal log.
const electionTries = 3

// elect makes a node the leader, and returns its quorum. As far as possible, its voters are the nodes that have missed
// the last write of the earlier quorum, and they reach only the node. crash is a fault that keeps the node down until
// then, or the zero fault.
func elect(sc *scene, node, leader string, quorum []string, crash *moves.Fault) []string {
	for range electionTries {
		quorum = sc.quorumOf(node, append(sc.voters(quorum...), sc.voters(leader)...))
		links := lists.Map(quorum[1:], func(voter string) []string { return []string{node, voter} })
		sc.Links.Split(links...)
		sc.Faults.End(crash)
		sc.Clients.Ask(node)
		leader = sc.Leaders.TryServe(2*serveLimit, quorum...)
		if leader == "" {
			// Only a quorum whose nodes all reach each other must serve.
			sc.Links.Connect(quorum...)
			leader = sc.Leaders.Need(node, quorum...)
		}
		if leader == node {
			break
		}
	}
	sc.Expect(leader == node, "%s became the leader instead of %s", leader, node)
	return quorum
}

// inspect reads the keys and the members at the leader of a quorum.
func inspect(sc *scene, leader string, quorum []string) {
	sc.Clients.ReadThoroughly(leader)
	compareMembers(sc, leader, quorum[1:]...)
}

// compareMembers compares the members that the nodes list, if the script has changed them.
func compareMembers(sc *scene, leader string, followers ...string) {
	if sc.change != nil || len(sc.nonvoters) > 0 || sc.hasNewVoter {
		sc.Members.CompareMembers(leader, followers...)
	}
}
