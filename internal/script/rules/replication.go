package rules

import (
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

var replication = []Rule{
	{
		Name: "follower-catches-up", Section: "paper 5.3", Script: followerCatchesUp,
		Statement: "A follower gets every entry that it has missed",
		Situation: "C lacks many committed writes",
		// The wipe comes last, because lost data can excuse a later violation.
		Sequels: []Sequel{
			{Option: stages.Option{Name: "idle-restart", Fault: moves.Kill}, script: restartWhileIdle},
			{Option: stages.Option{Name: "idle-wipe", Fault: moves.Wipe}, script: wipeWhileIdle, Promise: traits.EmptyNode},
		},
	},
	{
		Name: "log-is-repaired", Section: "paper 5.3", Script: logIsRepaired,
		Early:     true,
		Statement: "A follower's conflicting entries are replaced",
		Situation: "A has a tail that B and C lack, and these have committed a later write",
	},
	{
		Name: "overwritten-request", Section: "paper 5.3", Script: overwrittenRequest,
		Statement: "An overwritten request is not acknowledged",
		Situation: "A has a tail that B and C lack, and its clients have not given up when it is replaced",
	},
	{
		Name: "late-append", Section: "paper 5.5", Script: lateAppend,
		Early:     true,
		Statement: "A late append changes nothing",
		Situation: "An append of A's first term reaches C when that has newer entries",
	},
	{
		Name: "overtaken-append", Section: "paper, figure 2", Script: overtakenAppend, Rounds: 2,
		Statement: "An append that was overtaken removes nothing",
		Situation: "An append reaches C after one that has more entries",
		faults:    []moves.Kind{moves.LosePackets, moves.Delay, moves.Pause},
	},
	{
		Name: "lost-append", Section: "paper 5.5", Script: lostAppend,
		Early:     true,
		Statement: "An append that is lost is sent again",
		Situation: "C lacks committed writes, and the connection that carried them is lost",
		faults:    []moves.Kind{moves.Reset},
	},
}

// The leader changes meanwhile, so the new one must find out where the follower's log ends.
func followerCatchesUp(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(a, b)
	s.Confirm(s.Lacks(s.Write(a, backlog), c))
	s.Inspect(c, b)
}

// C returns after the last write, so only its answer to a heartbeat can tell A that it lags.
func restartWhileIdle(s *moves.Player) {
	a, _, c := three(s)
	down := s.Inject(moves.Kill, c)
	s.Write(a, 2*shortTail)
	s.Wait(1) // for A to give up sending them
	s.Confirm(missedWhileDown(c, 2*shortTail))
	s.End(down)
	s.Confirm(s.NeedIdleCatchUp(c))
}

// A believes that C has the whole log, and has no new entry that C could reject.
func wipeWhileIdle(s *moves.Player) {
	_, _, c := three(s)
	s.Confirm(s.TookEffect(s.Wipe(c)))
	s.Confirm(s.NeedIdleCatchUp(c))
}

// Two terms pass, so the leader's first append to A follows an index at which A has an entry of another term.
func logIsRepaired(s *moves.Player) {
	a, b, c, diverged := diverge(s, longTail, 1, s.Connect)
	s.Confirm(diverged)
	s.Write(b, shortTail)
	s.Inspect(a, c)
}

// Other entries are committed at the indexes for which A's clients still wait.
func overwrittenRequest(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(b, c)
	tail := s.Tail(a, shortTail)
	diverged := moves.All(s.Has(a, tail, 1), s.Lacks(tail, b, c))
	s.Write(s.Serve(b, c), 2*shortTail)
	s.Confirm(diverged, s.ClientsWait(tail))
	s.Heal()
	s.Wait(1)
	s.Read(s.Serve(a, b, c))
}

// The link from A to C keeps appends of A's first term, and delivers them when C has newer entries.
func lateAppend(s *moves.Player) {
	a, b, c, diverged := diverge(s, shortTail, 1, s.Connect)
	s.Confirm(diverged, unseenArrival("the late append"))
	s.Connect(a, b)
	s.Serve(b, a)
	s.Elect(a, c)
	s.Elect(c, b)
	s.Read(c)
}

// A lost packet delays only its own connection, so appends on other ones overtake it. On a single connection the delay
// has the same effect: a heartbeat that is sent before the answer to an append lacks the entries of that append. The
// pause keeps A from repairing what the late ones do to C, which alone has the last writes.
func overtakenAppend(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(a, c)
	losing := s.Inject(moves.LosePackets, c)
	s.Write(a, longTail)
	if s.Round == 1 {
		s.Delay()
		s.Write(a, 2*shortTail)
	}
	s.Inject(moves.Pause, a)
	s.Confirm(unseenArrival("an overtaken append"))
	s.Wait(0.1)
	s.End(losing)
	s.AwaitHealed(losing)
	s.Elect(c, b)
	s.Read(c)
}

// The leader stays, so no election resets what it believes to have sent. It then needs C for its quorum.
func lostAppend(s *moves.Player) {
	a, b, c := three(s)
	s.ConnectAndReset(a, b)
	s.Confirm(s.Lacks(s.Write(a, longTail), c))
	s.Connect(a, c)
	s.Serve(a, c)
	s.Elect(c, b)
	s.Read(c)
}
