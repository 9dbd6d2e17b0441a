package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// exposeInvolved ends a script by exposing the nodes that took part in the procedure. To expose a node means to let the
// clients see its state, as [expose] describes.
func (sc *scene) exposeInvolved() {
	// slowCatchUpPause lets a node catch up while its disk is still slow, in elections. The value comes from experience.
	// If it is too short, the disk is fast again before a snapshot of the leader meets the node.
	const slowCatchUpPause = 0.5

	if sc.slowDisk != nil {
		sc.Wait(slowCatchUpPause)
	}
	sc.releaseAll()
	sc.completeProposal()
	if sc.change == nil {
		expose(sc, sc.exposed)
		return
	}

	// Expose a voter while the change of the members is in effect.
	sc.settle()
	sc.awaitChangedMember()
	voter := sc.involvedVoter()
	expose(sc, voter)

	// Expose the changed member too. It can lead only after all nodes have their votes again.
	if member := sc.change.member; member != voter {
		sc.Links.Connect(sc.nodes...)
		sc.restoreMembers()
		expose(sc, member)
	}
}

// awaitChangedMember waits until the member of a settled change is ready for the role that it now has.
func (sc *scene) awaitChangedMember() {
	// firstCommitLimit bounds the wait for a new voter to report a commit, in elections. It is low, because a system that
	// reports no commit index always waits this long.
	const firstCommitLimit = 0.5

	member := sc.change.member
	votes := !slices.Contains(sc.nonvoters, member)
	wasAdded := sc.change.priorRemoval != nil
	if wasAdded && votes {
		// A new voter may need a cluster that serves in order to join.
		sc.restoreMembers()
		// NATS does not count the vote of a member that has no entry yet, because it may have lost its log.
		sc.Watch(firstCommitLimit, func() bool { return sc.Nodes.Status(member).Commit > 0 })
	}
	if sc.change.isRemoval() && votes {
		// The nemesis may have undone the removal while the member was down.
		sc.Members.AwaitJoining(member)
	}

	// No quorum needs a learner, so nothing else would notice one that is stuck before its promotion repairs it. It can
	// be expected to catch up only if the voters serve.
	isLearner := sc.change.endsAsLearner() && sc.Faults.TookEffect(sc.change.request).IsSeen()
	if isLearner && sc.Leaders.TryServe(serveLimit, sc.voters()...) != "" {
		sc.Members.NeedCatchUp(member)
	}
}

// involvedVoter returns the side of the procedure that the interruption has struck. If that node has lost its vote, it
// cannot be elected, so the other side is returned instead.
func (sc *scene) involvedVoter() string {
	struck := sc.struck()
	if !slices.Contains(sc.nonvoters, struck) {
		return struck
	}
	if struck == sc.leader {
		return sc.node
	}
	return sc.leader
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
		sc.Wait(deliveryPause) // Wait for the node to complete its snapshot.
		sc.restart(sc.Faults.Inject(moves.Kill, node), node)
		leader = sc.currentLeader(sc.voters()...)
	}
	sc.Clients.Ask(node)

	// Make the present leader depend on the node first, because a new leader would repair a neglected follower.
	quorum := sc.quorumOf(node, append(only(leader), sc.voters()...))
	sc.Links.ConnectAndReset(quorum...)
	// Need returns its first node if nothing reveals the leader. The node goes last, so that it is then elected below.
	nodeLast := append(slices.Clone(quorum[1:]), node)
	leader = sc.Leaders.Need(node, nodeLast...)

	// Make the node the leader, and read its state.
	if leader != node {
		// Compare the members first, because the node may be unable to win if its own list is wrong.
		compareMembers(sc, leader, node)
		noCrash := new(moves.Fault)
		quorum = elect(sc, node, leader, quorum, noCrash)
	}
	inspect(sc, node, quorum)
	readAtChangedMember(sc, node, quorum)

	// Restart the node and read again, which shows what it has stored.
	if sc.May(moves.Kill) && !sc.restartsFirst {
		sc.Links.IsolateAllAndReset()
		down := sc.Faults.Inject(moves.Kill, node)
		quorum = elect(sc, node, node, quorum, down)
		inspect(sc, node, quorum)
	}
}

// readAtChangedMember reads at the member that the script has changed, if that is a voter other than the leader. A
// leader with a wrong list of members may send nothing to it. Afterwards only the quorum is connected again.
func readAtChangedMember(sc *scene, leader string, quorum []string) {
	if sc.change == nil {
		return
	}
	member := sc.change.member
	if member == leader || !slices.Contains(sc.voters(), member) {
		return
	}
	sc.Links.Connect(lists.Union(slices.Clone(quorum), only(member))...)
	sc.Clients.AskFollower(member)
	sc.Links.ConnectAndReset(quorum...)
	sc.Leaders.Need(leader, quorum...)
}

// quorumOf returns a smallest majority of the voters. It begins with node, and takes the rest from others in their
// order. It skips nodes without a vote, such as a former leader that was removed.
func (sc *scene) quorumOf(node string, others []string) []string {
	quorum := only(node)
	for _, other := range schedule.Without(others, sc.nonvoters) {
		isMajority := 2*len(quorum) > len(sc.voters())
		if !isMajority && !slices.Contains(quorum, other) {
			quorum = append(quorum, other)
		}
	}
	return quorum
}

// electionTries is how often a script tries to elect a node. A late message can give its voter an equal log.
const electionTries = 3

// exposingElectionLimit bounds each try of [elect], in elections. It is twice the usual limit, because the node may
// first have to restart, or to outlast campaigns of voters that cannot win.
const exposingElectionLimit = 2 * serveLimit

// elect makes node the leader, and returns the quorum that has elected it, with node first. The attempt ends if another
// node wins each time. formerLeader and formerQuorum have committed the last write. crash is a fault that keeps node
// down, which elect ends as soon as the links are in place. It is the zero fault if node is running.
func elect(sc *scene, node, formerLeader string, formerQuorum []string, crash *moves.Fault) []string {
	leader, quorum := formerLeader, formerQuorum
	for range electionTries {
		// Prefer voters outside the last quorum. They lack its last write, so they cannot win against the node.
		preferred := append(sc.votersExcept(quorum...), sc.votersExcept(leader)...)
		quorum = sc.quorumOf(node, preferred)

		// Connect each voter only to the node, so that no other one can collect a majority.
		links := lists.Map(quorum[1:], func(voter string) []string { return []string{node, voter} })
		sc.Links.Split(links...)
		sc.Faults.End(crash)
		sc.Clients.Ask(node)
		leader = sc.Leaders.TryServe(exposingElectionLimit, quorum...)
		if leader == "" {
			// That is no violation yet, because a quorum has to serve only if all of its nodes reach each other.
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

// inspect reads the keys at the leader, and compares its members with those of the rest of the quorum. The leader must
// be the first node of the quorum, as it is in the result of [elect].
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
