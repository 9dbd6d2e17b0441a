package rules

import "github.com/capsize-raft/capsize/internal/run/moves"

var replication = []Rule{
	{
		Name: "follower-catches-up", Section: "paper 5.3", Script: followerCatchesUp,
		Early:     true,
		Statement: "A follower gets every entry that it has missed",
	},
	{
		Name: "log-is-repaired", Section: "paper 5.3", Script: logIsRepaired,
		Early:     true,
		Statement: "A follower's conflicting entries are replaced",
	},
	{
		Name: "overwritten-request", Section: "paper 5.3", Script: overwrittenRequest,
		Statement: "An overwritten request is not acknowledged",
	},
	{
		Name: "late-append", Section: "paper 5.5", Script: lateAppend,
		Early:     true,
		Statement: "A late append changes nothing",
	},
	{
		Name: "overtaken-append", Section: "paper, figure 2", Script: overtakenAppend, Rounds: 2,
		Statement: "An append that was overtaken removes nothing",
		faults:    []moves.Kind{moves.LosePackets, moves.Pause},
	},
	{
		Name: "lost-append", Section: "paper 5.5", Script: lostAppend,
		Early:     true,
		Statement: "An append that is lost is sent again",
		faults:    []moves.Kind{moves.Reset},
	},
}

// The leader changes meanwhile, so the new one must find out where the follower's log ends.
func followerCatchesUp(s *moves.Stage) {
	a, b, c := three(s)
	s.Connect(a, b)
	s.Write(a, backlog)
	s.Inspect(c, b)
}

// Two terms pass, so the leader's first append to A follows an index at which A has an entry of another term.
func logIsRepaired(s *moves.Stage) {
	a, b, c := diverge(s, longTail, s.Connect)
	s.Write(b, shortTail)
	s.Inspect(a, c)
}

// Other entries are committed at the indexes for which A's clients still wait.
func overwrittenRequest(s *moves.Stage) {
	a, b, c := three(s)
	s.Connect(b, c)
	s.Tail(a, shortTail)
	s.Write(s.Serve(b, c), 2*shortTail)
	s.Heal()
	s.Wait(1)
	s.Read(s.Serve(a, b, c))
}

// The link from A to C keeps appends of A's first term, and delivers them when C has newer entries.
func lateAppend(s *moves.Stage) {
	a, b, c := diverge(s, shortTail, s.Connect)
	s.Connect(a, b)
	s.Serve(b, a)
	s.Elect(a, c)
	s.Elect(c, b)
	s.Read(c)
}

// A lost packet delays only its own connection, so appends on other ones overtake it. The pause keeps A from repairing
// what the late ones do to C, which alone has the last writes.
func overtakenAppend(s *moves.Stage) {
	a, b, c := three(s)
	s.Connect(a, c)
	losing := s.Inject(moves.LosePackets, c)
	s.Write(a, longTail)
	s.Inject(moves.Pause, a)
	s.End(losing)
	s.AwaitHealed(losing)
	s.Elect(c, b)
	s.Read(c)
}

// The leader stays, so no election resets what it believes to have sent. It then needs C for its quorum.
func lostAppend(s *moves.Stage) {
	a, b, c := three(s)
	s.ConnectAndReset(a, b)
	s.Write(a, longTail)
	s.Connect(a, c)
	s.Serve(a, c)
	s.Elect(c, b)
	s.Read(c)
}
