package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// interruption is a way to disturb a procedure.
type interruption struct {
	name, what    string
	kind          kind
	strikesLeader bool // and not the node
	// strike begins the interruption, releases the brakes of the scene, and ends its own faults other than cuts.
	strike func(*scene)
	faults []moves.Kind
}

// kind is what an interruption does to the side that it strikes.
type kind int

const (
	deposes     kind = iota
	electsOften      // which takes all voters
	reelects
	crashes
	breaks
	delays
	timesOut
)

// movesLeader reports whether another node may lead afterwards.
func (by interruption) movesLeader() bool {
	return by.strikesLeader || by.kind == delays || by.kind == timesOut
}

func (by interruption) crashesLeader() bool { return by.kind == crashes && by.strikesLeader }

// forgetsRequests reports whether a change of the members that only the leader has is not requested again.
func (by interruption) forgetsRequests() bool { return by.kind == deposes || by.crashesLeader() }

// The names of the interruptions.
const (
	newLeader     = "new-leader"
	newLeaders    = "new-leaders"
	reelection    = "reelection"
	leaderRestart = "leader-restart"
	nodeRestart   = "node-restart"
	leaderPower   = "leader-power"
	nodePower     = "node-power"
	breakToNode   = "break-to-node"
	breakToLeader = "break-to-leader"
	lateToNode    = "late-to-node"
	lateToLeader  = "late-to-leader"
	nodeTimeout   = "node-timeout"
)

var interruptions = []interruption{
	{name: newLeader, what: "a new leader", kind: deposes, strikesLeader: true, strike: replaceLeader},
	{
		name: newLeaders, what: "several elections", kind: electsOften, strikesLeader: true, strike: electRepeatedly,
		faults: []moves.Kind{moves.Pause, moves.Kill},
	},
	{
		name: reelection, what: "a second election of the leader", kind: reelects, strikesLeader: true,
		strike: reelectLeader,
	},
	crash(leaderRestart, "a restart of the leader", moves.Kill, true),
	crash(nodeRestart, "a restart of the node", moves.Kill, false),
	crash(leaderPower, "a power failure of the leader", moves.PowerLoss, true),
	crash(nodePower, "a power failure of the node", moves.PowerLoss, false),
	{
		name: breakToNode, what: "a broken connection from the leader", kind: breaks, faults: []moves.Kind{moves.Reset},
		strike: func(sc *scene) { breakConnection(sc, sc.leader, sc.node) },
	},
	{
		name: breakToLeader, what: "a broken connection to the leader", kind: breaks, faults: []moves.Kind{moves.Reset},
		strike: func(sc *scene) { breakConnection(sc, sc.node, sc.leader) },
	},
	{name: lateToNode, what: "late messages from the leader", kind: delays, strike: delayRequests},
	{name: lateToLeader, what: "late messages to the leader", kind: delays, strike: delayAnswers},
	{name: nodeTimeout, what: "an election timeout of the node", kind: timesOut, strike: timeOutNode},
}

// depose isolates the leader, which gets writes that it cannot commit. connect decides whether its messages are lost.
func (sc *scene) depose(connect func(...string)) (tail moves.Writes) {
	connect(sc.Others(sc.leader)...)
	sc.releaseAll()
	return sc.Offer(sc.leader, sc.leader)
}

// replaceLeader lets another leader continue the procedure.
func replaceLeader(sc *scene) {
	tail := sc.depose(sc.ConnectAndReset)
	sc.proceedWithout(sc.leader)
	if sc.loss != notLost { // a former leader may forward the change for as long as it keeps other requests open
		sc.awaitAnswers(tail)
	}
}

// electRepeatedly lets other nodes lead in several terms without any request, the node of the procedure last if it can.
// So the first leader returns with a log that conflicts, but is hardly behind. The pause keeps it from campaigning.
func electRepeatedly(sc *scene) {
	const least, most = 2, 3
	sc.depose(sc.ConnectAndReset)
	sc.Wait(0.05) // for the writes to be stored
	pause := new(moves.Fault)
	if !sc.leaderMayHaveLeft {
		pause = sc.Inject(moves.Pause, sc.leader)
	}
	others := sc.voters(sc.leader)
	for elections := 1; ; elections++ {
		winner := sc.TryVictory(serveLimit, others...)
		sc.Wait(0.1) // for its first entry to arrive
		if winner == "" || elections == most || elections >= least && winner == sc.node {
			if sc.exposed == sc.leader && sc.change == nil {
				sc.successor = winner
			}
			break
		}
		down := sc.Inject(moves.Kill, winner)
		sc.Wait(0.25) // so that another node campaigns first
		sc.restart(down, winner)
	}
	sc.reunite(pause)
	sc.Ask(sc.leader)
	sc.End(pause)
	sc.Wait(0.5)
}

// crash returns the interruption that ends one side, which starts again at once or after the others have proceeded.
func crash(name, what string, fault moves.Kind, strikesLeader bool) interruption {
	strike := func(sc *scene) {
		node := sc.struck()
		down := sc.Crash(fault, node)
		sc.Confirm(sc.TookEffect(down))
		sc.releaseAll()
		if sc.oneIn(2) {
			sc.proceedWithout(node)
		}
		sc.restart(down, node)
		sc.Ask(node)
	}
	return interruption{
		name: name, what: what, kind: crashes, strikesLeader: strikesLeader, strike: strike, faults: []moves.Kind{fault},
	}
}

// breakConnection loses the messages in one direction, for too short a time to cause an election. The leader may take a
// newer snapshot meanwhile.
func breakConnection(sc *scene, from, to string) {
	broken := sc.Block(moves.Reset, only(from), only(to))
	sc.release()
	sc.OfferUpdates(sc.node)
	sc.Ask(sc.node)
	sc.Wait(0.1)
	if sc.change == nil { // otherwise the leader may have no quorum
		sc.Change(sc.leader, pick(sc, 0, fewChanges/2, someChanges))
	}
	sc.finish(broken)
	sc.Ask(sc.node) // the first read still waits for its answer
}

// delayRequests delivers the messages of the leader to the node after the cluster has proceeded, either under that
// leader or under another one.
func delayRequests(sc *scene) {
	late := sc.Block(moves.Partition, only(sc.leader), only(sc.node))
	sc.Ask(sc.node) // the answer is late too, and must not serve a later read
	if sc.oneIn(2) {
		sc.OfferUpdates(sc.node)
		sc.Wait(0.05) // for the node to forward it
		sc.depose(sc.Connect)
		sc.proceedWithout(sc.leader)
	} else {
		sc.Connect(sc.Others(sc.node)...)
		sc.release()
		sc.OfferUpdates(sc.node)
		sc.proceedWithout(sc.node)
		sc.rejoin()
	}
	sc.Connect(sc.nodes...)
	sc.finish(late)
	sc.Ask(sc.node)
	sc.Wait(0.25)
}

// delayAnswers delivers the messages of the node to the leader after the cluster has proceeded, perhaps with the same
// leader in a later term.
func delayAnswers(sc *scene) {
	late := sc.Block(moves.Partition, only(sc.node), only(sc.leader))
	sc.release()
	sc.OfferUpdates(sc.node)
	sc.proceedWithout(sc.node)
	sc.rejoin()
	if sc.oneIn(2) {
		sc.loseQuorum()
		sc.TryServe(serveLimit, sc.voters(sc.node)...)
		sc.Connect(sc.nodes...)
	}
	sc.finish(late)
	sc.Offer(sc.leader)
	sc.Wait(0.25)
}

// timeOutNode lets the node hear nothing until it campaigns. Each further fsync of a slow disk takes an election
// meanwhile, so that the node campaigns at each of the remaining steps of its snapshot.
func timeOutNode(sc *scene) {
	silence := 1.5 // elections
	var faults []*moves.Fault
	if sc.slowDisk != nil {
		faults = append(faults, sc.Stall(sc.node))
		silence++
	}
	faults = append(faults, sc.Block(moves.Partition, sc.Others(sc.node), only(sc.node)))
	sc.release()
	sc.Ask(sc.node)
	sc.Wait(silence)
	sc.finish(faults...)
	sc.releaseAll()
}

// reelectLeader lets the leader continue the procedure in a later term. The voters other than the node are a majority
// before and after any change of the members, so they must serve.
func reelectLeader(sc *scene) {
	sc.loseQuorum()
	sc.releaseAll()
	if sc.leaderMayHaveLeft || sc.isQuorumUnknown {
		sc.TryServe(serveLimit, sc.voters(sc.node)...)
	} else {
		sc.Need(sc.leader, sc.voters(sc.node)...)
	}
}

// stepDownLimit is how long a leader without a quorum may take to notice that, in elections.
const stepDownLimit = 2.5

// loseQuorum cuts all links until the leader has stepped down, and then connects all nodes but the node of the
// procedure. The leader has the longest log, so it wins again if the others need its vote.
func (sc *scene) loseQuorum() {
	sc.ConnectAndReset()
	sc.release()
	sc.Offer(sc.leader)
	sc.Wait(1) // for the others to campaign
	sc.Watch(stepDownLimit-1, func() bool { return !sc.Leads(sc.leader) })
	sc.Connect(sc.Others(sc.node)...)
}
