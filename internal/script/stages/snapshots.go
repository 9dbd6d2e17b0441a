package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// multipartState is the [Cell].Habit with which a snapshot is so large that it is unlikely to arrive in one piece.
const multipartState = "state-bytes=1500000"

// sendSnapshot is the procedure in which the leader sends a snapshot to a node that lags.
var sendSnapshot = procedure{
	name:      "send-snapshot",
	minNodes:  3,
	snapshots: true,
	catchesUp: true,
	options:   []Option{Removals, throttle},
	faults:    []moves.Kind{moves.Delay},
	overlaps:  overlapsOfCatchUp,
	stages: []stage{
		{
			name:   "sending",
			when:   "while a snapshot is on its way to the node",
			reach:  snapshotOnItsWay,
			likely: []string{newLeader, breakToNode, breakToLeader, nodeRestart},
		},
		{
			name:   "installing",
			when:   "while the node stores a snapshot of the leader",
			reach:  snapshotBeingStored,
			faults: []moves.Kind{moves.SlowSync},
			likely: []string{nodePower, nodeRestart, nodeTimeout},
		},
		{
			name:   "installed",
			when:   "before the leader learns that the node has its snapshot",
			reach:  snapshotStored,
			likely: []string{breakToLeader, lateToLeader, nodePower},
		},
		{
			name:   "stalled",
			when:   "while the node cannot sync a snapshot of the leader",
			reach:  snapshotStalled,
			faults: []moves.Kind{moves.StalledSync},
			habit:  asyncWrites,
			likely: []string{reelection, breakToNode},
		},
		{
			name:   "cut-short",
			when:   "after the sender of a snapshot has crashed",
			reach:  snapshotCutShort,
			faults: []moves.Kind{moves.StalledCreation, moves.Kill},
			habit:  multipartState,
			likely: []string{nodeRestart},
		},
	},
}

// fallBehind lets the node miss more changes than the leader keeps, leaves it running but isolated, and returns the
// writes that it has missed. In some tests the node is a former leader with a tail, in which case the two sides of the
// scene change. In some it has been down. Each variant leaves another state for the snapshot to replace.
func (sc *scene) fallBehind() moves.Writes {
	sc.Registers.Change(sc.leader, sc.pick(fewChanges, someChanges))
	if sc.oneIn(3) {
		// The leader takes the part of the node, and is isolated with a tail.
		sc.node = sc.leader
		sc.exposed = sc.node
		sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...)
		sc.Clients.Tail(sc.node, sc.pick(fewChanges/2, someChanges/2))
		sc.leader = sc.Leaders.Serve(sc.Nodes.Others(sc.node)...)
	} else {
		sc.Wait(spreadPause) // Wait for the node to apply them.
		isolateWithRequests(sc)
	}

	// A link that is only cut would deliver the entries later, so the node must be down unless connections are reset.
	// Where they are, it is still down in a quarter of the tests.
	down := new(moves.Fault)
	if sc.May(moves.Kill) {
		mustBeDown := !sc.Links.ResetsConnections()
		if mustBeDown || sc.oneIn(4) {
			down = sc.Faults.Inject(moves.Kill, sc.node)
		}
	}
	sc.removeBystander()
	sc.missDemotion()
	missed := sc.Registers.Change(sc.leader, backlog)
	// Only the writes of new keys are counted, and half of the changes may be swaps, so a quarter of the backlog is
	// about half of what a healthy leader acknowledges.
	sc.Expect(missed.Count() > backlog/4, "%s did not answer the changes that %s was to miss", sc.leader, sc.node)
	sc.restart(down, sc.node)
	return missed
}

// isolateWithRequests isolates the node just after it has forwarded some requests, so that it waits for answers which
// only a snapshot will bring.
func isolateWithRequests(sc *scene) {
	sc.holdMessages(only(sc.leader), only(sc.node))
	sc.Registers.OfferUpdates(sc.node)
	sc.Wait(oneStepPause) // Wait for the node to forward them.
	sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...)
	sc.release()
}

// beginCatchUp connects a node that has fallen behind.
func (sc *scene) beginCatchUp(missed moves.Writes) moves.CatchUp {
	catchUp := sc.Snapshots.BeginCatchUp(sc.node, sc.leader, missed)
	sc.Links.Connect(sc.nodes...)
	return catchUp
}

// updateLeader notes who leads now, because a node that returns with a higher term causes an election.
func (sc *scene) updateLeader() {
	for _, node := range sc.Nodes.Others(sc.node) {
		if !sc.Nodes.Leads(sc.leader) && sc.Nodes.Leads(node) {
			sc.leader = node
		}
	}
}

// snapshotOnItsWay interrupts the transfer of a snapshot. It slows the transfer down by a delay for a snapshot whose
// parts are acknowledged one by one, and by a limit of the rate for one that is a stream.
func snapshotOnItsWay(sc *scene) {
	missed := sc.fallBehind()
	slow := []*moves.Fault{sc.Links.DelayLinks(sc.node, fullLinkDelay)}
	// A third of the attempts do without the limit, so that the delay is also tested alone.
	if sc.May(moves.LimitRate) && !sc.oneIn(3) {
		slow = append(slow, sc.Links.Throttle(sc.node))
	}
	stores := sc.Snapshots.Stores(sc.node, moves.FileWritten)
	isOnItsWay := func(c moves.CatchUp) moves.Observation {
		if stored := stores(); stored.IsSeen() {
			return stored
		}
		return sc.Snapshots.Sends(c)
	}
	catchUp := sc.beginCatchUp(missed)
	if sc.interruption.movesLeader() {
		interruptOnce(sc, catchUp, isOnItsWay)
	} else {
		sc.interruptRepeatedly(catchUp, isOnItsWay)
	}
	sc.endAndAwait(slow...)
}

// betweenMessages is a small fraction of a link delay. Each part of a snapshot takes one delay to arrive and its answer
// another one, so the parts arrive after 1, 3, 5 and so on delays. A script adds betweenMessages to such a number, so
// that its cut falls just after a part has arrived, and before the leader has the answer.
const betweenMessages = 0.2

// interruptOnce interrupts the transfer of a snapshot once. The moment is hard to find, because a leader may log
// the beginning several round trips before the first part arrives, and many systems show no transfer until it has
// ended. So it waits for a number of link delays after isOnItsWay has seen the beginning.
func interruptOnce(sc *scene, c moves.CatchUp, isOnItsWay func(moves.CatchUp) moves.Observation) {
	sc.mustServe = false
	began := sc.Elapsed()
	// The wait is usually the short one, because a long one outlasts the transfer in a system that shows no beginning.
	beginning := sc.awaitBeginning(c, sc.pick(connectLimit, connectLimit, catchUpLimit), isOnItsWay)
	if letTransferRun(sc, c, sc.Delays(delaysBeforeStrike(sc))) {
		// The node has caught up too soon. Let it fall behind again, and interrupt the second transfer after most of
		// the time that the first one took.
		took := sc.Elapsed() - began
		sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...)
		c = sc.beginCatchUp(sc.Registers.Change(sc.leader, backlog))
		// A smaller share may end before the transfer begins, and a larger one after it is complete.
		const earlyShare, lateShare = 0.6, 0.75
		letTransferRun(sc, c, took*sc.pick(earlyShare, lateShare))
		beginning = sc.Snapshots.Sends(c.From(sc.leader))
	}
	sc.interrupt(beginning, sc.Snapshots.Lags(c))
}

// delaysBeforeStrike draws the number of link delays for which [interruptOnce] lets a transfer run. That is usually the
// time for one or two parts. Deposing the leader loses the parts that are on their way, so it waits for four or five.
func delaysBeforeStrike(sc *scene) float64 {
	// These are the numbers of delays after which the parts arrive. See [betweenMessages].
	const firstPart, secondPart, fourthPart, fifthPart = 1.0, 3.0, 7.0, 9.0
	// This is drawn even if it is not used. Saved tests depend on the order of the random draws.
	early := sc.pick(firstPart, secondPart)
	if sc.interruption.kind == deposes {
		return sc.pick(fourthPart, fifthPart) + betweenMessages
	}
	return early + betweenMessages
}

// letTransferRun lets a node catch up for the time of some elections, and reports whether it has. If the
// interruption deposes the leader, it makes changes meanwhile, so that the next leader has a newer snapshot to send.
func letTransferRun(sc *scene, c moves.CatchUp, elections float64) (hasCaughtUp bool) {
	end := sc.Elapsed() + elections
	isDone := func() bool { return sc.Snapshots.HasCaughtUp(c).IsSeen() }
	if sc.interruption.kind == deposes && !isDone() {
		sc.Registers.Change(sc.leader, someChanges)
	}
	return isDone() || sc.Watch(end-sc.Elapsed(), isDone)
}

// These say how long a leader takes to reach a node again, in elections.
const (
	// connectLimit suffices for most systems.
	connectLimit = 1.25
	// catchUpLimit also suffices for systems that back off.
	catchUpLimit = 5
)

// awaitBeginning waits until a node has begun to catch up, or has caught up. It returns the last result of hasBegun.
func (sc *scene) awaitBeginning(
	c moves.CatchUp, elections float64, hasBegun func(moves.CatchUp) moves.Observation,
) (beginning moves.Observation) {
	sc.Watch(elections, func() bool {
		sc.updateLeader()
		beginning = hasBegun(c.From(sc.leader))
		return beginning.IsSeen() || sc.Snapshots.HasCaughtUp(c).IsSeen()
	})
	return beginning
}

// awaitCatchUp lets a node catch up for a number of delays of its links, and reports whether it has.
func (sc *scene) awaitCatchUp(c moves.CatchUp, delays float64) bool {
	return sc.Watch(sc.Delays(delays), func() bool { return sc.Snapshots.HasCaughtUp(c).IsSeen() })
}

// someParts returns the number of delays after which none, one or two parts of a snapshot have arrived.
func (sc *scene) someParts() float64 { return sc.pick(0, 1+betweenMessages, 3+betweenMessages) }

// catchUpIntervals are the times for which a node may catch up between two interruptions, in delays of a link. They
// grow slowly, so that one of them ends during the transfer, however long the leader takes to connect.
var catchUpIntervals = []float64{4.5, 7, 10, 14, 20, 28}

// interruptRepeatedly interrupts a node that catches up over slow links until it has caught up, because nothing shows
// how many parts of a snapshot have arrived. It does not wait long for the beginning, because many systems do not show
// that.
func (sc *scene) interruptRepeatedly(c moves.CatchUp, hasBegun func(moves.CatchUp) moves.Observation) {
	sc.mustServe = false
	var atStage moves.Observation
	for turn, delays := range catchUpIntervals {
		beginning := sc.awaitBeginning(c, sc.Delays(delays), hasBegun)
		if beginning.IsSeen() {
			// Each turn waits for one more round trip, which takes two delays.
			sc.awaitCatchUp(c, sc.someParts()+2*float64(turn))
		}
		// The first turn interrupts even a node that has caught up, so that every attempt has an interruption.
		if turn > 0 && sc.Snapshots.HasCaughtUp(c).IsSeen() {
			break
		}
		// Confirm the stage at the first turn that shows it.
		if !atStage.IsSeen() {
			atStage = moves.All(beginning, sc.Snapshots.Lags(c))
			if atStage.IsSeen() {
				sc.Confirm(atStage)
			}
		}
		sc.runInterruption()
	}

	// If no turn has shown the stage, record what was missing.
	if !atStage.IsSeen() {
		sc.Confirm(atStage)
	}
}

// snapshotBeingStored strikes during one of the slow fsyncs: usually those of the file, of its directory and of the
// log.
func snapshotBeingStored(sc *scene) {
	missed := sc.fallBehind()
	sc.slowDisk = sc.Disks.SlowDownSoon(sc.node)
	stores := sc.Snapshots.Stores(sc.node, moves.FileWritten)
	sc.beginCatchUp(missed)
	sc.Confirm(sc.AwaitSeen(catchUpLimit, stores))
	sc.updateLeader()
	// Only the snapshot has the answer to this read.
	sc.Clients.AskSoon(sc.node)
	// Strike during the first, second or third fsync. An election timeout strikes at once, because it needs a further
	// fsync that it can stall.
	if sc.interruption.kind != timesOut {
		// These count slow fsyncs. The fraction leaves time for the work between them, so that the next one has begun.
		const inFirst, inSecond, inThird = 0.0, 1.3, 2.3
		sc.Disks.WaitForSyncs(sc.pick(inFirst, inSecond, inSecond, inThird))
	}
	sc.runInterruption()
}

// snapshotCutShort holds the node as it creates the file for a snapshot, and kills the sender. If the snapshot has
// several parts, or exceeds the buffers of its connection, the node then finds that its data ends early. It gets no
// other snapshot before the interruption.
func snapshotCutShort(sc *scene) {
	missed := sc.fallBehind()
	awaitSnapshotOfLeader(sc)
	held := sc.Disks.SetTrap(moves.StalledCreation, sc.node, catchUpLimit)
	catchUp := sc.beginCatchUp(missed)
	hasBegun := sc.awaitTrap(held, catchUpLimit)
	sc.Expect(hasBegun.IsSeen(), "%s created no file while it caught up", sc.node)
	sc.updateLeader()
	down := sc.Faults.Inject(moves.Kill, sc.leader)
	sc.endAndAwait(held.Fault)
	// readTime lets the node read what has arrived. With less, it may not reach the early end of the data.
	const readTime = 0.2
	sc.Wait(readTime)
	sc.Confirm(hasBegun, sc.Snapshots.Lags(catchUp))
	sc.holdLinks(sc.node)
	sc.restart(down, sc.leader)
	sc.leader = sc.currentLeader(sc.votersExcept(sc.node)...)
	sc.runInterruption()
}

// awaitSnapshotOfLeader makes enough changes for another snapshot, and waits for it, because large ones are rare.
func awaitSnapshotOfLeader(sc *scene) {
	// limit is the longest wait, in elections. It is spent in full on a system whose snapshots cannot be observed.
	const limit = 15
	synced := sc.Snapshots.Stores(sc.leader, moves.FileSynced)
	compacted := sc.Snapshots.Stores(sc.leader, moves.FileReplaces)
	sc.Registers.Change(sc.leader, someChanges)
	sc.Watch(limit, func() bool { return synced().IsSeen() || compacted().IsSeen() })
}

// snapshotStored interrupts when the node has installed a snapshot, but the leader has not got its answer.
func snapshotStored(sc *scene) {
	missed := sc.fallBehind()
	sc.addHold(sc.Links.DelayLinks(sc.node, fullLinkDelay))
	catchUp := sc.beginCatchUp(missed)
	// Allow one catchUpLimit for the leader to connect, and another one for the transfer over the slow links.
	sc.AwaitSeen(2*catchUpLimit, func() moves.Observation { return sc.Snapshots.HasCaughtUp(catchUp) })
	sc.updateLeader()
	sc.holdMessages(only(sc.node), only(sc.leader))
	gotSnapshot := func() moves.Observation { return sc.Snapshots.GotSnapshot(catchUp.From(sc.leader)) }
	// evidenceLimit is short, because the leader may send the snapshot again while it lacks the answer.
	const evidenceLimit = 0.2
	sc.interrupt(sc.AwaitSeen(evidenceLimit, gotSnapshot))
}

// snapshotStalled lets the leader send later entries, or a newer snapshot, while the node still syncs the first one.
func snapshotStalled(sc *scene) {
	missed := sc.fallBehind()
	stall := sc.Disks.SetTrap(moves.StalledSync, sc.node, catchUpLimit)
	catchUp := sc.beginCatchUp(missed)
	isStalled := sc.awaitTrap(stall, catchUpLimit)
	sc.updateLeader()
	sc.Registers.Change(sc.leader, sc.pick(0, fewChanges, backlog))
	sc.Wait(deliveryPause) // Wait for the leader to send them.
	interruptStalled(sc, sc.node, stall, isStalled)
	sc.Confirm(sc.AwaitSeen(connectLimit, func() moves.Observation { return sc.Snapshots.GotSnapshot(catchUp) }))
}
