package stages

import (
	"cmp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// These are the numbers of changes that scripts make.
const (
	fewChanges = 8
	// someChanges is enough for another snapshot with most settings.
	someChanges = 40
	// backlog is more than a system with a low snapshot threshold keeps.
	backlog = 160
)

// serveLimit is how long a script waits for nodes that may be unable to serve, in elections.
const serveLimit = 5

// These are the pauses, in elections, for steps that a script does not observe. Their values come from experience. If a
// pause is too short, the next move overtakes the step. If it is too long, a timeout may end the stage first.
const (
	// oneStepPause lets one message arrive, or lets a node store what it has just received.
	oneStepPause = 0.05
	// requestPause lets a node handle a request, and lets the resulting messages arrive.
	requestPause = 0.1
	// spreadPause lets the followers store recent entries, learn of their commit, and apply them.
	spreadPause = 0.15
	// deliveryPause lets a node receive and handle a whole series of messages, such as those that were held back.
	deliveryPause = 0.25
)

// fullLinkDelay is the share with which [moves.Links.DelayLinks] adds the whole usual delay.
const fullLinkDelay = 1

// anyOfTheWrites is the count with which [moves.Logs.Has] is content with one write. It still waits for all of them.
const anyOfTheWrites = 1

// A scene is the state of one attempt of a script.
type scene struct {
	*moves.Player
	// interruption is what disturbs the procedure.
	interruption interruption
	// when describes the [stage] that is interrupted.
	when string
	// overlap is the zero value if there is no second procedure.
	overlap overlap

	// nodes has all nodes of the attempt, beginning with its first leader.
	nodes []string
	// leader and node are the two sides of the procedure.
	leader, node string
	// exposed is the node whose state the end of the script inspects.
	exposed string
	// successor is the leader that has just repaired the log of the exposed node, or "". That node is exposed at once,
	// because a restart or further writes could repair its state too.
	successor string
	// nonvoters has the nodes that are known to be removed, or to be learners.
	nonvoters []string
	// hasNewVoter is true if a node has missed the addition of a voter.
	hasNewVoter bool

	// holds has the faults that keep the procedure at its stage until the interruption has begun.
	holds []*moves.Fault
	// slowDisk is a hold that only a crash or an election releases early, so that a snapshot of the leader can meet a
	// node which still stores an earlier one. It may be nil.
	slowDisk *moves.Fault
	// mustServe says that a connected majority must serve during the interruption. That is not so while links are slow,
	// or while nodes may disagree about the members.
	mustServe bool
	// change is the change of the members that is interrupted, or nil.
	change *memberChange
	// loss says what becomes of that change if only the leader has it.
	loss lossOfChange
	// proposals requests a second change.
	proposals *moves.Proposals
	// leavingPause pauses the node that the second change removes, until that change is complete.
	leavingPause *moves.Fault
	// isQuorumUnknown says that a second procedure may have changed who leads or votes.
	isQuorumUnknown bool
	// hasMetBareQuorum is true once [scene.reunite] has used the option bareQuorum.
	hasMetBareQuorum bool
	// leaderMayHaveLeft says that the leader may have committed its own removal. If the others apply a change only when
	// they learn of its commit, they then need the node for a quorum.
	leaderMayHaveLeft bool
	// restartsFirst says that the exposed node restarts before its next snapshot can replace a wrong one.
	restartsFirst bool
}

// newScene begins an attempt. The scene gets the first of the overlaps that the test has as an option, if any.
func newScene(s *moves.Player, by interruption, overlaps []overlap) *scene {
	nodes := s.Begin()
	s.Registers.Prepare(nodes[0])
	sc := &scene{
		Player:       s,
		interruption: by,
		overlap:      chooseOverlap(s, overlaps),
		nodes:        nodes,
		leader:       nodes[0],
		node:         nodes[1],
		exposed:      nodes[1],
		mustServe:    true,
	}
	if sc.overlap.Name == withSecondChange.Name {
		sc.proposals = s.Members.PrepareProposals()
	}
	if s.HasOption(slowGoroutines.Name) {
		// The delays stay below three elections, after which a request of the script may time out.
		const short, medium, long = 0.5, 1.0, 2.0
		s.Faults.DelayGoroutines(sc.pick(short, medium, long))
	}
	return sc
}

// interrupt records what was observed of the stage, and interrupts the procedure. All nodes are connected afterwards.
func (sc *scene) interrupt(observed ...moves.Observation) {
	sc.Confirm(observed...)
	sc.runInterruption()
}

// runInterruption begins the overlap if there is one, interrupts the procedure, and connects all nodes again.
func (sc *scene) runInterruption() {
	sc.beginOverlap()
	sc.Interrupts(strings.ReplaceAll(sc.interruption.what+" "+sc.when, "the node", sc.node))
	sc.interruption.strike(sc)
	noPause := new(moves.Fault) // Ending the zero fault does nothing.
	sc.reunite(noPause)
}

// struck returns the side of the procedure that the interruption strikes.
func (sc *scene) struck() string {
	if sc.interruption.strikesLeader {
		return sc.leader
	}
	return sc.node
}

// addHold adds a fault that keeps the procedure at its stage.
func (sc *scene) addHold(f *moves.Fault) { sc.holds = append(sc.holds, f) }

// holdMessages holds back the messages from some nodes to others, until the scene is released.
func (sc *scene) holdMessages(from, to []string) {
	sc.addHold(sc.Links.Block(moves.Partition, from, to))
}

// holdLinks holds back all messages from and to a node, so that its campaigns disturb nobody.
func (sc *scene) holdLinks(node string) {
	sc.holdMessages(sc.Nodes.Others(node), only(node))
	sc.holdMessages(only(node), sc.Nodes.Others(node))
}

// release ends the holds.
func (sc *scene) release() {
	sc.endAndAwait(sc.holds...)
	sc.holds = nil
}

// releaseAll is like [scene.release], and makes the disk fast again.
func (sc *scene) releaseAll() {
	if sc.slowDisk != nil {
		sc.addHold(sc.slowDisk)
		sc.slowDisk = nil
	}
	sc.release()
}

// endAndAwait ends some faults, and waits until they are healed.
func (sc *scene) endAndAwait(faults ...*moves.Fault) {
	for _, f := range faults {
		sc.Faults.End(f)
	}
	for _, f := range faults {
		sc.Faults.AwaitHealed(f)
	}
}

// restart ends the crash of a node, and waits for at most one election until the node reports a status again.
func (sc *scene) restart(crash *moves.Fault, node string) {
	sc.Faults.End(crash)
	sc.Watch(1, func() bool { return sc.Nodes.Status(node).Up })
}

// voters returns the nodes that vote.
func (sc *scene) voters() []string { return schedule.Without(sc.Nodes.All(), sc.nonvoters) }

// votersExcept returns the nodes that vote, without the given ones.
func (sc *scene) votersExcept(nodes ...string) []string { return schedule.Without(sc.voters(), nodes) }

// proceedWithout lets the voters other than absent commit a write, and then some changes. The absent node gets a read
// right after that write, when an answer from its own state would be stale.
func (sc *scene) proceedWithout(absent string) {
	others := sc.votersExcept(absent)
	var leader string
	if sc.mustServe && absent == sc.leader {
		leader = sc.Leaders.Need(sc.node, others...)
	} else {
		leader = sc.Leaders.TryServe(serveLimit, others...)
	}
	sc.Clients.Ask(absent)
	switch {
	case leader == "":
		// The others could not serve, so there is nobody to send changes to.
	case sc.loss == replacedBySnapshot:
		sc.Registers.Change(leader, backlog)
	default:
		sc.Registers.Change(leader, sc.missedChanges(0, fewChanges, someChanges))
	}
}

// awaitAnswers waits until a node has answered some writes, or is likely to have given them up.
func (sc *scene) awaitAnswers(open moves.Writes) {
	// requestLife is how long a node may keep a request open, in elections.
	const requestLife = 8
	sc.Watch(requestLife, func() bool { return sc.Clients.Unanswered(open).Count() == 0 })
}

// currentLeader returns the leader of the given nodes, or the leader of the procedure if they commit nothing.
func (sc *scene) currentLeader(nodes ...string) string {
	return cmp.Or(sc.Leaders.TryServe(serveLimit, nodes...), sc.leader)
}

// oneIn returns true with a probability of 1/n.
func (sc *scene) oneIn(n int) bool { return sc.Random.IntN(n) == 0 }

// pick returns one of the choices at random. A choice that is listed twice is twice as likely.
func (sc *scene) pick[T any](choices ...T) T { return choices[sc.Random.IntN(len(choices))] }

// only returns a list with a single node.
func only(node string) []string { return []string{node} }

// bystander returns a node that is neither side of the procedure.
func (sc *scene) bystander() string { return sc.Nodes.Others(sc.leader, sc.node)[0] }

// lastBystander is like [scene.bystander], but returns a different node if the cluster has four or more.
func (sc *scene) lastBystander() string {
	others := sc.Nodes.Others(sc.leader, sc.node)
	return others[len(others)-1]
}

// reunite connects all nodes again. pause is the fault that pauses the struck node, or the zero fault.
//
// With the option bareQuorum, it first lets the struck node meet only a bare quorum without the leader, and ends the
// pause. That quorum must elect a leader although its nodes have different terms. A leader that reached the struck node
// would tell it the term, and so hide that the nodes cannot agree on one by themselves.
func (sc *scene) reunite(pause *moves.Fault) {
	struck := sc.struck()
	quorumMustServe := sc.mustServe && sc.change == nil && sc.slowDisk == nil && len(sc.holds) == 0
	if sc.HasOption(bareQuorum.Name) && quorumMustServe && !sc.hasMetBareQuorum {
		sc.hasMetBareQuorum = true
		// Fill the quorum with followers first, so that it has no leader if that is possible.
		voters := sc.votersExcept(struck)
		followers := slices.DeleteFunc(slices.Clone(voters), sc.Nodes.Leads)
		quorum := sc.quorumOf(struck, append(followers, voters...))
		sc.Links.ConnectAndReset(quorum...)
		sc.Faults.End(pause)
		sc.Leaders.Need(struck, quorum...)
		sc.successor = ""
	}
	sc.Links.Connect(sc.nodes...)
}
