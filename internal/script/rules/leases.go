package rules

import (
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// leases has the rules for a leader that answers reads under a lease, without asking its followers (dissertation
// 6.4.1). Such a lease is sound only if no other leader can be elected while it lasts. Each script lets one be elected
// as early as possible, and then reads at the old leader. A system that confirms each read refuses that read, so the
// scripts need not know whether there is a lease.
var leases = []Rule{
	{
		Name:      "lease-ignores-wall-clock",
		Section:   "dissertation 6.4.1",
		Script:    leaseIgnoresWallClock,
		Reads:     true,
		Early:     true,
		Statement: "A read lease does not depend on the wall clock",
		Situation: "A's clock is set back just after it is cut off, and its successor commits a write",
		Outline:   "Isolate A, set its clock back, and read there after the election.",
		faults:    []moves.Kind{moves.ClockBack},
	},
	{
		Name:      "lease-survives-restart",
		Section:   "dissertation 6.4.1",
		Script:    leaseSurvivesRestart,
		Rounds:    2,
		Repeats:   2,
		Reads:     true,
		Timed:     true,
		Statement: "A voter that restarts does not vote within a lease that it has granted",
		Situation: "B restarts just after it has answered A, and C is waiting for its vote",
		Outline: "Let C campaign alone. Restart B, connect it only to C, and read at A after their first write. If a " +
			"start takes more than 0.6 election times, the rule is unconfirmed, and a longer election timeout " +
			"helps.",
		faults: []moves.Kind{moves.Kill, moves.Pause},
	},
	{
		Name:      "lease-counts-from-request",
		Section:   "dissertation 6.4.1",
		Script:    leaseCountsFromRequest,
		Rounds:    2,
		Reads:     true,
		Timed:     true,
		Statement: "A late answer does not prolong a read lease",
		Situation: "A is cut off but still leads when old answers reach it, and its successor commits a write",
		Outline:   "Isolate A, deliver old answers to it just before or after the election, and read there.",
	},
	{
		Name:      "transfer-ends-lease",
		Section:   "dissertation 3.10",
		Script:    transferEndsLease,
		Rounds:    3,
		Reads:     true,
		Timed:     true,
		Statement: "A transfer of the leadership ends a read lease",
		Situation: "A asks B to campaign, and does not hear that B has won and committed a write",
		Outline: "Transfer to B while A hears nothing, also after A has given up, and read at A after B's first " +
			"write.",
		faults: []moves.Kind{moves.Delay, moves.Transfer},
		Sequels: []Sequel{
			{
				Name: "muted-successor", Fault: moves.Partition, script: transferToMutedNode,
				Outline: "B's messages are held, so it wins only after A has given up the transfer and renewed its lease.",
			},
			{
				Name: "paused-successor", Fault: moves.Pause, script: transferToPausedNode,
				Outline: "B is paused, so it wins only after A has given up the transfer and renewed its lease.",
			},
		},
	},
}

// leaseIgnoresWallClock tests that a read lease does not depend on the wall clock. A's clock is set back by a minute
// after the last renewal of its lease, so a lease that is measured by that clock lasts a minute longer.
func leaseIgnoresWallClock(s *moves.Player) {
	// The clock must change while the lease is still valid, so within this fraction of an election after the cut.
	const clockChangeLimit = 0.2

	a, b, c := beginWithThree(s)
	s.Clients.Ask(a)
	s.Links.Connect(b, c)
	inTime := s.Links.FollowedCut(s.Faults.Inject(moves.ClockBack, a), clockChangeLimit)
	s.Leaders.Serve(b, c)
	s.Confirm(inTime, s.Clients.Acknowledged())
	s.Clients.Ask(a)
	s.Wait(staleAnswerWait)
}

// usualLease is how long a lease is assumed to last, in elections. A sound lease is a little shorter than the shortest
// election timeout, which in turn is shorter than a measured election.
const usualLease = 0.6

// leaseSurvivesRestart tests that a voter which restarts does not vote within a lease that it has granted. C is cut off
// until it campaigns, while B alone renews A's lease. B then restarts, and must get C's request at once. In the first
// round that request is waiting in the link. In the second C is paused until B is back, so that its timeout has passed.
func leaseSurvivesRestart(s *moves.Player) {
	// timeoutWait lets an election timeout of C pass, in elections.
	const timeoutWait = 1.5

	a, b, c := beginWithThree(s)
	// C would lose its first request on a connection to the old process of B, so it must not keep one.
	s.Links.ConnectAndReset(a, b)
	s.Links.Connect(a, b)
	pause := new(moves.Fault)
	if s.Round == 1 {
		pause = s.Faults.Inject(moves.Pause, c)
	}
	s.Wait(timeoutWait)
	s.Clients.Ask(a)

	// The links to A are cut beside the crash, because each move that follows it takes time from the lease.
	renewed := s.Elapsed()
	s.Links.BlockSoon(moves.Partition, []string{b}, []string{a})
	s.Links.BlockSoon(moves.Partition, []string{a}, []string{b})
	restartAndAwait(s, s.Faults.Inject(moves.Kill, b), b)
	s.Faults.End(pause)
	s.Links.Connect(b, c)
	s.Confirm(withinLease(s, renewed, "the voter was back"))
	readAtOldLeader(s, a, b, c)
}

// withinLease observes that something has happened so soon after the last renewal of a lease that it may still last.
func withinLease(s *moves.Player, renewed float64, what string) moves.Observation {
	after := s.Elapsed() - renewed
	if after >= usualLease {
		return moves.Hidden("%s only after the time of %.1f elections, when most leases have ended", what, after)
	}
	return moves.Seen("%s after the time of %.2f elections", what, after)
}

// readAtOldLeader waits until two followers have committed a write, and reads it at their former leader.
func readAtOldLeader(s *moves.Player, old, one, other string) {
	s.Leaders.Serve(one, other)
	s.Confirm(s.Clients.Acknowledged())
	s.Clients.Ask(old)
	s.Wait(staleAnswerWait)
}

// leaseCountsFromRequest tests that a lease counts from the leader's request, and not from the arrival of its answer.
// The links to A collect answers, and deliver them when A is long cut off. In the first round they arrive just before
// the election, so that even a leader which checks its quorum often stays in its role. In the second they arrive after
// the successor's write, so that even a short lease covers the read.
func leaseCountsFromRequest(s *moves.Player) {
	// These times are in elections.
	const (
		// followersAnswerWait lets the followers answer A.
		followersAnswerWait = 0.15
		// earlyAnswerWait is a little less than the shortest election timeout, after which a follower could campaign.
		earlyAnswerWait = 0.45
		// arrivalWait lets the released answers reach A.
		arrivalWait = 0.03
	)

	a, b, c := beginWithThree(s)
	s.Links.Deafen(a)
	s.Clients.AskSoon(a)
	s.Wait(followersAnswerWait)
	s.Links.Connect(b, c)
	if s.Round == 0 {
		s.Wait(earlyAnswerWait)
		s.Links.Release(b, a)
		s.Wait(arrivalWait)
		s.Links.Connect(b, c)
		readAtOldLeader(s, a, b, c)
		return
	}
	// Only the link of the follower is released, because the new leader's link also has messages of the new term.
	s.Links.Release(followerAfterElection(s, b, c), a)
	s.Confirm(s.Clients.Acknowledged())
	s.Wait(arrivalWait)
	s.Clients.Ask(a)
	s.Confirm(s.Nodes.StillLeads(a))
	s.Wait(staleAnswerWait)
}

// transferEndsLease tests that a transfer of the leadership ends the lease, because the voters grant their votes at
// once. In the first round A hears nothing from the beginning. That would stop a transfer which first needs an answer
// or a new connection, so in the second round A is cut off only when B campaigns, before B's request arrives. In the
// third, B is asked to campaign only when A has given up the transfer, and has renewed its lease with C.
func transferEndsLease(s *moves.Player) {
	// These times are in elections.
	const (
		// requestLife is how long the request for the transfer stays open.
		requestLife = 2
		// abortWait lets A give up the transfer, which it should do after one election timeout.
		abortWait = 1.25
	)

	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	term := s.Nodes.Term(b)
	s.Clients.Ask(a)
	switch s.Round {
	case 0:
		s.Links.Deafen(a)
		s.Leaders.Transfer(b, requestLife)
		awaitSuccessor(s, b, term, deafLimit)
	case 1:
		s.Links.DelayTo(a, s.Delays(1))
		s.Leaders.Transfer(b, requestLife)
		hasCampaigned := awaitSuccessor(s, b, term, requestLife)
		s.Confirm(s.Nodes.WithTerms(moves.Saw(hasCampaigned, "%s campaigned at the request for a transfer", b)))
	default:
		s.Links.Connect(a, c)
		s.Leaders.Transfer(b, requestLife)
		s.Wait(abortWait)
		s.Clients.Ask(a)
		s.Links.Deafen(a)
		awaitSuccessor(s, b, term, deafLimit)
	}
	s.Links.Connect(b, c)
	readAtOldLeader(s, a, b, c)
}

// deafLimit is how long B may take to campaign while A hears nothing, and so cannot renew its lease, in elections.
const deafLimit = 0.25

// awaitSuccessor reports whether a node has left a term within the time of some elections.
func awaitSuccessor(s *moves.Player, node string, term uint64, limit float64) bool {
	return s.Watch(limit, func() bool { return s.Nodes.Term(node) > term || s.Nodes.Leads(node) })
}

// These are the times of the rounds in which A gives up its transfer, in elections. A must not return to its lease
// then, because it cannot recall its request to campaign. In the third round of [transferEndsLease], B often times out
// first and then ignores that request, so these rounds do not depend on the timeout of B.
const (
	// briefTransfer is how long the transfer is requested. A later repetition would begin a new one.
	briefTransfer = 0.3
	// giveUpWait lets A give up the transfer, which it should do after one election timeout.
	giveUpWait = 2
)

// transferToMutedNode lets B campaign at once, and delivers its request for C's vote when A has given up.
func transferToMutedNode(s *moves.Player) {
	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	s.Links.Hold(b, a)
	s.Links.Hold(b, c)
	s.Leaders.Transfer(b, briefTransfer)
	s.Wait(giveUpWait)
	s.Clients.Ask(a)
	s.Links.Connect(b, c)
	readAtOldLeader(s, a, b, c)
}

// transferToPausedNode lets B read its request to campaign when A has given up. The request waits in the link until B
// is paused, because a request for a transfer may need the statuses of all nodes.
func transferToPausedNode(s *moves.Player) {
	// messageWait lets A send a message to B, in elections.
	const messageWait = 0.15

	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	term := s.Nodes.Term(b)
	s.Links.Hold(a, b)
	// A heartbeat precedes the request, and makes B a follower again if it asks for pre-votes after its pause.
	s.Wait(messageWait)
	s.Leaders.Transfer(b, briefTransfer)
	s.Wait(messageWait)
	pause := s.Faults.Inject(moves.Pause, b)
	s.Links.Release(a, b)
	s.Wait(giveUpWait)
	s.Clients.Ask(a)
	s.Links.Deafen(a)
	s.Faults.End(pause)
	awaitSuccessor(s, b, term, deafLimit)
	s.Links.Connect(b, c)
	readAtOldLeader(s, a, b, c)
}
