package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

var transfer = procedure{
	name: "transfer", minNodes: 3, faults: []moves.Kind{moves.Transfer}, overlaps: overlapsOfOthers,
	stages: []stage{
		{
			name: "waiting", when: "while a transfer waits for the node to catch up", reach: transferWaiting,
			likely: []string{reelection},
		},
		{
			name: "requested", when: "while the node is being asked to take over", reach: transferRequested,
			likely: []string{lateToNode, breakToNode},
		},
		{
			name: "campaigning", when: "while the node campaigns to take over", reach: transferCampaigning,
		},
		{
			name: "elected", when: "before the leader learns that the node has taken over", reach: transferUnheard,
			likely: []string{newLeader},
		},
	},
}

// requestTransfer asks for a transfer to the node, and observes that the leader has not refused it.
func (sc *scene) requestTransfer(before func()) moves.Observation {
	accepted := sc.beginTransfer(before)
	sc.Wait(0.1)
	return accepted()
}

// beginTransfer calls a function, and then sends the request for a transfer. That is repeated until a leader that loses
// its quorum has stepped down, because it may give up the first transfer before that.
func (sc *scene) beginTransfer(before func()) (accepted func() moves.Observation) {
	sc.exposed = sc.struck()
	elections := 1.0
	if sc.by.strikesLeader && sc.by.kind != crashes {
		elections = stepDownLimit
	}
	sc.Intercept(sc.leader, func() { accepted = sc.Transfer(sc.node, elections) }, before)
	return accepted
}

// transferWaiting may cut off the leader some time before it gets the request, so that it steps down during the
// transfer.
func transferWaiting(sc *scene) {
	sc.holdLinks(sc.node)
	lags := sc.Lacks(sc.Change(sc.leader, fewChanges), sc.node)
	sc.interrupt(lags, sc.requestTransfer(func() {
		if sc.by.kind == reelects {
			sc.holdLinks(sc.leader)
			sc.Wait(0.3 + sc.Random.Float64()/2)
		}
	}))
}

func transferRequested(sc *scene) {
	isComplete := sc.Has(sc.node, sc.Write(sc.leader, 1), 1)
	sc.Wait(0.05) // for its acknowledgement to arrive
	sc.interrupt(isComplete, sc.requestTransfer(func() { sc.hold(only(sc.leader), only(sc.node)) }))
}

func transferCampaigning(sc *scene) {
	sc.Has(sc.node, sc.Write(sc.leader, 1), 1)
	sc.Wait(0.05)
	term := sc.Term(sc.node)
	sc.requestTransfer(func() { sc.hold(only(sc.node), sc.Others(sc.node)) })
	sc.interrupt(sc.WithTerms(sc.AwaitSeen(0.3, func() moves.Observation {
		return moves.Saw(sc.Term(sc.node) > term, "%s campaigns after the request for a transfer", sc.node)
	})))
}

// transferUnheard reads at the leader before the transfer, which may give it a lease, and again as soon as the node has
// committed a write. A lease is short, so the script does not wait for the proof of the cut between the two reads.
func transferUnheard(sc *scene) {
	sc.Has(sc.node, sc.Write(sc.leader, 1), 1)
	sc.Wait(0.05)
	sc.beginTransfer(func() {
		sc.hold(only(sc.node), only(sc.leader))
		sc.Ask(sc.leader)
		sc.brake(sc.BlockSoon(moves.Partition, sc.Others(sc.leader, sc.node), only(sc.leader)))
	})
	hasTakenOver := sc.WithTerms(sc.AwaitSeen(0.4, func() moves.Observation {
		return moves.Saw(sc.Leads(sc.node), "%s leads after the request for a transfer", sc.node)
	}))
	sc.TryServe(0.3, sc.node)
	sc.Ask(sc.leader)
	isBehind := sc.Term(sc.leader) < sc.Term(sc.node)
	sc.interrupt(hasTakenOver, sc.WithTerms(moves.Saw(isBehind, "%s has not heard of the new term", sc.leader)))
}
