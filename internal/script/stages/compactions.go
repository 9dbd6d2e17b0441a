package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// compactedRepeats is the number of repeats of the stage "compacted", in which chance decides at which entries the
// nodes take their snapshots. The value comes from experience: fewer repeats miss more bugs, and more take longer.
const compactedRepeats = 6

// takeSnapshot is the procedure in which a node takes a snapshot of its own, and compacts its log.
var takeSnapshot = procedure{
	name:      "take-snapshot",
	minNodes:  3,
	snapshots: true,
	options:   []Option{Removals},
	overlaps:  overlapsOfOthers,
	stages: []stage{
		{
			name:   "written",
			when:   "while a node writes a snapshot of its own",
			reach:  ownSnapshotAt(moves.FileWritten),
			faults: []moves.Kind{moves.SlowSync},
			likely: []string{nodeRestart},
		},
		{
			name:   "synced",
			when:   "between a node's own snapshot and its compaction",
			reach:  ownSnapshotAt(moves.FileSynced),
			faults: []moves.Kind{moves.SlowSync},
			likely: []string{leaderRestart, nodePower},
		},
		{
			name:     "compacted",
			when:     "just after a node has compacted its log",
			reach:    ownSnapshotAt(moves.FileReplaces),
			faults:   []moves.Kind{moves.Delay},
			likely:   []string{severalElections},
			repeats:  compactedRepeats,
			reachFor: map[string]func(*scene){severalElections: compactedBeforeElections},
		},
		{
			name:     "overtaken",
			when:     "after a snapshot of the leader has overtaken a node's own",
			reach:    ownSnapshotOvertaken,
			faults:   []moves.Kind{moves.SlowSync},
			likely:   []string{nodeRestart},
			keepsLog: true,
		},
	},
}

// ownSnapshotAt returns a [stage].reach function that interrupts when a snapshot is at the given step. The snapshot is
// taken by the leader if the interruption crashes that, and otherwise by the node. The taker is slowed down, so that it
// takes its snapshots at other entries than the others do.
func ownSnapshotAt(step moves.SnapshotFile) func(*scene) {
	return func(sc *scene) {
		sc.removeBystander()
		sc.exposed = sc.struck()
		sc.restartsFirst = sc.interruption.kind != electsOften && sc.May(moves.Kill) && sc.oneIn(2)
		taker := sc.node
		if sc.interruption.crashesLeader() {
			taker = sc.leader
		}
		if step == moves.FileReplaces {
			sc.addHold(sc.Links.DelayLinks(taker, shortDelay))
		} else {
			sc.slowDisk = sc.Disks.SlowDownSoon(taker)
		}
		leaveBareQuorum(sc)
		sc.Wait(spreadPause) // Wait for the node to apply the earlier writes.
		reached := sc.Registers.ChangeUntil(sc.leader, taker, backlog, sc.Snapshots.StoresOwn(taker, step))
		// Without this write the log of the node may be empty, which half of the tests are to cover.
		if step == moves.FileReplaces && sc.oneIn(2) {
			sc.Clients.Write(sc.leader, 1)
		}
		sc.interrupt(reached)
	}
}

// shortDelay is the share of the usual delay with which a round trip is shorter than a heartbeat.
const shortDelay = 0.3

// compactedBeforeElections replaces [ownSnapshotAt] for the interruption by several elections. It leaves all voters
// connected, because those elections need them.
func compactedBeforeElections(sc *scene) {
	sc.removeBystander()
	sc.exposed = sc.struck()
	sc.addHold(sc.Links.DelayLinks(sc.node, shortDelay))
	sc.Wait(spreadPause) // Wait for the node to apply the earlier writes.
	sc.interrupt(staggerCompactions(sc))
}

// staggerCompactions lets the node compact its log at a later entry than the leader has, and commits one more write. If
// the node leads next, its snapshot is newer than the former leader's snapshot, but older than the former leader's
// state.
//
// It sends one or two writes at a time. The node learns of the commits of two quick writes at once, which shifts its
// snapshots against the leader's.
func staggerCompactions(sc *scene) moves.Observation {
	const (
		// maxSteps is enough for another snapshot with most settings, because each step makes at least one write.
		maxSteps = someChanges
		// maxQuietSteps gives up early on a node that compacts rarely, because each quiet step costs a compactionLimit.
		maxQuietSteps = fewChanges
		// compactionLimit is long enough for a heartbeat with the commit, and for the snapshot, in elections. If it is
		// too low, the step counts as quiet although the node compacts its log.
		compactionLimit = 0.45
	)

	compacts := func(node string) func() moves.Observation { return sc.Snapshots.StoresOwn(node, moves.FileReplaces) }
	sc.Registers.Change(sc.leader, fewChanges)
	sc.Wait(spreadPause) // Wait for the node to apply them.
	// quiet counts the steps since the node last compacted its log.
	for steps, quiet := 0, 0; steps < maxSteps && quiet < maxQuietSteps; steps++ {
		nodeCompacts, leaderCompacts := compacts(sc.node), compacts(sc.leader)
		for range sc.pick(1, 2) {
			sc.Clients.Write(sc.leader, 1)
		}
		reached := sc.AwaitSeen(compactionLimit, nodeCompacts)
		if !reached.IsSeen() {
			quiet++
			continue
		}
		quiet = 0
		sc.Clients.Write(sc.leader, 1)
		if !leaderCompacts().IsSeen() {
			return reached
		}
	}
	// The snapshots are rare, or always at the same entries on both nodes, so settle for any compaction of the node.
	reached := sc.Registers.ChangeUntil(sc.leader, sc.node, backlog, compacts(sc.node))
	sc.Clients.Write(sc.leader, 1)
	return reached
}

// ownSnapshotOvertaken stalls the node's own snapshot while the node falls behind and catches up again. Its disk is
// slow afterwards, so that its next snapshot does not replace an outdated one at once.
func ownSnapshotOvertaken(sc *scene) {
	// overtakeLimit leaves the leader the time to reach the node, and as much again to send its snapshot, in elections.
	const overtakeLimit = 2 * connectLimit
	// These are numbers of slow fsyncs. They place the interruption in the first or the second fsync after the stall.
	const inFirstSync, inSecondSync = 0.5, 1.3

	stall, isWriting := stallOwnSnapshot(sc)
	sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...)
	catchUp := sc.beginCatchUp(sc.Registers.Change(sc.leader, backlog))
	isOvertaken := sc.AwaitSeen(overtakeLimit, func() moves.Observation { return sc.Snapshots.HasCaughtUp(catchUp) })
	sc.updateLeader()
	sc.Wait(requestPause) // Wait for the node to complete the snapshot of the leader.
	sc.slowDisk = sc.Disks.SlowDownSoon(sc.node)
	sc.endAndAwait(stall)
	sc.Disks.WaitForSyncs(sc.pick(inFirstSync, inFirstSync, inSecondSync))
	sc.interrupt(isWriting, isOvertaken)
}

// stallOwnSnapshot stalls the fsync of a snapshot that the node takes. It returns the stall, and the observation that
// the snapshot is written but not synced. The node gets several committed entries at once, so its first fsync is for
// its log, and one of the next few is for its snapshot. Each try lets one more fsync pass before the stall.
func stallOwnSnapshot(sc *scene) (stall *moves.Fault, isWriting moves.Observation) {
	// maxPassing bounds the tries. If it is too low, a snapshot that follows several fsyncs of the log never stalls.
	const maxPassing = 3

	for passing := 1; ; passing++ {
		sc.Links.ConnectAndReset(sc.Nodes.Others(sc.node)...)
		sc.Registers.Change(sc.leader, someChanges/2)
		stall = sc.Disks.StallOnce(sc.node, passing)
		stores := sc.Snapshots.StoresOwn(sc.node, moves.FileWritten)
		sc.Links.Connect(sc.nodes...)
		sc.AwaitSeen(connectLimit, stores)
		sc.Wait(oneStepPause) // Wait for an fsync that does not stall to end.
		isWriting = stores()
		sc.updateLeader()
		if isWriting.IsSeen() || passing == maxPassing {
			return stall, isWriting
		}
		sc.endAndAwait(stall)
	}
}

// leaveBareQuorum holds the links of the voters that the leader and the node do not need. So the leader cannot outrun a
// slow node, and the others lack the entries of its snapshot.
func leaveBareQuorum(sc *scene) {
	quorum := sc.quorumOf(sc.node, append(only(sc.leader), sc.voters()...))
	for _, spare := range sc.votersExcept(quorum...) {
		sc.holdLinks(spare)
	}
}
