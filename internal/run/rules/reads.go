package rules

import "github.com/capsize-raft/capsize/internal/run/moves"

var reads = []Rule{
	{
		Name: "deposed-leader-read", Section: "paper 8", Script: deposedLeaderRead, Reads: true, Rounds: 2,
		Early:     true,
		Statement: "A deposed leader serves no read",
	},
	{
		Name: "paused-leader-read", Section: "paper 8", Script: pausedLeaderRead, Reads: true,
		Statement: "Late heartbeats confirm no read after a pause",
		faults:    []moves.Kind{moves.Pause},
	},
	{
		Name: "new-leader-read", Section: "paper 8", Script: newLeaderRead, Timed: true, Reads: true, Rounds: 2,
		Statement: "A new leader reads only after its first commit",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "follower-read", Section: "dissertation 6.4", Script: followerRead, Reads: true,
		Statement: "A follower that lags serves no old value",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "restarted-node-read", Section: "paper 8", Script: restartedNodeRead, Rounds: 3, Reads: true,
		Statement: "A node reads only after it has replayed its log",
		faults:    []moves.Kind{moves.Delay, moves.Kill},
	},
	{
		Name: "lease-ignores-wall-clock", Section: "dissertation 6.4.1", Script: leaseIgnoresWallClock, Reads: true,
		Early:     true,
		Statement: "A read lease does not depend on the wall clock",
		faults:    []moves.Kind{moves.ClockBack},
	},
}

// A leader that checks its quorum steps down soon, so the read follows the new leader's first write at once.
func deposedLeaderRead(s *moves.Stage) {
	a, b, c := three(s)
	s.Connect(b, c)
	s.Serve(b, c)
	s.Ask(a)
	s.Wait(0.25)
}

// A wakes up to a read, and then to answers that its followers gave while it still led.
func pausedLeaderRead(s *moves.Stage) {
	a, b, c := three(s)
	s.Deafen(a)
	s.Ask(a)
	s.Wait(0.15)
	pause := s.Inject(moves.Pause, a)
	s.Connect(b, c)
	if s.Serve(b, c) == c {
		c = b
	}
	s.Ask(a)
	s.End(pause)
	s.Ask(a)
	s.Connect(a, c)
	s.Wait(0.5)
}

// B has the last write, but has not heard of its commit. Its own first commit takes a while, because C lags.
func newLeaderRead(s *moves.Stage) {
	a, b, c := three(s)
	s.Connect(a, b)
	s.Write(a, longTail)
	s.Delay()
	s.Write(a, 1)
	s.Connect(b, c)
	s.AskUntilAnswered(b, c)
}

// B is asked before it hears of the commit. C is asked before and after its timeout, and while it catches up.
func followerRead(s *moves.Stage) {
	a, b, c := three(s)
	s.Delay()
	leaveBehind(s, a, c)
	s.Ask(b)
	s.Ask(c)
	s.Wait(1.5)
	s.Ask(c)
	s.Connect(a, b, c)
	s.Ask(c)
	s.Wait(1)
}

// The commit index need not be durable, so after a restart no node knows how much of its log to apply.
func restartedNodeRead(s *moves.Stage) {
	a, b, c := three(s)
	s.Delay()
	s.Write(a, 1)
	s.Restart(moves.Kill, a, b, c)
	s.AskUntilAnswered(a, b, c)
}

// The clock changes after the last renewal of the lease, which by that clock then lasts a minute longer.
func leaseIgnoresWallClock(s *moves.Stage) {
	a, b, c := three(s)
	s.Ask(a)
	s.Connect(b, c)
	s.Inject(moves.ClockBack, a)
	s.Serve(b, c)
	s.Ask(a)
	s.Wait(0.25)
}
