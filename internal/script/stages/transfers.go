package stages

import "github.com/capsize-raft/capsize/internal/script/moves"

// transfer is the procedure in which the leader hands its leadership to the node.
var transfer = procedure{
	name:     "transfer",
	minNodes: 3,
	faults:   []moves.Kind{moves.Transfer},
	overlaps: overlapsOfOthers,
	stages: []stage{
		{
			name:   "waiting",
			when:   "while a transfer waits for the node to catch up",
			reach:  transferWaiting,
			likely: []string{reelection},
		},
		{
			name:   "requested",
			when:   "while the node is being asked to take over",
			reach:  transferRequested,
			likely: []string{lateToNode, breakToNode},
		},
		{
			name:  "campaigning",
			when:  "while the node campaigns to take over",
			reach: transferCampaigning,
		},
		{
			name:   "elected",
			when:   "before the leader learns that the node has taken over",
			reach:  transferUnheard,
			likely: []string{newLeader},
		},
	},
}

// observeTransfer is like [beginTransfer], but waits a moment, and observes that the leader has not refused.
func observeTransfer(sc *scene, before func()) moves.Observation {
	accepted := beginTransfer(sc, before)
	sc.Wait(0.1) // Wait for a refusal, if there is one.
	return accepted()
}

// beginTransfer requests a transfer to the node, and calls before just before the leader gets the request. It returns a
// function that observes that the request was not refused. If the interruption takes the leader's quorum away, the
// request is repeated until the leader has stepped down, because it may give up the first transfer before that.
func beginTransfer(sc *scene, before func()) (accepted func() moves.Observation) {
	sc.exposed = sc.struck()
	elections := 1.0
	if sc.interruption.strikesLeader && sc.interruption.kind != crashes {
		elections = stepDownLimit
	}
	sc.Members.Intercept(sc.leader, func() { accepted = sc.Leaders.Transfer(sc.node, elections) }, before)
	return accepted
}

// transferWaiting interrupts while the transfer waits for a node that lacks some writes. If the leader is to be elected
// again, it is cut off some time before it gets the request, so that it steps down during the transfer.
func transferWaiting(sc *scene) {
	sc.holdLinks(sc.node)
	lags := sc.Logs.Lacks(sc.Registers.Change(sc.leader, fewChanges), sc.node)
	sc.interrupt(lags, observeTransfer(sc, func() {
		if sc.interruption.kind == reelects {
			sc.holdLinks(sc.leader)
			sc.Wait(0.3 + sc.Random.Float64()/2)
		}
	}))
}

// transferRequested interrupts while the request to campaign is on its way to a node that has the whole log.
func transferRequested(sc *scene) {
	isComplete := sc.Logs.Has(sc.node, sc.Clients.Write(sc.leader, 1), 1)
	sc.Wait(0.05) // Wait for its acknowledgement to arrive.
	sc.interrupt(isComplete, observeTransfer(sc, func() { sc.holdMessages(only(sc.leader), only(sc.node)) }))
}

// transferCampaigning interrupts while the node's requests for votes are on their way.
func transferCampaigning(sc *scene) {
	sc.Logs.Has(sc.node, sc.Clients.Write(sc.leader, 1), 1)
	sc.Wait(0.05) // Wait for its acknowledgement to arrive.
	term := sc.Nodes.Term(sc.node)
	observeTransfer(sc, func() { sc.holdMessages(only(sc.node), sc.Nodes.Others(sc.node)) })
	campaigns := sc.AwaitSeen(0.3, func() moves.Observation {
		return moves.Saw(sc.Nodes.Term(sc.node) > term, "%s campaigns after the request for a transfer", sc.node)
	})
	sc.interrupt(sc.Nodes.WithTerms(campaigns))
}

// transferUnheard reads at the leader before the transfer, which may give it a lease, and again as soon as the node has
// committed a write. A lease is short, so the script does not wait for the proof of the cut between the two reads.
func transferUnheard(sc *scene) {
	sc.Logs.Has(sc.node, sc.Clients.Write(sc.leader, 1), 1)
	sc.Wait(0.05) // Wait for its acknowledgement to arrive.
	beginTransfer(sc, func() {
		sc.holdMessages(only(sc.node), only(sc.leader))
		sc.Clients.Ask(sc.leader)
		sc.addHold(sc.Links.BlockSoon(moves.Partition, sc.Nodes.Others(sc.leader, sc.node), only(sc.leader)))
	})
	hasTakenOver := sc.Nodes.WithTerms(sc.AwaitSeen(0.4, func() moves.Observation {
		return moves.Saw(sc.Nodes.Leads(sc.node), "%s leads after the request for a transfer", sc.node)
	}))
	sc.Leaders.TryServe(0.3, sc.node)
	sc.Clients.Ask(sc.leader)
	isBehind := sc.Nodes.Term(sc.leader) < sc.Nodes.Term(sc.node)
	sc.interrupt(hasTakenOver, sc.Nodes.WithTerms(moves.Saw(isBehind, "%s has not heard of the new term", sc.leader)))
}
