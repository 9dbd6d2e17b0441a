package stages

// forward is the procedure in which a follower forwards a write to the leader.
var forward = procedure{
	name:     "forward",
	minNodes: 3,
	forwards: true,
	stages: []stage{
		{name: "appended", when: "while only the leader has a write that the node has forwarded", reach: forwardAppended},
		{
			name:   "committed",
			when:   "before the node learns that a write which it has forwarded is committed",
			reach:  forwardCommitted,
			likely: []string{newLeader},
		},
	},
}

// forwardAppended holds the leader's messages to all others, so that only the leader stores the writes.
func forwardAppended(sc *scene) {
	sc.Clients.NeedForwarding()
	sc.holdMessages(only(sc.leader), sc.Nodes.Others(sc.leader))
	interruptForwarding(sc, sc.leader)
}

// forwardCommitted holds only the leader's messages to the node, so that the others commit the writes.
func forwardCommitted(sc *scene) {
	sc.Clients.NeedForwarding()
	sc.holdMessages(only(sc.leader), only(sc.node))
	interruptForwarding(sc, sc.bystander())
}

// interruptForwarding sends writes to the node of the procedure, and interrupts when holder has had the time to store
// them. It then waits for the answers with all nodes connected, because the writes may be forwarded a second time.
func interruptForwarding(sc *scene, holder string) {
	grows := sc.Logs.Grows(holder)
	forwarded := sc.Registers.OfferUpdates(sc.node)
	sc.Wait(0.1) // Wait for the node to forward the writes, and for the acknowledgements.
	isStored := grows()
	if !isStored.IsSeen() {
		// The last index has shown nothing, so look in the files. They are only the second choice, because they show
		// only new keys, and a node that forwards one request at a time has not sent those yet.
		isStored = sc.Logs.Has(holder, forwarded, 1)
	}
	sc.interrupt(isStored)
	sc.awaitAnswers(forwarded)
}
