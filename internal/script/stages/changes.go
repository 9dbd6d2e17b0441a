package stages

import (
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// memberChange is the addition, removal, promotion or demotion of one member. The field request is nil until
// [scene.requestChange] has been called.
type memberChange struct {
	member  string
	kind    moves.Kind
	request *moves.Fault
	// listsNewMembers reports whether a bystander lists other members than before.
	listsNewMembers func() follow.Answer
	// priorRemoval is the fault that has taken the member out, so that this change can add it. It is nil unless the
	// change is an addition.
	priorRemoval *moves.Fault
	// missed has the writes that were made while the member was out.
	missed moves.Writes
}

// isRemoval reports whether the change itself removes the member.
func (c *memberChange) isRemoval() bool {
	return c.kind.Is(moves.Remove) || c.kind.Is(moves.RemoveRunning)
}

// endsAsVoter reports whether the member votes after the change has taken effect, or was given up.
func (c *memberChange) endsAsVoter(tookEffect bool) bool {
	if c.isRemoval() || c.kind.Is(moves.Demote) {
		return !tookEffect
	}
	return tookEffect && !c.kind.Is(moves.AddLearner)
}

// endsAsLearner reports whether the member is a learner after the change has taken effect.
func (c *memberChange) endsAsLearner() bool {
	return c.kind.Is(moves.Demote) || c.kind.Is(moves.AddLearner)
}

// These say for how long a change is requested again and again, in elections.
const (
	// briefRequest is given up before a new leader can get it. That leader may overwrite the entry of the change, and a
	// second request would hide a mistake in undoing it.
	briefRequest = 0.75
	// lastingRequest outlasts an interruption, and so reveals a leader that wrongly acknowledges the repeated request.
	lastingRequest = 20
)

// toAdd prepares the addition of the node, by removing it and letting it miss some writes.
func toAdd(sc *scene) *memberChange {
	c := &memberChange{member: sc.node, kind: wayToJoin(sc), priorRemoval: sc.Faults.Inject(moves.Remove, sc.node)}
	c.missed = sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges))
	return c
}

// wayToJoin chooses whether a node joins as a learner or as a voter. Where learners are possible, two thirds of the
// tests use one.
func wayToJoin(sc *scene) moves.Kind {
	if sc.May(moves.AddLearner) && !sc.oneIn(3) {
		return moves.AddLearner
	}
	return moves.AddVoter
}

// toPromote prepares the promotion of the node, by making it a learner.
func toPromote(sc *scene) *memberChange {
	sc.Members.MakeLearners(sc.node)
	// Some systems promote only a learner that has caught up.
	sc.Logs.Has(sc.node, sc.Registers.Change(sc.leader, fewChanges), anyOfTheWrites)
	return &memberChange{member: sc.node, kind: moves.Promote}
}

// toDemote returns the demotion of the node, which needs no preparation.
func toDemote(sc *scene) *memberChange { return &memberChange{member: sc.node, kind: moves.Demote} }

// toRemove prepares the removal of the node. If the interruption strikes the leader, half of the tests remove the
// leader instead. Where that is possible, two thirds of the tests leave the removed member running.
func toRemove(sc *scene) *memberChange {
	c := &memberChange{member: sc.node, kind: moves.Remove}
	if sc.interruption.strikesLeader && sc.oneIn(2) {
		c.member = sc.leader
	}
	if sc.May(moves.RemoveRunning) && !sc.oneIn(3) {
		c.kind = moves.RemoveRunning
	}
	sc.Registers.Change(sc.leader, fewChanges)
	return c
}

// prepareChange sets the change of the scene to the result of prepare, and gives the followers time to catch up.
// From then on no quorum has to serve, because the nodes may disagree about the members.
func prepareChange(sc *scene, prepare func(*scene) *memberChange) {
	sc.change = prepare(sc)
	sc.mustServe = false
	sc.Wait(spreadPause) // Wait for the followers to get the last writes.
}

// requestChange requests the change of the scene, and repeats the request for the given number of elections. It does
// not wait.
func (sc *scene) requestChange(elections float64) {
	sc.change.listsNewMembers = sc.Members.MembersChange(sc.bystander())
	sc.change.request = sc.Members.Request(sc.change.kind, sc.change.member, elections)
}

// requestChangeAfter is like [scene.requestChange], but the leader gets the request only after setUp has returned.
func (sc *scene) requestChangeAfter(elections float64, setUp func()) {
	sc.Members.Intercept(sc.leader, func() { sc.requestChange(elections) }, setUp)
}

// rejoin may add the node again without its data, if it was just removed, so that late messages meet a new member of
// the same name.
func (sc *scene) rejoin() {
	// These limits are in elections, and come from experience. With a lower removalLimit fewer tests add the node again,
	// and with a lower additionLimit more late messages arrive before it is a member.
	const removalLimit, additionLimit = 1, 2

	c := sc.change
	removesNode := c != nil && c.isRemoval() && c.member == sc.node
	if !removesNode || sc.isQuorumUnknown {
		return
	}
	// A third of the tests leave the node removed.
	if sc.oneIn(3) {
		return
	}
	// This reads sc.change at each call, so it applies first to the removal and then to the addition.
	hasTakenEffect := func() bool { return sc.Faults.TookEffect(sc.change.request).IsSeen() }
	if !sc.Watch(removalLimit, hasTakenEffect) {
		return
	}
	sc.change = &memberChange{member: c.member, kind: wayToJoin(sc), priorRemoval: c.request}
	sc.requestChange(lastingRequest)
	sc.Watch(additionLimit, hasTakenEffect)
}

// settle waits until the change has taken effect or was undone, and adds the member to the nonvoters if it has no vote
// then. If a change that was given up may be in effect after all, settle requests it again, so that the members are
// certain.
func (sc *scene) settle() {
	c := sc.change
	tookEffect := sc.Members.Settle(c.request)
	if !tookEffect && mayHaveChanged(sc) {
		sc.requestChange(lastingRequest) // This replaces c.request.
		tookEffect = sc.Members.Settle(c.request)
		sc.Expect(tookEffect, "the members may have changed after the change of %s was given up", c.member)
	}
	if !c.endsAsVoter(tookEffect) {
		sc.nonvoters = append(sc.nonvoters, c.member)
	}
}

// mayHaveChanged reports whether a change that was given up may be in effect now that all nodes are connected again. A
// former leader may forward the request late, and the nemesis does not undo a promotion. The script would then count on
// wrong quorums, so the result is false only if a node still lists the earlier members.
func mayHaveChanged(sc *scene) bool {
	// lateChangeLimit is how long the members are watched, in elections. If it is too low, a late change goes unnoticed.
	const lateChangeLimit = 1

	sc.Leaders.TryServe(serveLimit, sc.Nodes.Others(sc.change.member)...)
	latest := follow.Unknown
	sc.Watch(lateChangeLimit, func() bool {
		if answer := sc.change.listsNewMembers(); answer != follow.Unknown {
			latest = answer
		}
		return latest == follow.Yes
	})
	return latest != follow.No
}

// restoreMembers makes voters of all nodes again. It first ends the removal that preceded an addition, because ending
// the addition would otherwise remove the member again.
func (sc *scene) restoreMembers() {
	if removal := sc.change.priorRemoval; removal != nil {
		sc.endAndAwait(removal)
	}
	if sc.change.kind.Is(moves.Promote) {
		sc.Members.MakeVoters(sc.change.member)
	}
	sc.Heal()
	sc.nonvoters = nil
}
