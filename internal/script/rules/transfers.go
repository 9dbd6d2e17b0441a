package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// transfers has the rules for transfers of the leadership.
var transfers = []Rule{
	{
		Name:      "transfer-loses-nothing",
		Section:   "dissertation 3.10",
		Script:    transferLosesNothing,
		Statement: "A transfer to a node that lags loses nothing",
		Situation: "C lacks a committed write when the transfer to it is requested",
		Outline:   "Transfer to C while it lacks a write and more arrive.",
		faults:    []moves.Kind{moves.Delay, moves.Transfer},
	},
	{
		Name:            "failed-transfer-ends",
		Section:         "dissertation 3.10",
		Script:          failedTransferEnds,
		Rounds:          2,
		Statement:       "A leader gives up a transfer that fails",
		Situation:       "The cluster does not refuse a transfer to a node that is cut off",
		Outline:         "Transfer to an isolated node, write, and deliver the request late.",
		faults:          []moves.Kind{moves.Transfer},
		NeedsOnlyStatus: true,
	},
}

// transferLosesNothing tests that a transfer to a node that lags loses nothing. The transfer begins while C lacks
// committed entries, and further writes arrive during it.
func transferLosesNothing(s *moves.Player) {
	// requestLife is how long the request for the transfer stays open, in elections. It is generous, because the request
	// must not be given up while C catches up over slow links.
	const requestLife = 10

	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	s.Links.Delay()

	// Let C miss some writes. The connections are reset, because a link that only held the entries would deliver them
	// ahead of the request to campaign.
	s.Links.ConnectAndReset(a, b)
	s.Clients.Write(a, shortTail)
	s.Confirm(s.Logs.Lacks(leaveBehind(s, a, c), c))

	// Request the transfer, and send further writes both before and after C is connected again.
	s.Leaders.Transfer(c, requestLife)
	s.Clients.Offer(a)
	s.Links.Connect(a, b, c)
	s.Clients.Offer(a)

	// C must have every acknowledged write, and A must not answer a read from its old state.
	s.Leaders.AwaitVictory(c)
	leader := s.Leaders.Serve(c, b)
	s.Clients.Ask(a)
	s.Clients.Read(leader)
}

// failedTransferEnds tests that a leader gives up a transfer that fails. A leader takes no writes during a transfer,
// and this one can never complete. In the second round C has the whole log, so it is asked to campaign, but gets that
// request only after further commits.
func failedTransferEnds(s *moves.Player) {
	// These times are in elections.
	const (
		// requestLife is how long the request for the transfer stays open. A leader should give up a transfer after
		// about one election timeout.
		requestLife = 1
		// lateCampaignWait lets C act on the late request. If it is too short, the reads come before C's campaign.
		lateCampaignWait = 0.5
	)

	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	if s.Round == 0 {
		s.Clients.Write(a, 1)
	}

	// Request a transfer to the isolated C, and wait until the request has timed out.
	accepted := s.Leaders.Transfer(c, requestLife)
	s.Wait(requestLife)
	s.Confirm(accepted())

	// The other two must accept writes again.
	s.Clients.Write(s.Leaders.Serve(a, b), longTail)

	// Deliver what A has sent to C, and give C the time to act on it.
	s.Links.Connect(a, b, c)
	s.Wait(lateCampaignWait)
	s.Clients.Read(s.Leaders.Serve(a, b, c))
}
