package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// replay is the procedure in which a node restarts, replays its log and catches up.
var replay = procedure{
	name:     "replay",
	minNodes: 3,
	faults:   []moves.Kind{moves.Kill},
	options:  []Option{Removals, slowDisks},
	overlaps: overlapsOfCatchUp,
	stages: []stage{
		{name: "starting", when: "while the node starts", reach: nodeStarting},
		{
			name:   "alone",
			when:   "while the node has replayed only its own log",
			reach:  nodeAlone,
			likely: []string{lateToNode},
		},
		{
			name:   "catching-up",
			when:   "while the node catches up after a restart",
			reach:  nodeCatchingUp,
			faults: []moves.Kind{moves.Delay},
		},
	},
}

// offersBeforeCrash is the number of offers, of two writes each, that are open at the node when it crashes.
const offersBeforeCrash = 3

// crashWithLog lets the node crash with changes in its log and with open requests, whose answers the leader sends too
// late. The others then make further changes. It returns the crash, and the writes that the node has missed.
func crashWithLog(sc *scene) (down *moves.Fault, missed moves.Writes) {
	sc.removeBystander()
	sc.Registers.Change(sc.leader, sc.pick(fewChanges, someChanges))
	sc.holdMessages(only(sc.leader), only(sc.node))
	sc.Clients.Offer(slices.Repeat(only(sc.node), offersBeforeCrash)...)
	sc.Clients.Ask(sc.node)
	down = sc.Faults.Inject(moves.Kill, sc.node)
	sc.missDemotion()
	return down, sc.Registers.Change(sc.leader, fewChanges)
}

// nodeStarting interrupts at a random time, because a node reports nothing until it has started.
func nodeStarting(sc *scene) {
	if sc.May(moves.SlowSync) {
		sc.slowDisk = sc.Disks.SlowDownSoon(sc.node)
	}
	// This stage ends before the node catches up, so it does not matter which writes it has missed.
	down, _ := crashWithLog(sc)
	sc.Faults.End(down)
	// The strike falls into the first fifth of an election after minStartTime. An earlier one would often precede the
	// process, and a later one would often find the start complete.
	const minStartTime, windowsPerElection = 0.02, 5
	sc.Wait(minStartTime + sc.Random.Float64()/windowsPerElection)
	sc.interrupt(sc.Nodes.SawUp(sc.node, follow.No, "%s was still starting"))
}

// nodeAlone interrupts when the node runs again, but has not yet heard from the leader.
func nodeAlone(sc *scene) {
	down, missed := crashWithLog(sc)
	sc.restart(down, sc.node)
	lags := sc.Logs.Lacks(missed, sc.node)
	sc.Registers.OfferUpdates(sc.node)
	// Send more requests than were open at the crash, so that a node which numbers them from its start reuses their
	// numbers. The late answers of the leader must not be taken for answers to these.
	sc.Clients.Offer(slices.Repeat(only(sc.node), offersBeforeCrash+1)...)
	sc.Clients.Ask(sc.node)
	sc.interrupt(lags, sc.Nodes.SawUp(sc.node, follow.Yes, "%s answers again"))
}

// nodeCatchingUp interrupts while the restarted node gets the missed entries over slow links.
func nodeCatchingUp(sc *scene) {
	down, missed := crashWithLog(sc)
	delay := sc.Links.DelayLinks(sc.node, fullLinkDelay)
	catchUp := sc.Snapshots.BeginCatchUp(sc.node, sc.leader, missed)
	sc.restart(down, sc.node)
	sc.release()
	sc.addHold(delay)
	sc.Clients.Ask(sc.node)
	// Usually interrupt almost at once, and in a third of the tests after a round trip.
	const almostAtOnce, roundTrip = 0.1, 2.0 // These are numbers of link delays.
	sc.awaitCatchUp(catchUp, sc.pick(almostAtOnce, almostAtOnce, roundTrip))
	sc.interrupt(sc.Nodes.SawUp(sc.node, follow.Yes, "%s answers again"), sc.Snapshots.Lags(catchUp))
}
