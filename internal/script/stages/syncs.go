package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// asyncWrites is the [Cell].Habit with which a node writes its log in the background.
const asyncWrites = "async-storage-writes=true"

// syncEntries is the procedure in which a node syncs entries. A node that does so in the background goes on handling
// messages, which may replace what it is still writing. A write normally ends before the next message arrives, so these
// stages stall an fsync until the interruption is over.
var syncEntries = procedure{
	name:     "sync-entries",
	minNodes: 3,
	faults:   []moves.Kind{moves.StalledSync},
	stages: []stage{
		{
			name:     "leader",
			when:     "while an fsync of the leader stalls",
			keepsLog: true,
			reach:    func(sc *scene) { stallEntries(sc, sc.leader) },
			habit:    asyncWrites,
			likely:   []string{newLeader, severalElections},
		},
		{
			name:     "follower",
			when:     "while an fsync of the node stalls",
			keepsLog: true,
			reach:    func(sc *scene) { stallEntries(sc, sc.node) },
			habit:    asyncWrites,
			likely:   []string{newLeader, nodeTimeout},
		},
	},
}

// stallEntries stalls the fsync of one entry on the given node, and interrupts. The other nodes can commit that entry,
// so a new leader replaces only later ones.
func stallEntries(sc *scene, node string) {
	const (
		// trapLife is how long the trap waits for an fsync. It must outlast the two waits that follow.
		trapLife = 1
		// stallLimit bounds the wait for the trap to catch the fsync. With less, slow systems miss the stage. With
		// more, a stalled leader may lose its leadership before the interruption.
		stallLimit = 0.25
	)
	sc.Wait(spreadPause) // Wait for the earlier writes to be stored.
	stall := sc.Disks.SetTrap(moves.StalledSync, node, trapLife)
	sc.Clients.TryWrite(sc.leader, requestPause) // The stall may keep this write from being answered.
	interruptStalled(sc, node, stall, sc.awaitTrap(stall, stallLimit))
}

// awaitTrap waits for at most the given number of elections until a trap has caught an operation.
func (sc *scene) awaitTrap(trap moves.Trap, elections float64) moves.Observation {
	return sc.AwaitSeen(elections, func() moves.Observation { return sc.Disks.Affected(trap) })
}

// interruptStalled interrupts while an fsync of the given node stalls. observed is the evidence of the stage. It ends
// the stall only when the messages that follow the interruption have reached the node. No quorum has to serve until
// then, because it may need that node.
func interruptStalled(sc *scene, node string, stall moves.Trap, observed moves.Observation) {
	sc.exposed = node
	sc.mustServe = false
	sc.isQuorumUnknown = true
	// A node that crashes could not start again while its disk stalls, so the interruption must end the stall.
	if sc.interruption.kind == crashes && sc.struck() == node {
		sc.addHold(stall.Fault)
	}
	sc.interrupt(observed)
	sc.Wait(connectLimit) // Wait for the leader to reach the node again.
	sc.endAndAwait(stall.Fault)
	sc.restartsFirst = sc.May(moves.Kill) && sc.oneIn(2)
}
