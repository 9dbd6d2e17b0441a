package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// reads has the rules that keep reads linearizable.
var reads = []Rule{
	{
		Name:      "deposed-leader-read",
		Section:   "paper 8",
		Script:    deposedLeaderRead,
		Reads:     true,
		Repeats:   2,
		Early:     true,
		Statement: "A deposed leader serves no read",
		Situation: "A takes itself for the leader, and gets a read after its successor has committed a write",
	},
	{
		Name:      "paused-leader-read",
		Section:   "paper 8",
		Script:    pausedLeaderRead,
		Reads:     true,
		Statement: "Late heartbeats confirm no read after a pause",
		Situation: "A was paused as the leader, gets a read after its successor has committed, and then hears from C",
		faults:    []moves.Kind{moves.Pause},
	},
	{
		Name:      "new-leader-read",
		Section:   "paper 8",
		Script:    newLeaderRead,
		Timed:     true,
		Reads:     true,
		Repeats:   2,
		Statement: "A new leader reads only after its first commit",
		Situation: "B has a write that C lacks, and is cut off from A before it hears of the commit",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "follower-read",
		Section:   "dissertation 6.4",
		Script:    followerRead,
		Reads:     true,
		Statement: "A follower that lags serves no old value",
		Situation: "C lacks a committed write, and gets reads of it",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "restarted-node-read",
		Section:   "paper 8",
		Script:    restartedNodeRead,
		Repeats:   3,
		Reads:     true,
		Statement: "A node reads only after it has replayed its log",
		Situation: "All nodes have crashed after a write, and get reads from their restart on",
		faults:    []moves.Kind{moves.Delay, moves.Kill},
	},
	{
		Name:      "lease-ignores-wall-clock",
		Section:   "dissertation 6.4.1",
		Script:    leaseIgnoresWallClock,
		Reads:     true,
		Early:     true,
		Statement: "A read lease does not depend on the wall clock",
		Situation: "A's clock is set back just after it is cut off, and its successor commits a write",
		faults:    []moves.Kind{moves.ClockBack},
	},
}

// deposedLeaderRead tests that a deposed leader serves no read. A leader that checks its quorum steps down soon, so the
// read follows the new leader's first write at once.
func deposedLeaderRead(s *moves.Player) {
	a, b, c := three(s)
	s.Links.Connect(b, c)
	s.Leaders.Serve(b, c)
	s.Confirm(s.Clients.Acknowledged())
	s.Clients.Ask(a)
	s.Confirm(s.Nodes.StillLeads(a))
	s.Wait(0.25)
}

// pausedLeaderRead tests that late heartbeats confirm no read after a pause. A wakes up to a read, and then to answers
// that its followers gave while it still led.
func pausedLeaderRead(s *moves.Player) {
	a, b, c := three(s)
	first := s.Nodes.Term(a)
	s.Links.Deafen(a)
	s.Clients.Ask(a)
	s.Wait(0.15)
	led := s.Nodes.StillLeads(a)
	pause := s.Faults.Inject(moves.Pause, a)
	s.Links.Connect(b, c)
	if s.Leaders.Serve(b, c) == c {
		c = b
	}
	s.Confirm(led, s.Clients.Acknowledged())
	s.Clients.Ask(a)
	s.Faults.End(pause)
	s.Clients.Ask(a)
	s.Links.Connect(a, c)
	s.Wait(0.5)
	heard := s.Watch(1, func() bool { return s.Nodes.Term(a) > first || first == 0 })
	s.Confirm(s.Nodes.WithTerms(moves.Saw(heard, "the former leader left its term when a link returned")))
}

// newLeaderRead tests that a new leader reads only after its first commit. B has the last write, but has not heard of
// its commit. Its own first commit takes a while, because C lags by several batches. So a read that C forwards is
// confirmed before that commit too.
func newLeaderRead(s *moves.Player) {
	a, b, c := three(s)
	s.Links.Connect(a, b)
	s.Clients.Write(a, backlog)
	s.Links.Delay()
	last := s.Clients.Write(a, 1)
	s.Links.Connect(b, c)
	s.Confirm(s.Logs.Lacks(last, c), s.Clients.CutInTime())
	s.Clients.AskUntilAnswered(b, c)
}

// followerRead tests that a follower that lags serves no old value. B is asked before it hears of the commit. C is
// asked before and after its timeout, and while it catches up.
func followerRead(s *moves.Player) {
	a, b, c := three(s)
	s.Links.Delay()
	last := leaveBehind(s, a, c)
	s.Confirm(s.Clients.Acknowledged())
	s.Clients.Ask(b)
	s.Confirm(s.Logs.Lacks(last, c))
	s.Clients.Ask(c)
	s.Wait(1.5)
	s.Clients.Ask(c)
	s.Links.Connect(a, b, c)
	s.Clients.Ask(c)
	s.Wait(1)
}

// restartedNodeRead tests that a node reads only after it has replayed its log. The commit index need not be durable,
// so after a restart no node knows how much of its log to apply.
func restartedNodeRead(s *moves.Player) {
	a, b, c := three(s)
	s.Links.Delay()
	s.Clients.Write(a, 1)
	restartAll(s, moves.Kill, a, b, c)
	s.Clients.AskUntilAnswered(a, b, c)
}

// leaseIgnoresWallClock tests that a read lease does not depend on the wall clock. The clock changes after the last
// renewal of the lease, which by that clock then lasts a minute longer.
func leaseIgnoresWallClock(s *moves.Player) {
	a, b, c := three(s)
	s.Clients.Ask(a)
	s.Links.Connect(b, c)
	inTime := s.Links.FollowedCut(s.Faults.Inject(moves.ClockBack, a), 0.2)
	s.Leaders.Serve(b, c)
	s.Confirm(inTime, s.Clients.Acknowledged())
	s.Clients.Ask(a)
	s.Wait(0.25)
}
