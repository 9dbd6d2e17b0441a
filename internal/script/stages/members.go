package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/record/follow"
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
			likely:   []string{severalElections},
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
	faults:   []moves.Kind{moves.Promote},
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
	options:  []Option{learners, runningRemoved},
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
			reach:    func(sc *scene) { holdRemoval(sc, false /* hasTail */) },
			likely:   []string{newLeader},
			keepsLog: true,
		},
		{
			name:     "behind-tail",
			when:     "while only the leader has some writes and a later removal",
			reach:    func(sc *scene) { holdRemoval(sc, true /* hasTail */) },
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
	// notLost means that there is no such change, or that it is requested again.
	notLost lossOfChange = iota
	// replacedByAppend means that entries of the next leader overwrite the change.
	replacedByAppend
	// replacedBySnapshot means that the next leader commits a backlog, so that its snapshot overwrites the change.
	replacedBySnapshot
)

// A stage draws the loss of its change from one of these lists. Stages use different lists, so that a short search is
// likely to have both losses.
var (
	mostlyByAppend   = []lossOfChange{replacedBySnapshot, replacedByAppend, replacedByAppend, replacedByAppend}
	mostlyBySnapshot = []lossOfChange{replacedByAppend, replacedBySnapshot, replacedBySnapshot, replacedBySnapshot}
)

// appended returns a [stage].reach function for the stage at which only the leader has a change. prepare returns the
// change, and its loss is drawn from losses. The leader commits earlier writes meanwhile, so that it may take a
// snapshot while it has the change.
func appended(prepare func(*scene) *memberChange, losses []lossOfChange) func(*scene) {
	return func(sc *scene) {
		prepareChange(sc, prepare)
		requestTime := float64(lastingRequest)
		// The loss is drawn even if it is not used. Saved tests depend on the order of the random draws.
		loss := sc.pick(losses...)
		if sc.interruption.forgetsRequests() {
			sc.loss = loss
			requestTime = briefRequest
		}

		// Just before the request, let the followers store some writes whose acknowledgements are held back. Then hold
		// the leader's messages, so that the change reaches nobody.
		followers := sc.Nodes.Others(sc.leader)
		var heldAnswers *moves.Fault
		var earlier moves.Writes
		var appends func() moves.Observation
		sc.requestChangeAfter(requestTime, func() {
			heldAnswers = sc.Links.Block(moves.Partition, followers, only(sc.leader))
			earlier = sc.Clients.Offer(slices.Repeat(only(sc.leader), fewChanges/2)...)
			sc.Logs.Has(sc.bystander(), earlier, anyOfTheWrites)
			sc.holdMessages(only(sc.leader), followers)
			appends = sc.Members.Appends(sc.leader)
		})
		hasAppended := sc.AwaitSeen(appendLimit, appends)

		// Deliver the acknowledgements, so that the leader commits the earlier writes while it has the change.
		sc.endAndAwait(heldAnswers)
		sc.Watch(releaseLimit, func() bool { return sc.Clients.Unanswered(earlier).Count() == 0 })
		sc.interrupt(hasAppended)
	}
}

// holdRemoval interrupts while only the leader has a removal. The conflict with the next leader's log begins at the
// entry of the removal or, with hasTail, at some writes before it. Unlike [appended] it waits for no follower, so even
// a leader with a short lease still accepts the change.
func holdRemoval(sc *scene, hasTail bool) {
	prepareChange(sc, toRemove)
	requestTime := float64(lastingRequest)
	if sc.interruption.forgetsRequests() {
		sc.loss = replacedByAppend
		requestTime = briefRequest
	} else {
		// The leader may have to win again, so it must not be the member that is removed.
		sc.change.member = sc.node
	}
	var appends func() moves.Observation
	sc.requestChangeAfter(requestTime, func() {
		sc.holdMessages(only(sc.leader), sc.Nodes.Others(sc.leader))
		if hasTail {
			sc.Clients.Offer(sc.leader)
			// The leader needs a moment to append the writes, but its lease may expire if the wait is longer.
			const appendTime = 0.03
			sc.Wait(appendTime)
		}
		appends = sc.Members.Appends(sc.leader)
	})
	sc.interrupt(sc.AwaitSeen(appendLimit, appends))
}

// commitDemotion calls isolate just before the demotion of the node is requested, and lets the others commit that and
// the given number of changes. It returns the writes that the node has missed, and the observation of that state. It
// does not wait for the lists of members, which show a joint change only when that has ended.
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

// holdUncommitted lets the followers append a change, and holds back their acknowledgements. It returns the
// observation that a bystander has appended the change.
func holdUncommitted(sc *scene, prepare func(*scene) *memberChange) moves.Observation {
	prepareChange(sc, prepare)
	sc.leaderMayHaveLeft = sc.change.member == sc.leader
	appends := sc.Members.Appends(sc.bystander())
	sc.requestChangeAfter(lastingRequest, func() { sc.holdMessages(sc.Nodes.Others(sc.leader), only(sc.leader)) })
	return sc.AwaitSeen(appendLimit, appends)
}

// replicated returns a [stage].reach function for the stage at which the followers have an uncommitted change.
func replicated(prepare func(*scene) *memberChange) func(*scene) {
	return func(sc *scene) { sc.interrupt(holdUncommitted(sc, prepare)) }
}

// removalAcknowledged lets the leader commit a removal while it has later writes that reach nobody.
func removalAcknowledged(sc *scene) {
	isReplicated := holdUncommitted(sc, toRemove)
	sc.Wait(oneStepPause) // Wait for the other followers.
	commits := sc.Logs.CommitsChange(sc.leader)
	heldAppends := sc.Links.Block(moves.Partition, only(sc.leader), sc.Nodes.Others(sc.leader))
	sc.Clients.Offer(sc.leader)
	sc.Wait(oneStepPause) // Wait for the leader to append them.
	sc.release()
	sc.addHold(heldAppends)
	sc.interrupt(isReplicated, sc.AwaitSeen(releaseLimit, commits))
}

// committed returns a [stage].reach function for the stage at which all but the node have committed a change, and some
// writes after it. The others know the new members then, so after a promotion they need the vote of a node that still
// takes itself for a learner.
func committed(prepare func(*scene) *memberChange) func(*scene) {
	return func(sc *scene) {
		prepareChange(sc, prepare)
		sc.leaderMayHaveLeft = sc.change.member == sc.leader
		listed := sc.Members.ListsNewMembers(sc.Nodes.Others(sc.node, sc.change.member)...)
		sc.requestChangeAfter(lastingRequest, func() { sc.holdLinks(sc.node) })
		// listLimit bounds the wait for the others to list the new members. With less, slow systems miss the stage.
		const listLimit = 2
		known := sc.AwaitSeen(listLimit, listed)
		if sc.change.member != sc.leader {
			hasWritten := sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges)).Count() > 0
			isDeposedInPromotion := sc.change.kind.Is(moves.Promote) && sc.interruption.kind == deposes
			sc.mustServe = known.IsSeen() && hasWritten && isDeposedInPromotion
		}
		sc.interrupt(known)
	}
}

// newMemberCatchingUp interrupts while a new member catches up over slow links. If the node already runs before it is
// added, the leader's messages to it are held, because it would otherwise have caught up before the others list it.
// They are not held for a node that is started afterwards, which may need them in order to start.
func newMemberCatchingUp(sc *scene) {
	prepareChange(sc, toAdd)
	delay := sc.Links.DelayLinks(sc.node, fullLinkDelay)
	catchUp := sc.Snapshots.BeginCatchUp(sc.node, sc.leader, sc.change.missed)
	sc.requestChangeAfter(lastingRequest, func() {
		if sc.Nodes.Status(sc.node).Up {
			sc.holdMessages(only(sc.leader), only(sc.node))
		}
	})
	sc.AwaitSeen(serveLimit, func() moves.Observation { return sc.Faults.TookEffect(sc.change.request) })
	sc.release()
	sc.Expect(sc.Members.Settle(sc.change.request), "%s could not be added", sc.node)

	// Interrupt once if that may replace the leader, and otherwise again and again until the node has caught up.
	runs := func(moves.CatchUp) moves.Observation {
		return sc.Nodes.SawUp(sc.node, follow.Yes, "the new member %s runs")
	}
	beginning := sc.awaitBeginning(catchUp, catchUpLimit, runs)
	if sc.interruption.movesLeader() {
		sc.awaitCatchUp(catchUp, sc.someParts())
		sc.interrupt(beginning, sc.Snapshots.Lags(catchUp))
	} else {
		sc.interruptRepeatedly(catchUp, runs)
	}
	sc.endAndAwait(delay)
}

// newMemberUnknown adds the node while a voter is cut off, and gives it the longest log. Without the leader it then
// needs the vote of that voter, which must answer a candidate that it does not know (dissertation 4.1).
func newMemberUnknown(sc *scene) {
	sc.Faults.Inject(moves.Remove, sc.node)
	missed := sc.Registers.Change(sc.leader, fewChanges)
	sc.exposed = sc.bystander()
	sc.Logs.Has(sc.exposed, missed, anyOfTheWrites)

	// Add the node while the exposed voter hears nothing.
	sc.holdLinks(sc.exposed)
	sc.Members.MakeVoters(sc.node)
	sc.hasNewVoter = true
	missed = sc.Registers.Change(sc.leader, sc.missedChanges(fewChanges, someChanges))
	sc.Wait(spreadPause) // Wait for the others to learn of the commit.

	// Send the last writes only to the new member, so that no other follower can win.
	sc.holdMessages(only(sc.leader), sc.Nodes.Others(sc.leader, sc.node, sc.exposed))
	sc.Logs.Has(sc.node, sc.Clients.Offer(sc.leader), anyOfTheWrites)
	sc.mustServe = sc.interruption.kind == deposes
	sc.interrupt(moves.Seen("%s has joined as a voter", sc.node), sc.Logs.Lacks(missed, sc.exposed))
}
