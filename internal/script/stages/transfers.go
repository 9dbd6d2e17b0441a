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

// transferRequestLife is how long a request for a transfer usually stays open, in elections. A leader gives up a
// transfer after about one election timeout (dissertation 3.10).
const transferRequestLife = 1.0

// observeTransfer is like [beginTransfer], but waits a moment, and observes that the leader has not refused.
func observeTransfer(sc *scene, before func()) moves.Observation {
	accepted := beginTransfer(sc, before)
	sc.Wait(requestPause) // Wait for a refusal, if there is one.
	return accepted()
}

// beginTransfer requests a transfer to the node, and calls before just before the leader gets the request. It returns a
// function that observes that the request was not refused. If the interruption takes the leader's quorum away, the
// request is repeated until the leader has stepped down, because it may give up the first transfer before that.
func beginTransfer(sc *scene, before func()) (accepted func() moves.Observation) {
	sc.exposed = sc.struck()
	elections := transferRequestLife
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
			// The cut comes less than an election before the request, so that the leader has not yet stepped down.
			const minHeadStart, spread = 0.3, 0.5
			sc.Wait(minHeadStart + spread*sc.Random.Float64())
		}
	}))
}

// updateTransferTarget makes one write, and waits until the leader knows that the node has it, so that a transfer need
// not wait for the node. It returns the observation that the node has the write.
func updateTransferTarget(sc *scene) moves.Observation {
	isComplete := sc.Logs.Has(sc.node, sc.Clients.Write(sc.leader, 1), anyOfTheWrites)
	sc.Wait(oneStepPause) // Wait for its acknowledgement to arrive.
	return isComplete
}

// transferRequested interrupts while the request to campaign is on its way to a node that has the whole log.
func transferRequested(sc *scene) {
	isComplete := updateTransferTarget(sc)
	sc.interrupt(isComplete, observeTransfer(sc, func() { sc.holdMessages(only(sc.leader), only(sc.node)) }))
}

// transferCampaigning interrupts while the node's requests for votes are on their way.
func transferCampaigning(sc *scene) {
	// campaignLimit stays well below an election, so that an ordinary timeout is not taken for the transfer.
	const campaignLimit = 0.3
	updateTransferTarget(sc)
	term := sc.Nodes.Term(sc.node)
	observeTransfer(sc, func() { sc.holdMessages(only(sc.node), sc.Nodes.Others(sc.node)) })
	campaigns := sc.AwaitSeen(campaignLimit, func() moves.Observation {
		return moves.Saw(sc.Nodes.Term(sc.node) > term, "%s campaigns after the request for a transfer", sc.node)
	})
	sc.interrupt(sc.Nodes.WithTerms(campaigns))
}

// transferUnheard interrupts when the node has taken over, but the former leader has not heard of that.
//
// It reads at the leader before the transfer, which may give it a lease, and again as soon as the node has committed a
// write. A lease is short, so the script cuts the links between the two reads without waiting for the proof of the cut.
func transferUnheard(sc *scene) {
	// These bound the waits for the node to win and to commit a write. Together they stay below an election, after
	// which the lease would have expired.
	const takeOverLimit, commitLimit = 0.4, 0.3
	updateTransferTarget(sc)
	beginTransfer(sc, func() {
		sc.holdMessages(only(sc.node), only(sc.leader))
		sc.Clients.Ask(sc.leader)
		sc.addHold(sc.Links.BlockSoon(moves.Partition, sc.Nodes.Others(sc.leader, sc.node), only(sc.leader)))
	})
	hasTakenOver := sc.Nodes.WithTerms(sc.AwaitSeen(takeOverLimit, func() moves.Observation {
		return moves.Saw(sc.Nodes.Leads(sc.node), "%s leads after the request for a transfer", sc.node)
	}))
	sc.Leaders.TryServe(commitLimit, sc.node)
	sc.Clients.Ask(sc.leader)
	isBehind := sc.Nodes.Term(sc.leader) < sc.Nodes.Term(sc.node)
	sc.interrupt(hasTakenOver, sc.Nodes.WithTerms(moves.Saw(isBehind, "%s has not heard of the new term", sc.leader)))
}
