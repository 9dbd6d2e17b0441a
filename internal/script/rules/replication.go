package rules

import (
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// replication has the rules that say how followers get the log.
var replication = []Rule{
	{
		Name:      "follower-catches-up",
		Section:   "paper 5.3",
		Script:    followerCatchesUp,
		Urgent:    true,
		Statement: "A follower gets every entry that it has missed",
		Situation: "C lacks many committed writes",
		Outline:   "Let C miss 160 writes and an election, and make it the leader.",
		// The wipe comes last, because lost data can excuse a later violation.
		Sequels: []Sequel{
			{
				Name: "rejoin", Fault: moves.Partition, script: rejoinAfterCampaign,
				Outline: "C is isolated until it has campaigned, and must then rejoin without another fault.",
			},
			{
				Name: "idle-restart", Fault: moves.Kill, script: restartWhileIdle,
				Outline: "C misses a few writes, and restarts after the last one. Only state or status.commit can show that " +
					"it catches up.",
			},
			{
				Name: "idle-wipe", Fault: moves.Wipe, script: wipeWhileIdle, Promise: declared.EmptyNode,
				Outline: "C restarts without its data while nobody writes.",
			},
		},
	},
	{
		Name:      "log-is-repaired",
		Section:   "paper 5.3",
		Script:    logIsRepaired,
		Early:     true,
		Statement: "A follower's conflicting entries are replaced",
		Situation: "A has a tail that B and C lack, and these have committed a later write",
		Outline:   "Leave a tail at A, commit in later terms, and make A the leader.",
	},
	{
		Name:      "overwritten-request",
		Section:   "paper 5.3",
		Script:    overwrittenRequest,
		Statement: "An overwritten request is not acknowledged",
		Situation: "A has a tail that B and C lack, and its clients have not given up when it is replaced",
		Outline:   "Replace A's tail while its clients still wait.",
	},
	{
		Name:      "late-append",
		Section:   "paper 5.5",
		Script:    lateAppend,
		Early:     true,
		Statement: "A late append changes nothing",
		Situation: "An append of A's first term reaches C when that has newer entries",
		Outline: "Deliver appends of A's first term when it campaigns again. A correct node keeps no trace of a late " +
			"message, so the rule is at best unconfirmed.",
	},
	{
		Name:      "overtaken-append",
		Section:   "paper, figure 2",
		Script:    overtakenAppend,
		Rounds:    2,
		Statement: "An append that was overtaken removes nothing",
		Situation: "An append reaches C after one that has more entries",
		Outline: "Lose and delay packets while only A and C commit, pause A, and make C the leader. A correct node " +
			"keeps no trace of a late message, so the rule is at best unconfirmed.",
		faults: []moves.Kind{moves.LosePackets, moves.Delay, moves.Pause},
	},
	{
		Name:      "lost-append",
		Section:   "paper 5.5",
		Script:    lostAppend,
		Early:     true,
		Statement: "An append that is lost is sent again",
		Situation: "C lacks committed writes, and the connection that carried them is lost",
		Outline:   "Lose the appends to C with their connection, and connect only A and C.",
		faults:    []moves.Kind{moves.Reset},
	},
}

// followerCatchesUp tests that a follower gets every entry that it has missed. The leader changes meanwhile, so the new
// one must find out where the follower's log ends.
func followerCatchesUp(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	s.Confirm(s.Logs.Lacks(s.Clients.Write(a, backlog), c))
	s.Leaders.Inspect(c, b)
}

// rejoinAfterCampaign lets C return after it has campaigned, which gives it a higher term unless it has PreVote. No
// further fault follows, because an election would repair a follower that the leader no longer reaches.
func rejoinAfterCampaign(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	s.Confirm(s.Logs.Lacks(s.Clients.Write(a, shortTail), c))
	s.Wait(campaignWait)
	s.Heal()
	s.Confirm(s.Snapshots.NeedRejoin(c))
}

// restartWhileIdle lets C return after the last write, so that only its answer to a heartbeat can tell A that it lags.
func restartWhileIdle(s *moves.Player) {
	const missed = 2 * shortTail
	// giveUpWait lets A give up sending the missed writes, in elections. If it is too short, a retry brings them to C.
	const giveUpWait = 1

	a, _, c := beginWithThree(s)
	down := s.Faults.Inject(moves.Kill, c)
	s.Clients.Write(a, missed)
	s.Wait(giveUpWait)
	s.Confirm(missedWhileDown(c, missed))
	s.Faults.End(down)
	s.Confirm(s.Snapshots.NeedIdleCatchUp(c))
}

// wipeWhileIdle lets C lose its data. A believes that C has the whole log, and has no new entry that C could reject.
func wipeWhileIdle(s *moves.Player) {
	_, _, c := beginWithThree(s)
	s.Confirm(s.Faults.TookEffect(s.Disks.Wipe(c)))
	s.Confirm(s.Snapshots.NeedIdleCatchUp(c))
}

// logIsRepaired tests that a follower's conflicting entries are replaced. Two terms pass, so the leader's first append
// to A follows an index at which A has an entry of another term.
func logIsRepaired(s *moves.Player) {
	a, b, c, diverged := diverge(s, longTail, anyPartOfTail, s.Links.Connect)
	s.Confirm(diverged)
	s.Clients.Write(b, shortTail)
	s.Leaders.Inspect(a, c)
}

// overwrittenRequest tests that an overwritten request is not acknowledged. Other entries are committed at the indexes
// for which A's clients still wait.
func overwrittenRequest(s *moves.Player) {
	// replacementWait lets A's tail be replaced, and lets A answer the waiting clients, in elections. If it is too short,
	// a wrong acknowledgement may come only after the reads that would reveal it.
	const replacementWait = 1

	a, b, c := beginWithThree(s)
	s.Links.Connect(b, c)
	tail := s.Clients.Tail(a, shortTail)
	diverged := moves.All(s.Logs.Has(a, tail, anyPartOfTail), s.Logs.Lacks(tail, b, c))

	// Commit more writes than the tail has, so that each of its indexes gets another entry.
	s.Clients.Write(s.Leaders.Serve(b, c), 2*shortTail)
	s.Confirm(diverged, s.Clients.ClientsWait(tail))
	s.Heal()
	s.Wait(replacementWait)
	s.Clients.Read(s.Leaders.Serve(a, b, c))
}

// lateAppend tests that a late append changes nothing. The link from A to C keeps appends of A's first term, and
// delivers them when C has newer entries.
func lateAppend(s *moves.Player) {
	a, b, c, diverged := diverge(s, shortTail, anyPartOfTail, s.Links.Connect)
	s.Confirm(diverged, unseenArrival("the late append"))

	// Repair A's log while its link to C stays cut.
	s.Links.Connect(a, b)
	s.Leaders.Serve(b, a)

	// Connecting A to C delivers the old appends. Then make C the leader, so that the reads show its log.
	s.Leaders.Elect(a, c)
	s.Leaders.ElectAndRead(c, b)
}

// overtakenAppend tests that an append that was overtaken removes nothing. In the first round packets to C are lost,
// which delays only their own connection, so that appends on other connections overtake them. The second round adds a
// delay for systems with a single connection: a heartbeat that is sent before the answer to an append lacks the entries
// of that append.
func overtakenAppend(s *moves.Player) {
	// lateArrivalWait is how long packets are still lost after A is paused, in elections. The value comes from
	// experience. It lets the appends that are on their way arrive before the lost ones are let through.
	const lateArrivalWait = 0.1

	a, b, c := beginWithThree(s)
	s.Links.Connect(a, c)
	losing := s.Faults.Inject(moves.LosePackets, c)
	s.Clients.WriteSome(a, longTail)
	if s.Round == 1 {
		s.Links.Delay()
		s.Clients.WriteSome(a, 2*shortTail)
	}

	// Pause A, so that it cannot repair what the late appends do to C, and let them arrive.
	s.Faults.Inject(moves.Pause, a)
	s.Confirm(unseenArrival("an overtaken append"))
	s.Wait(lateArrivalWait)
	s.Faults.End(losing)
	s.Faults.AwaitHealed(losing)

	// B lacks the last writes, so the reads show whether C has kept them.
	s.Leaders.ElectAndRead(c, b)
}

// lostAppend tests that an append that is lost is sent again. A remains the leader, so no election resets what it
// believes to have sent to C. A then needs C for its quorum.
func lostAppend(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.ConnectAndReset(a, b)
	s.Confirm(s.Logs.Lacks(s.Clients.Write(a, longTail), c))
	s.Leaders.Gather(a, c)
	s.Leaders.ElectAndRead(c, b)
}
