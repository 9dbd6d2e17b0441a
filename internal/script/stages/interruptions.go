package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// interruption is a way to disturb a procedure.
type interruption struct {
	// name is a part of the names of the cells, and what describes the interruption in their statements.
	name, what string
	kind       interruptionKind
	// strikesLeader is true if the interruption strikes the leader instead of the node.
	strikesLeader bool
	// strike begins the interruption, releases the holds of the scene, and ends its own faults other than cuts.
	strike func(*scene)
	// faults lists what strike injects besides partitions.
	faults []moves.Kind
}

// interruptionKind is what an interruption does to the side that it strikes.
type interruptionKind int

const (
	// deposes replaces the leader.
	deposes interruptionKind = iota
	// electsOften causes several elections, and so needs all voters.
	electsOften
	// reelects lets the same leader win a later term.
	reelects
	// crashes ends a process, which then starts again.
	crashes
	// breaks resets a connection.
	breaks
	// delaysMessages delivers messages late.
	delaysMessages
	// timesOut lets the node campaign.
	timesOut
)

// movesLeader reports whether another node may lead afterwards.
func (by interruption) movesLeader() bool {
	return by.strikesLeader || by.kind == delaysMessages || by.kind == timesOut
}

// crashesLeader reports whether the interruption ends the process of the leader.
func (by interruption) crashesLeader() bool { return by.kind == crashes && by.strikesLeader }

// forgetsRequests reports whether a change of the members that only the leader has is not requested again.
func (by interruption) forgetsRequests() bool { return by.kind == deposes || by.crashesLeader() }

// These are the names of the interruptions.
const (
	newLeader        = "new-leader"
	severalElections = "new-leaders"
	reelection       = "reelection"
	leaderRestart    = "leader-restart"
	nodeRestart      = "node-restart"
	leaderPower      = "leader-power"
	nodePower        = "node-power"
	leaderStop       = "leader-stop"
	nodeStop         = "node-stop"
	breakToNode      = "break-to-node"
	breakToLeader    = "break-to-leader"
	lateToNode       = "late-to-node"
	lateToLeader     = "late-to-leader"
	nodeTimeout      = "node-timeout"
)

// These are the values of the parameter strikesLeader of [crash].
const (
	crashOfLeader = true
	crashOfNode   = false
)

// interruptions lists all interruptions in the order of the table.
var interruptions = []interruption{
	{name: newLeader, what: "a new leader", kind: deposes, strikesLeader: true, strike: replaceLeader},
	{
		name:          severalElections,
		what:          "several elections",
		kind:          electsOften,
		strikesLeader: true,
		strike:        electRepeatedly,
		faults:        []moves.Kind{moves.Pause, moves.Kill},
	},
	{
		name:          reelection,
		what:          "a second election of the leader",
		kind:          reelects,
		strikesLeader: true,
		strike:        reelectLeader,
	},
	crash(leaderRestart, "a restart of the leader", moves.Kill, crashOfLeader),
	crash(nodeRestart, "a restart of the node", moves.Kill, crashOfNode),
	crash(leaderPower, "a power failure of the leader", moves.PowerLoss, crashOfLeader),
	crash(nodePower, "a power failure of the node", moves.PowerLoss, crashOfNode),
	crash(leaderStop, "an orderly stop of the leader", moves.Stop, crashOfLeader),
	crash(nodeStop, "an orderly stop of the node", moves.Stop, crashOfNode),
	{
		name:   breakToNode,
		what:   "a broken connection from the leader",
		kind:   breaks,
		faults: []moves.Kind{moves.Reset},
		strike: func(sc *scene) { breakConnection(sc, sc.leader, sc.node) },
	},
	{
		name:   breakToLeader,
		what:   "a broken connection to the leader",
		kind:   breaks,
		faults: []moves.Kind{moves.Reset},
		strike: func(sc *scene) { breakConnection(sc, sc.node, sc.leader) },
	},
	{name: lateToNode, what: "late messages from the leader", kind: delaysMessages, strike: delayRequests},
	{name: lateToLeader, what: "late messages to the leader", kind: delaysMessages, strike: delayAnswers},
	{name: nodeTimeout, what: "an election timeout of the node", kind: timesOut, strike: timeOutNode},
}

// depose isolates the leader, releases the holds, and returns some writes that the leader gets but cannot commit.
// connect is the move that isolates it, and so decides whether its messages are lost or only late.
func depose(sc *scene, connect func(...string)) (tail moves.Writes) {
	connect(sc.Nodes.Others(sc.leader)...)
	sc.releaseAll()
	return sc.Clients.Offer(sc.leader, sc.leader)
}

// replaceLeader lets another leader continue the procedure.
func replaceLeader(sc *scene) {
	tail := depose(sc, sc.Links.ConnectAndReset)
	sc.proceedWithout(sc.leader)
	if sc.loss != notLost {
		// A former leader may forward the change for as long as it keeps other requests open.
		sc.awaitAnswers(tail)
	}
}

// electRepeatedly lets other nodes win several elections, and sends them no requests. The first leader then returns
// with a log that conflicts with theirs, but is hardly behind. Unless it may have left the cluster, it is paused
// meanwhile, so that it does not campaign.
func electRepeatedly(sc *scene) {
	// returnTime lets the first leader catch up. With less, it may be exposed before its log is repaired.
	const returnTime = 0.5
	depose(sc, sc.Links.ConnectAndReset)
	sc.Wait(oneStepPause) // Wait for the writes to be stored.
	pause := new(moves.Fault)
	if !sc.leaderMayHaveLeft {
		pause = sc.Faults.Inject(moves.Pause, sc.leader)
	}
	winner := runElections(sc, sc.votersExcept(sc.leader))
	if sc.exposed == sc.leader && sc.change == nil {
		// The winner is about to repair the log of the exposed node.
		sc.successor = winner
	}

	// Let the first leader return with a read waiting, and give it the time to catch up.
	sc.reunite(pause)
	sc.Clients.Ask(sc.leader)
	sc.Faults.End(pause)
	sc.Wait(returnTime)
}

// runElections lets the voters elect three leaders, or only two if the second one is the node of the procedure. It
// restarts each winner but the last. It returns the last winner, or "" if an election had none.
func runElections(sc *scene, voters []string) string {
	const minElections, maxElections = 2, 3
	// downTime gives the others a head start over a killed winner, so that one of them is likely to campaign first.
	const downTime = 0.25
	for elections := 1; ; elections++ {
		winner := sc.Leaders.TryVictory(serveLimit, voters...)
		sc.Wait(requestPause) // Wait for its first entry to arrive.
		mayStopEarly := elections >= minElections && winner == sc.node
		if winner == "" || mayStopEarly || elections == maxElections {
			return winner
		}
		down := sc.Faults.Inject(moves.Kill, winner)
		sc.Wait(downTime)
		sc.restart(down, winner)
	}
}

// crash returns the interruption that ends the leader, if strikesLeader is true, or else the node, by the given fault.
// That side starts again either at once or after the others have proceeded. name and what are as in [interruption].
func crash(name, what string, fault moves.Kind, strikesLeader bool) interruption {
	strike := func(sc *scene) {
		node := sc.struck()
		var down *moves.Fault
		if name == leaderStop || name == nodeStop {
			down = sc.Faults.Stop(node, sc.releaseAll)
		} else {
			down = sc.Faults.Crash(fault, node)
		}
		sc.Confirm(sc.Faults.TookEffect(down))
		sc.releaseAll()
		if sc.oneIn(2) {
			sc.proceedWithout(node)
		}
		sc.restart(down, node)
		sc.Clients.Ask(node)
	}
	return interruption{
		name:          name,
		what:          what,
		kind:          crashes,
		strikesLeader: strikesLeader,
		strike:        strike,
		faults:        []moves.Kind{fault},
	}
}

// breakConnection loses the messages in one direction, for too short a time to cause an election. The leader may take a
// newer snapshot meanwhile.
func breakConnection(sc *scene, from, to string) {
	broken := sc.Links.Block(moves.Reset, only(from), only(to))
	sc.release()
	sc.Registers.OfferUpdates(sc.node)
	sc.Clients.Ask(sc.node)
	sc.Wait(requestPause) // Wait for these requests to run into the broken connection.
	// During a change of the members the leader may have no quorum for further writes.
	if sc.change == nil {
		sc.Registers.Change(sc.leader, sc.pick(0, fewChanges/2, someChanges))
	}
	sc.endAndAwait(broken)
	// Send a second read while the first one may still wait for its answer.
	sc.Clients.Ask(sc.node)
}

// delayRequests delivers the messages of the leader to the node after the cluster has proceeded, either under that
// leader or under another one.
func delayRequests(sc *scene) {
	late := sc.Links.Block(moves.Partition, only(sc.leader), only(sc.node))
	// The leader's answer to this read arrives late too, and the node must not use it for a later read.
	sc.Clients.Ask(sc.node)
	if sc.oneIn(2) {
		sc.Registers.OfferUpdates(sc.node)
		sc.Wait(oneStepPause) // Wait for the node to forward it.
		depose(sc, sc.Links.Connect)
		sc.proceedWithout(sc.leader)
	} else {
		sc.Links.Connect(sc.Nodes.Others(sc.node)...)
		sc.release()
		sc.Registers.OfferUpdates(sc.node)
		sc.proceedWithout(sc.node)
		sc.rejoin()
	}
	sc.Links.Connect(sc.nodes...)
	sc.endAndAwait(late)
	sc.Clients.Ask(sc.node)
	sc.Wait(deliveryPause) // Wait for the late messages to be handled.
}

// delayAnswers delivers the messages of the node to the leader after the cluster has proceeded, perhaps with the same
// leader in a later term.
func delayAnswers(sc *scene) {
	late := sc.Links.Block(moves.Partition, only(sc.node), only(sc.leader))
	sc.release()
	sc.Registers.OfferUpdates(sc.node)
	sc.proceedWithout(sc.node)
	sc.rejoin()
	if sc.oneIn(2) {
		loseQuorum(sc)
		sc.Leaders.TryServe(serveLimit, sc.votersExcept(sc.node)...)
		sc.Links.Connect(sc.nodes...)
	}
	sc.endAndAwait(late)
	sc.Clients.Offer(sc.leader)
	sc.Wait(deliveryPause) // Wait for the late messages to be handled.
}

// timeOutNode lets the node hear nothing until it campaigns. Each further fsync of a slow disk takes an election
// meanwhile, so that the node campaigns at each of the remaining steps of its snapshot.
func timeOutNode(sc *scene) {
	// silence is how long the node hears nothing. It exceeds one election, because election timeouts are random.
	silence := 1.5
	var faults []*moves.Fault
	if sc.slowDisk != nil {
		faults = append(faults, sc.Disks.Stall(sc.node))
		silence++ // Leave the time for a stalled fsync.
	}
	faults = append(faults, sc.Links.Block(moves.Partition, sc.Nodes.Others(sc.node), only(sc.node)))
	sc.release()
	sc.Clients.Ask(sc.node)
	sc.Wait(silence)
	sc.endAndAwait(faults...)
	sc.releaseAll()
}

// reelectLeader lets the leader continue the procedure in a later term. The voters other than the node are a majority
// before and after any change of the members, so they must serve.
func reelectLeader(sc *scene) {
	loseQuorum(sc)
	sc.releaseAll()
	if sc.leaderMayHaveLeft || sc.isQuorumUnknown {
		sc.Leaders.TryServe(serveLimit, sc.votersExcept(sc.node)...)
	} else {
		sc.Leaders.Need(sc.leader, sc.votersExcept(sc.node)...)
	}
}

// stepDownLimit is how long a leader without a quorum may take to notice that, in elections.
const stepDownLimit = 2.5

// loseQuorum cuts all links until the leader has stepped down, and then connects all nodes but the node of the
// procedure. The leader has the longest log, so it wins again if the others need its vote.
func loseQuorum(sc *scene) {
	sc.Links.IsolateAllAndReset()
	sc.release()
	sc.Clients.Offer(sc.leader)
	// The links stay cut for one election even if the leader steps down sooner, so that the others campaign.
	const shortestCut = 1
	sc.Wait(shortestCut)
	sc.Watch(stepDownLimit-shortestCut, func() bool { return !sc.Nodes.Leads(sc.leader) })
	sc.Links.Connect(sc.Nodes.Others(sc.node)...)
}
