package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// addMember is the procedure that adds a node. Like every change of the members it needs four nodes, so that three
// voters can lose their leader while the fourth node has no vote.
var addMember = procedure{
	name:     "add-member",
	minNodes: 4,
	faults:   []moves.Kind{moves.Remove, moves.AddVoter},
	options:  []Option{learners},
	overlaps: overlapsOfChange,
	stages: []stage{
		{
			name:     "appended",
			when:     "while only the leader has a new member",
			reach:    appended(toAdd, mostlyByAppend),
			likely:   []string{newLeaders},
			keepsLog: true,
		},
		{name: "replicated", when: "before a new member is committed", reach: replicated(toAdd)},
		{
			name:   "catching-up",
			when:   "while a new member catches up",
			reach:  newMemberCatchingUp,
			faults: []moves.Kind{moves.Delay},
			likely: []string{nodeRestart},
		},
		{
			name:   "committed",
			when:   "before a voter learns of a new member",
			reach:  newMemberUnknown,
			likely: []string{newLeader},
		},
	},
}

// promoteMember is the procedure that makes a learner a voter.
var promoteMember = procedure{
	name:     "promote-member",
	minNodes: 4,
	faults:   []moves.Kind{moves.Learners},
	overlaps: overlapsOfChange,
	stages: []stage{
		{
			name:     "appended",
			when:     "while only the leader has a promotion",
			reach:    appended(toPromote, mostlyBySnapshot),
			likely:   []string{newLeader},
			keepsLog: true,
		},
		{name: "replicated", when: "before a promotion is committed", reach: replicated(toPromote)},
		{
			name:   "committed",
			when:   "before the node learns of its promotion",
			reach:  committed(toPromote),
			likely: []string{newLeader},
		},
	},
}

// removeMember is the procedure that removes the node or the leader.
var removeMember = procedure{
	name:     "remove-member",
	minNodes: 4,
	faults:   []moves.Kind{moves.Remove, moves.AddVoter},
	options:  []Option{learners, lingers},
	overlaps: overlapsOfChange,
	stages: []stage{
		{
			name:     "appended",
			when:     "while only the leader has a removal",
			reach:    appended(toRemove, mostlyByAppend),
			likely:   []string{newLeader, reelection},
			keepsLog: true,
		},
		{
			name:   "replicated",
			when:   "before a removal is committed",
			reach:  replicated(toRemove),
			likely: []string{lateToLeader},
		},
		{
			name:   "acknowledged",
			when:   "while only the leader knows that a removal is committed",
			reach:  removalAcknowledged,
			likely: []string{newLeader},
		},
		{
			name:   "committed",
			when:   "before the node learns of a removal",
			reach:  committed(toRemove),
			likely: []string{nodeRestart},
		},
		{
			name:     "unsent",
			when:     "while a removal is the only entry that the leader has not sent",
			reach:    func(sc *scene) { holdRemoval(sc, false) },
			likely:   []string{newLeader},
			keepsLog: true,
		},
		{
			name:     "behind-tail",
			when:     "while only the leader has some writes and a later removal",
			reach:    func(sc *scene) { holdRemoval(sc, true) },
			likely:   []string{newLeader},
			keepsLog: true,
		},
	},
}

// lastingJoint keeps a joint configuration open for longer than a script needs to interrupt it.
const lastingJoint = "joint=lasting"

// demoteMember is the procedure that makes a voter a learner.
var demoteMember = procedure{
	name:      "demote-member",
	minNodes:  4,
	faults:    []moves.Kind{moves.Demote},
	snapshots: true,
	catchesUp: true,
	stages: []stage{
		{
			name:   "committed",
			when:   "before the node learns of its demotion",
			reach:  demotionUnknown,
			habit:  lastingJoint,
			likely: []string{newLeader, leaderRestart},
		},
		{
			name:   "in-snapshot",
			when:   "after a snapshot has told the node of its demotion",
			reach:  demotionInSnapshot,
			habit:  lastingJoint,
			likely: []string{newLeader, nodeRestart},
		},
	},
}

// memberChange is the change of one member.
type memberChange struct {
	member  string
	kind    moves.Kind
	request *moves.Fault
	// changed reports whether a bystander lists other members than before.
	changed func() follow.Answer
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

// leavesVoter reports whether the member votes after the change has taken effect, or was given up.
func (c *memberChange) leavesVoter(tookEffect bool) bool {
	if c.isRemoval() || c.kind.Is(moves.Demote) {
		return !tookEffect
	}
	return tookEffect && !c.kind.Is(moves.AddLearner)
}

// leavesLearner reports whether the member is a learner after the change has taken effect.
func (c *memberChange) leavesLearner() bool {
	return c.kind.Is(moves.Demote) || c.kind.Is(moves.AddLearner)
}

// These say for how long a change is requested, in elections. A request that is given up leaves an entry that a new
// leader may overwrite. A repeated request would hide a mistake in that, but reveals a leader that acknowledges it
// wrongly.
const (
	briefRequest   = 0.75
	lastingRequest = 20
)

// toAdd prepares the addition of the node, by removing it and letting it miss some writes.
func toAdd(sc *scene) *memberChange {
	c := &memberChange{member: sc.node, kind: wayToJoin(sc), priorRemoval: sc.Faults.Inject(moves.Remove, sc.node)}
	c.missed = sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges))
	return c
}

// wayToJoin chooses whether a node joins as a learner or as a voter.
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
	sc.Logs.Has(sc.node, sc.Registers.Change(sc.leader, fewChanges), 1)
	return &memberChange{member: sc.node, kind: moves.Learners}
}

// toDemote returns the demotion of the node, which needs no preparation.
func toDemote(sc *scene) *memberChange { return &memberChange{member: sc.node, kind: moves.Demote} }

// toRemove removes the node, or a leader that the interruption strikes.
func toRemove(sc *scene) *memberChange {
	c := &memberChange{member: sc.node, kind: moves.Remove}
	if sc.by.strikesLeader && sc.oneIn(2) {
		c.member = sc.leader
	}
	if sc.May(moves.RemoveRunning) && !sc.oneIn(3) {
		c.kind = moves.RemoveRunning
	}
	sc.Registers.Change(sc.leader, fewChanges)
	return c
}

// prepareChange brings the cluster to the point at which a change can be requested, with equal logs on all members.
func prepareChange(sc *scene, prepare func(*scene) *memberChange) {
	sc.change = prepare(sc)
	sc.mustServe = false
	sc.Wait(0.15)
}

// requestChange requests the change of the scene, and repeats the request for the given number of elections.
func (sc *scene) requestChange(elections float64) {
	sc.change.changed = sc.Members.MembersChange(sc.bystander())
	sc.change.request = sc.Members.Request(sc.change.kind, sc.change.member, elections)
}

// requestChangeAfter is like [scene.requestChange], but calls a function just before the leader gets the request.
func (sc *scene) requestChangeAfter(elections float64, before func()) {
	sc.Members.Intercept(sc.leader, func() { sc.requestChange(elections) }, before)
}

// bystander returns a node that is neither side of the procedure.
func (sc *scene) bystander() string { return sc.Nodes.Others(sc.leader, sc.node)[0] }

// These say how long a script waits while it holds the links of a leader, in elections.
const (
	// appendLimit is the longest wait until a change is observed.
	appendLimit = 0.3
	// releaseLimit is the longest wait for the messages of another link, which TCP may have to resend.
	releaseLimit = 0.75
)

// lossOfChange is what becomes of a change that only the leader has, if it is not requested again.
type lossOfChange int

const (
	notLost lossOfChange = iota
	replacedByAppend
	replacedBySnapshot
)

// A stage draws the loss of its change from one of these lists. Stages use different lists, so that a short search is
// likely to have both losses.
var (
	mostlyByAppend   = []lossOfChange{replacedBySnapshot, replacedByAppend, replacedByAppend, replacedByAppend}
	mostlyBySnapshot = []lossOfChange{replacedByAppend, replacedBySnapshot, replacedBySnapshot, replacedBySnapshot}
)

// appended returns the way to the stage at which only the leader has a change. The leader commits earlier writes
// meanwhile, so that it may take a snapshot while it has the change.
func appended(prepare func(*scene) *memberChange, losses []lossOfChange) func(*scene) {
	return func(sc *scene) {
		prepareChange(sc, prepare)
		patience := float64(lastingRequest)
		loss := pick(sc, losses...)
		if sc.by.forgetsRequests() {
			sc.loss = loss
			patience = briefRequest
		}
		followers := sc.Nodes.Others(sc.leader)
		var unacknowledged *moves.Fault
		var earlier moves.Writes
		var appends func() moves.Observation
		sc.requestChangeAfter(patience, func() {
			unacknowledged = sc.Links.Block(moves.Partition, followers, only(sc.leader))
			earlier = sc.Clients.Offer(slices.Repeat(only(sc.leader), fewChanges/2)...)
			sc.Logs.Has(sc.bystander(), earlier, 1)
			sc.hold(only(sc.leader), followers)
			appends = sc.Members.Appends(sc.leader)
		})
		hasAppended := sc.AwaitSeen(appendLimit, appends)
		sc.finish(unacknowledged)
		sc.Watch(releaseLimit, func() bool { return sc.Clients.Open(earlier).Count() == 0 })
		sc.interrupt(hasAppended)
	}
}

// holdRemoval lets the conflict with the next leader's log begin at the entry of a removal, or at a tail before it.
// Unlike [appended] it waits for no follower, so even a leader with a short lease still accepts the change.
func holdRemoval(sc *scene, hasTail bool) {
	prepareChange(sc, toRemove)
	patience := float64(lastingRequest)
	if sc.by.forgetsRequests() {
		sc.loss = replacedByAppend
		patience = briefRequest
	} else {
		// The leader may have to win again.
		sc.change.member = sc.node
	}
	var appends func() moves.Observation
	sc.requestChangeAfter(patience, func() {
		sc.hold(only(sc.leader), sc.Nodes.Others(sc.leader))
		if hasTail {
			sc.Clients.Offer(sc.leader)
			sc.Wait(0.03) // Wait for the leader to append them.
		}
		appends = sc.Members.Appends(sc.leader)
	})
	sc.interrupt(sc.AwaitSeen(appendLimit, appends))
}

// commitDemotion isolates the node, and lets the others commit its demotion and some changes. It does not wait for the
// lists of members, which show a joint change only when that has ended.
func commitDemotion(sc *scene, isolate func(), changes int) (missed moves.Writes, isCommitted moves.Observation) {
	prepareChange(sc, toDemote)
	appends := sc.Members.Appends(sc.bystander())
	sc.requestChangeAfter(lastingRequest, isolate)
	isReplicated := sc.AwaitSeen(appendLimit, appends)
	missed = sc.Registers.Change(sc.leader, changes)
	return missed, moves.All(isReplicated, sc.Logs.Lacks(missed, sc.node))
}

// demotionUnknown interrupts when all nodes but the demoted one have committed the demotion.
func demotionUnknown(sc *scene) {
	_, isCommitted := commitDemotion(sc, func() { sc.holdLinks(sc.node) }, fewChanges)
	sc.interrupt(isCommitted)
}

// demotionInSnapshot lets the node miss its demotion and a backlog. If the change is a joint one and has not ended, the
// snapshot has both configurations.
func demotionInSnapshot(sc *scene) {
	isolate := func() { sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...) }
	missed, isCommitted := commitDemotion(sc, isolate, backlog)
	catchUp := sc.beginCatchUp(missed)
	gotSnapshot := func() moves.Observation { return sc.Snapshots.GotSnapshot(catchUp) }
	sc.interrupt(isCommitted, sc.AwaitSeen(catchUpLimit, gotSnapshot))
}

// replicate lets the followers append a change, and holds back their acknowledgements. It adds no other hold.
func replicate(sc *scene, prepare func(*scene) *memberChange) moves.Observation {
	prepareChange(sc, prepare)
	sc.leaderMayHaveLeft = sc.change.member == sc.leader
	appends := sc.Members.Appends(sc.bystander())
	sc.requestChangeAfter(lastingRequest, func() { sc.hold(sc.Nodes.Others(sc.leader), only(sc.leader)) })
	return sc.AwaitSeen(appendLimit, appends)
}

// replicated returns the way to the stage at which the followers have a change that is not committed.
func replicated(prepare func(*scene) *memberChange) func(*scene) {
	return func(sc *scene) { sc.interrupt(replicate(sc, prepare)) }
}

// removalAcknowledged lets the leader commit a removal while it has later writes that reach nobody.
func removalAcknowledged(sc *scene) {
	isReplicated := replicate(sc, toRemove)
	sc.Wait(0.05) // Wait for the other followers.
	commits := sc.Logs.CommitsChange(sc.leader)
	unheard := sc.Links.Block(moves.Partition, only(sc.leader), sc.Nodes.Others(sc.leader))
	sc.Clients.Offer(sc.leader)
	sc.Wait(0.05) // Wait for the leader to append them.
	sc.release()
	sc.addHold(unheard)
	sc.interrupt(isReplicated, sc.AwaitSeen(releaseLimit, commits))
}

// committed lets all others commit a change, and a write after it. They know the new members then, so after a
// promotion they need the vote of a node that takes itself for a learner.
func committed(prepare func(*scene) *memberChange) func(*scene) {
	return func(sc *scene) {
		prepareChange(sc, prepare)
		sc.leaderMayHaveLeft = sc.change.member == sc.leader
		listed := sc.Members.ListsOthers(sc.Nodes.Others(sc.node, sc.change.member)...)
		sc.requestChangeAfter(lastingRequest, func() { sc.holdLinks(sc.node) })
		known := sc.AwaitSeen(2, listed)
		if sc.change.member != sc.leader {
			hasWritten := sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges)).Count() > 0
			isDeposedInPromotion := sc.change.kind.Is(moves.Learners) && sc.by.kind == deposes
			sc.mustServe = known.IsSeen() && hasWritten && isDeposedInPromotion
		}
		sc.interrupt(known)
	}
}

// newMemberCatchingUp holds the messages to a node that runs before it is added, because it would otherwise have caught
// up before the others list it. One that is started afterwards may need those messages in order to start.
func newMemberCatchingUp(sc *scene) {
	prepareChange(sc, toAdd)
	delay := sc.Links.DelayLinks(sc.node, 1)
	catchUp := sc.Snapshots.BeginCatchUp(sc.node, sc.leader, sc.change.missed)
	sc.requestChangeAfter(lastingRequest, func() {
		if sc.Nodes.Status(sc.node).Up {
			sc.hold(only(sc.leader), only(sc.node))
		}
	})
	sc.AwaitSeen(serveLimit, func() moves.Observation { return sc.Faults.TookEffect(sc.change.request) })
	sc.release()
	sc.Expect(sc.Members.Settle(sc.change.request), "%s could not be added", sc.node)
	runs := func(moves.CatchUp) moves.Observation {
		return sc.Nodes.SawUp(sc.node, follow.Yes, "the new member %s runs")
	}
	beginning := sc.awaitBeginning(catchUp, catchUpLimit, runs)
	if sc.by.movesLeader() {
		sc.awaitCatchUp(catchUp, sc.someParts())
		sc.interrupt(beginning, sc.Snapshots.Lags(catchUp))
	} else {
		sc.interruptRepeatedly(catchUp, runs)
	}
	sc.finish(delay)
}

// newMemberUnknown adds the node while a voter is cut off, and gives it the longest log. Without the leader it then
// needs the vote of that voter, which must answer a candidate that it does not know (dissertation 4.1).
func newMemberUnknown(sc *scene) {
	sc.Faults.Inject(moves.Remove, sc.node)
	missed := sc.Registers.Change(sc.leader, fewChanges)
	sc.exposed = sc.bystander()
	sc.Logs.Has(sc.exposed, missed, 1)
	sc.holdLinks(sc.exposed)
	sc.Members.MakeVoters(sc.node)
	sc.hasNewVoter = true
	missed = sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges))
	sc.Wait(0.15) // Wait for the others to learn of the commit.
	sc.hold(only(sc.leader), sc.Nodes.Others(sc.leader, sc.node, sc.exposed))
	sc.Logs.Has(sc.node, sc.Clients.Offer(sc.leader), 1)
	sc.mustServe = sc.by.kind == deposes
	sc.interrupt(moves.Seen("%s has joined as a voter", sc.node), sc.Logs.Lacks(missed, sc.exposed))
}

// rejoin may add the node again without its data, if it was just removed, so that late messages meet a new member of
// the same name.
func (sc *scene) rejoin() {
	c := sc.change
	hasTakenEffect := func() bool { return sc.Faults.TookEffect(sc.change.request).IsSeen() }
	removesNode := c != nil && c.isRemoval() && c.member == sc.node
	if !removesNode || sc.isQuorumUnknown || sc.oneIn(3) || !sc.Watch(1, hasTakenEffect) {
		return
	}
	sc.change = &memberChange{member: c.member, kind: wayToJoin(sc), priorRemoval: c.request}
	sc.requestChange(lastingRequest)
	sc.Watch(2, hasTakenEffect)
}

// settle waits until the members are known again.
func (sc *scene) settle() {
	c := sc.change
	tookEffect := sc.Members.Settle(c.request)
	if !tookEffect && mayHaveChanged(sc) {
		sc.requestChange(lastingRequest)
		tookEffect = sc.Members.Settle(c.request)
		sc.Expect(tookEffect, "the members may have changed after the change of %s was given up", c.member)
	}
	if !c.leavesVoter(tookEffect) {
		sc.nonvoters = append(sc.nonvoters, c.member)
	}
}

// mayHaveChanged reports whether a change that was given up may be in effect when all nodes are connected again. A
// former leader may forward the request then, and the nemesis does not undo a promotion. No quorum would be as the
// script expects it, so only a list with the earlier members rules that out.
func mayHaveChanged(sc *scene) bool {
	sc.Leaders.TryServe(serveLimit, sc.Nodes.Others(sc.change.member)...)
	latest := follow.Unknown
	sc.Watch(1, func() bool {
		if answer := sc.change.changed(); answer != follow.Unknown {
			latest = answer
		}
		return latest == follow.Yes
	})
	return latest != follow.No
}

// restoreMembers makes voters of all nodes again. The removal of the member ends first, or the end of its addition
// would repeat it.
func (sc *scene) restoreMembers() {
	if removal := sc.change.priorRemoval; removal != nil {
		sc.finish(removal)
	}
	if sc.change.kind.Is(moves.Learners) {
		sc.Members.MakeVoters(sc.change.member)
	}
	sc.Heal()
	sc.nonvoters = nil
}
