package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

var transfers = []Rule{
	{
		Name: "transfer-loses-nothing", Section: "dissertation 3.10", Script: transferLosesNothing,
		Statement: "A transfer to a node that lags loses nothing",
		Situation: "C lacks a committed write when the transfer to it is requested",
		faults:    []moves.Kind{moves.Delay, moves.Transfer},
	},
	{
		Name: "failed-transfer-ends", Section: "dissertation 3.10", Script: failedTransferEnds, Rounds: 2,
		Statement: "A leader gives up a transfer that fails",
		Situation: "The cluster does not refuse a transfer to a node that is cut off",
		faults:    []moves.Kind{moves.Transfer},
	},
}

// The transfer begins while C lacks committed entries, and further writes arrive during it.
func transferLosesNothing(s *moves.Player) {
	s.NeedRoles()
	a, b, c := three(s)
	s.Delay()
	s.ConnectAndReset(a, b) // a link that holds the missing entries delivers them ahead of the request to campaign
	s.Write(a, shortTail)
	s.Confirm(s.Lacks(leaveBehind(s, a, c), c))
	s.Transfer(c, 10)
	s.Offer(a)
	s.Connect(a, b, c)
	s.Offer(a)
	s.AwaitVictory(c)
	leader := s.Serve(c, b)
	s.Ask(a)
	s.Read(leader)
}

// A leader takes no writes during a transfer, and this one can never complete. In the second round C has the whole log,
// so it is asked to campaign, but gets that request only after further commits.
func failedTransferEnds(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(a, b)
	if s.Round == 0 {
		s.Write(a, 1)
	}
	accepted := s.Transfer(c, 1)
	s.Wait(1)
	s.Confirm(accepted())
	s.Write(s.Serve(a, b), longTail)
	s.Connect(a, b, c)
	s.Wait(0.5)
	s.Read(s.Serve(a, b, c))
}
