package stages

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

var replay = procedure{
	name: "replay", minNodes: 3, faults: []moves.Kind{moves.Kill}, options: []Option{Removals, slowDisk},
	overlaps: overlapsOfCatchUp,
	stages: []stage{
		{name: "starting", when: "while the node starts", reach: nodeStarting},
		{
			name: "alone", when: "while the node has replayed only its own log", reach: nodeAlone,
			likely: []string{lateToNode},
		},
		{
			name: "catching-up", when: "while the node catches up after a restart", reach: nodeCatchingUp,
			faults: []moves.Kind{moves.Delay},
		},
	},
}

// crashWithLog lets the node crash with changes in its log and with open requests, whose answers the leader sends too
// late. The others then make further changes.
func (sc *scene) crashWithLog() (down *moves.Fault, missed moves.Writes) {
	sc.loseMember(sc.leader)
	sc.Change(sc.leader, pick(sc, fewChanges, someChanges))
	sc.hold(only(sc.leader), only(sc.node))
	sc.Offer(sc.node, sc.node, sc.node)
	sc.Ask(sc.node)
	down = sc.Inject(moves.Kill, sc.node)
	sc.missDemotion()
	return down, sc.Change(sc.leader, fewChanges)
}

// nodeStarting comes at a random time, because a node says nothing until it has started.
func nodeStarting(sc *scene) {
	if sc.May(moves.SlowSync) {
		sc.slowDisk = sc.SlowDownSoon(sc.node)
	}
	down, _ := sc.crashWithLog()
	sc.End(down)
	sc.Wait(0.02 + sc.Random.Float64()/5)
	sc.interrupt(sc.SawUp(sc.node, follow.No, "%s was still starting"))
}

func nodeAlone(sc *scene) {
	down, missed := sc.crashWithLog()
	sc.restart(down, sc.node)
	lags := sc.Lacks(missed, sc.node)
	sc.OfferUpdates(sc.node)
	sc.Offer(slices.Repeat(only(sc.node), 4)...) // so many that some have the numbers of those before the crash
	sc.Ask(sc.node)
	sc.interrupt(lags, sc.SawUp(sc.node, follow.Yes, "%s answers again"))
}

func nodeCatchingUp(sc *scene) {
	down, missed := sc.crashWithLog()
	delay := sc.DelayLinks(sc.node, 1)
	catchUp := sc.BeginCatchUp(sc.node, sc.leader, missed)
	sc.restart(down, sc.node)
	sc.release()
	sc.brake(delay)
	sc.Ask(sc.node)
	sc.Watch(sc.Delays(pick(sc, 0.1, 0.1, 2)), func() bool { return sc.HasCaughtUp(catchUp).IsSeen() })
	sc.interrupt(sc.SawUp(sc.node, follow.Yes, "%s answers again"), sc.Lags(catchUp))
}
