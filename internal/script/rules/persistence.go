package rules

import (
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

var persistence = []Rule{
	{
		Name: "log-survives-restart", Section: "paper, figure 2", Script: logSurvives(moves.Kill),
		Early:     true,
		Statement: "The log survives a restart of all nodes",
		Situation: "All nodes crash after an acknowledgement",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name: "log-survives-power-loss", Section: "paper, figure 2", Script: logSurvives(moves.PowerLoss),
		Early:     true,
		Statement: "The log survives a power failure of all nodes",
		Situation: "The power of all nodes fails after an acknowledgement",
		faults:    []moves.Kind{moves.PowerLoss},
	},
	{
		Name: "follower-syncs-first", Section: "paper, figure 2", Script: followerSyncsFirst, Repeats: 2,
		Statement: "A follower syncs before it acknowledges",
		Situation: "C lacks a write, and B's power fails sooner after the acknowledgement than an fsync takes",
		faults:    []moves.Kind{moves.SlowSync, moves.PowerLoss},
		Sequels:   []Sequel{{Option: stages.Option{Name: "stalled-sync", Fault: moves.StalledSync}, script: stallPastRetry}},
	},
	{
		Name: "leader-syncs-first", Section: "dissertation 10.2.1", Script: leaderSyncsFirst, Repeats: 2,
		Statement: "A leader counts itself only after its sync",
		Situation: "C lacks a write, and A's power fails sooner after the acknowledgement than an fsync takes",
		faults:    []moves.Kind{moves.SlowSync, moves.PowerLoss},
	},
	{
		Name: "failed-sync", Section: "dissertation 3.8", Script: failedSync, Rounds: 2, Early: true,
		Statement: "A failed fsync neither counts nor denies a write",
		Situation: "An fsync of A fails while it gets writes",
		faults:    []moves.Kind{moves.FailedSync, moves.PowerLoss},
	},
	{
		Name: "vote-survives-restart", Section: "paper, figure 2", Script: voteSurvives(moves.Kill), Repeats: 2,
		Timed:     true,
		Statement: "A vote survives a restart",
		Situation: "A voter restarts, and another candidate is in the term of its vote",
		faults:    []moves.Kind{moves.Delay, moves.Pause, moves.Kill},
	},
	{
		Name: "vote-survives-power-loss", Section: "paper, figure 2", Script: voteSurvives(moves.PowerLoss), Repeats: 2,
		Timed:     true,
		Statement: "A vote survives a power failure",
		Situation: "The power of a voter fails, and another candidate is in the term of its vote",
		faults:    []moves.Kind{moves.Delay, moves.Pause, moves.Kill, moves.PowerLoss},
	},
	{
		Name: "term-survives-restart", Section: "paper, figure 2", Script: termSurvivesRestart, Timed: true,
		Rounds:    2,
		Statement: "A term survives a restart",
		Situation: "A node reports its term before a crash, and again before it hears from another node",
		faults:    []moves.Kind{moves.Delay, moves.Pause, moves.Kill},
	},
	{
		Name: "crash-in-term-write", Section: "paper, figure 2", Script: crashInElection(asCandidate),
		Rounds:    crashPoints,
		Statement: "A crash while a candidate stores its term keeps the old one",
		Situation: "A follower loses its leader, and crashes at one of its next writes or fsyncs",
		faults:    []moves.Kind{moves.Pause, moves.Kill, moves.CrashAtWrite, moves.PowerLossAtSync},
	},
	{
		Name: "crash-in-vote-write", Section: "paper, figure 2", Script: crashInElection(asVoter),
		Rounds:    crashPoints,
		Statement: "A crash while a node stores its vote keeps its term",
		Situation: "A leader restarts, and crashes at one of its next writes or fsyncs",
		faults:    []moves.Kind{moves.Pause, moves.Kill, moves.CrashAtWrite, moves.PowerLossAtSync},
	},
	{
		Name: "repair-survives-restart", Section: "paper 5.3", Script: repairSurvivesRestart,
		Early:     true,
		Statement: "Replaced entries do not return at a restart",
		Situation: "A crashes after its long tail has been replaced",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name: "torn-write", Section: "dissertation 3.8", Script: tornWrite, Rounds: 2,
		Early:     true,
		Statement: "A node recovers from an incomplete write",
		Situation: "B writes nothing after a torn write, and later loses its power at an fsync",
		faults:    []moves.Kind{moves.TornWrite, moves.PowerLossAtSync, moves.Kill},
	},
}

func logSurvives(crash moves.Kind) func(*moves.Player) {
	return func(s *moves.Player) {
		a, b, c := three(s)
		s.Write(a, longTail)
		restartAll(s, crash, a, b, c)
		s.Read(s.Serve(a, b, c))
	}
}

// restartAll crashes nodes after an acknowledgement, confirms that as the situation, and lets them start again.
func restartAll(s *moves.Player, kind moves.Kind, nodes ...string) {
	crash := s.Inject(kind, nodes...)
	s.Confirm(s.Acknowledged(), s.TookEffect(crash))
	s.End(crash)
}

func followerSyncsFirst(s *moves.Player) {
	a, b, c := three(s)
	onlyCopyLosesPower(s, a, b, c)
}

// B's fsync stalls while A sends the append again, or a heartbeat after it. Neither has a new entry for which B would
// wait, and yet B must not acknowledge the first one. A second write would give B such an entry, so there is none.
func stallPastRetry(s *moves.Player) {
	const retryLimit = 3 // elections
	a, b, c := three(s)
	s.Connect(a, b)
	stall := s.SetTrap(moves.StalledSync, b, 1)
	last := s.TryWrite(a, retryLimit)
	failure := s.Crash(moves.PowerLoss, b)
	s.Confirm(s.Lacks(last, c), s.Affected(stall))
	s.Connect(b, c)
	s.End(stall.Fault)
	s.AwaitHealed(stall.Fault)
	s.End(failure)
	s.Read(s.Serve(b, c))
}

func leaderSyncsFirst(s *moves.Player) {
	a, _, c := three(s)
	onlyCopyLosesPower(s, a, a, c)
}

// onlyCopyLosesPower commits a write without one node. Of the two that have it, the holder loses its power at the
// acknowledgement, and the other one is cut off.
func onlyCopyLosesPower(s *moves.Player, leader, holder, absent string) {
	slow := s.SlowDown(holder, leader)
	s.Connect(s.Others(absent)...)
	s.Wait(0.5) // or an earlier fsync, which is still delayed, would make the next write durable too
	last := s.Write(leader, 1)
	failure := s.Inject(moves.PowerLoss, holder)
	s.Confirm(s.Lacks(last, absent), s.Followed(failure, s.SyncDelay()))
	s.Connect(holder, absent)
	s.End(slow)
	s.End(failure)
	s.Read(s.Serve(holder, absent))
}

// Only B may have the last writes. They are lost in the first round, so A must not have acknowledged them. They are
// committed in the second round, so it must not have denied them.
func failedSync(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(a, b)
	failing := s.InjectAtWrite(moves.FailedSync, a, a)
	s.Confirm(s.TookEffect(failing))
	s.Wait(0.1)
	failure := s.Crash(moves.PowerLoss, a)
	survivor := []string{a, b}[s.Round]
	s.Connect(survivor, c)
	s.End(failing)
	s.End(failure)
	s.Read(s.Serve(survivor, c))
}

// C sleeps through an election. It wakes up as the voter restarts, so it is the first to campaign, and does so in the
// term in which the voter has voted already.
func voteSurvives(crash moves.Kind) func(*moves.Player) {
	return func(s *moves.Player) {
		s.NeedTerms()
		a, b, c := three(s)
		first := s.Term(a)
		delay := s.Delay()
		down := s.Inject(moves.Kill, a)
		s.Wait(0.1)
		pause := s.Inject(moves.Pause, c)
		waiting := s.Inject(moves.Pause, b)
		s.Connect(a, b)
		restartAndAwait(s, down, a)
		s.End(waiting)
		winner, voter := s.StopAtVictory(a, b)
		s.Expect(s.Term(winner) == first+1, "the election took more than one term")
		s.Offer(winner)
		s.End(delay)
		failure := s.Inject(crash, voter)
		s.Confirm(moves.Seen("%s won term %d with the vote of %s", winner, first+1, voter), s.TookEffect(failure))
		s.Connect(voter, c)
		restartAndAwait(s, failure, voter)
		campaignFirst(s, c, pause, voter, first+1)
		s.Read(s.Serve(c, voter))
	}
}

// campaignFirst ends the pause of a candidate, and stops the voter until the candidate has had the time to reach a
// term. With PreVote it reaches that only when the voter answers.
func campaignFirst(s *moves.Player, candidate string, pause *moves.Fault, voter string, term uint64) {
	s.Expect(s.Term(voter) <= term, "%s campaigned before %s could", voter, candidate)
	waiting := s.Inject(moves.Pause, voter)
	s.End(pause)
	isInTerm := func() bool { return s.Term(candidate) == term }
	s.Watch(0.75, isInTerm)
	s.End(waiting)
	s.Expect(s.Watch(2, isInTerm), "%s was not seen in the term of the vote", candidate)
	s.Wait(0.05) // for its request to arrive
	s.Confirm(moves.Saw(isInTerm() && s.Term(voter) == term, "another candidate and the voter were both in that term"))
}

// A node learns a term either from a candidate or from a leader.
func termSurvivesRestart(s *moves.Player) {
	s.NeedRoles()
	if s.Round == 0 {
		restartVoter(s)
	} else {
		restartLatecomer(s)
	}
}

// C is down during an election, and has nobody to learn the term from after its second restart.
func restartLatecomer(s *moves.Player) {
	a, b, c := three(s)
	down := s.Inject(moves.Kill, c)
	s.Restart(moves.Kill, a)
	leader := s.Serve(a, b)
	s.End(down)
	s.Connect(leader, c)
	used := s.Term(s.Serve(leader, c))
	s.Connect()
	restartAlone(s, c, used)
}

// restartAlone restarts a node that hears from no other one, and lets the history have its term before and after that.
// The node has answered another one in the term used.
func restartAlone(s *moves.Player, node string, used uint64) {
	s.KeepTerm(node)
	before := s.AwaitRecordedTerm(node)
	down := s.Inject(moves.Kill, node)
	s.Confirm(s.WithTerms(moves.Seen("%s was in term %d before its crash", node, before)))
	s.End(down)
	s.Watch(4, func() bool { return s.Status(node).Up }) // a JVM may need several elections to start
	if after := s.AwaitRecordedTerm(node); after > 0 {
		s.Confirm(moves.Seen("%s is in term %d after its restart", node, after))
		s.ForbidLowerTerm(node, used, after)
	} else {
		s.Confirm(moves.Hidden("a status that a node gives without a quorum would show its term after the restart"))
	}
}

// A voter that forgets its term follows A again, although the winner can overwrite what these two commit.
func restartVoter(s *moves.Player) {
	a, b, c := three(s)
	delay := s.Delay()
	pause := s.Inject(moves.Pause, a)
	s.Connect(b, c)
	winner, voter := s.StopAtVictory(b, c)
	used := s.Term(winner)
	s.Tail(winner, 1)
	s.End(delay)
	restartAlone(s, voter, used)
	s.Connect(a, voter)
	s.End(pause)
	s.Serve(a, voter)
	s.Connect(winner, voter)
	s.Read(s.Serve(winner, voter))
}

// electionRole is the part that a node is likely to have in an election.
type electionRole int

const (
	asCandidate electionRole = iota
	asVoter
)

// crashPoints is the number of rounds of [crashPoint].
const crashPoints = 5

// crashPoint returns the crash of a round: at each of the first three writes, at the first fsync, and at a later write
// or fsync, which differs when a search repeats the rule.
func crashPoint(s *moves.Player) moves.Kind {
	switch {
	case s.Round < 3:
		return moves.CrashAtWrite.With("writes", s.Round+1)
	case s.Round == 3:
		return moves.PowerLossAtSync
	case s.Random.IntN(2) == 0:
		return moves.CrashAtWrite.With("writes", 4+s.Random.IntN(9))
	}
	return moves.PowerLossAtSync.With("fsyncs", 2+s.Random.IntN(5))
}

// A sleeps through one election, and a node crashes during the next one. If it has lost its term, it reports a lower
// one, and lets A replace what was committed meanwhile. The node that has restarted last is the last to time out, so it
// is the voter.
func crashInElection(role electionRole) func(*moves.Player) {
	return func(s *moves.Player) {
		a, b, c := three(s)
		pause := s.Inject(moves.Pause, a)
		s.ConnectAndReset(b, c)
		leader := s.Serve(b, c)
		victim, other := leader, s.Others(a, leader)[0]
		if role == asCandidate {
			victim, other = other, victim
		}
		used := s.Term(victim)
		s.KeepTerm(victim)
		down := s.Inject(moves.Kill, leader)
		if role == asVoter {
			waiting := s.Inject(moves.Pause, other)
			restartAndAwait(s, down, victim)
			s.End(waiting)
		}
		s.End(down)
		crash := s.InjectInElection(crashPoint(s), victim, other)
		s.Confirm(s.TookEffect(crash))
		s.ConnectAndReset()
		s.End(crash)
		s.Watch(3, func() bool { return used == 0 || s.Term(victim) > 0 }) // term 0 may mean that it is still starting
		if after := s.AwaitRecordedTerm(victim); after > 0 {
			s.ForbidLowerTerm(victim, used, after)
		}
		s.Connect(a, victim)
		s.End(pause)
		s.Read(s.Serve(a, victim))
	}
}

// restartAndAwait returns as soon as the node reports a status again, so before it campaigns. It does not wait long,
// because some systems, such as etcd, report none until they have a quorum.
func restartAndAwait(s *moves.Player, crash *moves.Fault, node string) {
	s.End(crash)
	s.Watch(1, func() bool { return s.Status(node).Up })
}

// Fewer entries replace A's tail than it had, so its file must really become shorter. A has missed the request for its
// vote, so it learns the new term from the leader.
func repairSurvivesRestart(s *moves.Player) {
	a, b, c, diverged := diverge(s, longTail, longTail/2, s.ConnectAndReset)
	s.Connect(a, b)
	s.Serve(b, a)
	s.Connect()
	s.Confirm(diverged)
	s.Restart(moves.Kill, a)
	s.Elect(a, c)
	s.Read(a)
}

// A power failure seldom tears a short record, so the first round waits for a write that crosses the end of a sector.
// No later write succeeds, because a node that survived the error could repair the record, which a crash prevents.
// The second restart shows whether the node has appended behind the torn record, instead of removing it.
func tornWrite(s *moves.Player) {
	a, b, c := three(s)
	if s.Round == 0 {
		torn := s.InjectAtWrite(moves.TornWrite, b, a)
		s.Confirm(s.TookEffect(torn))
		s.Crash(moves.Kill, b)
		s.End(torn)
		s.AwaitHealed(torn)
	} else {
		s.Confirm(s.TookEffect(s.InjectAtWrite(moves.PowerLossAtSync, b, a)))
	}
	s.Heal()
	s.Connect(a, b)
	s.Write(s.Serve(a, b), shortTail)
	s.Connect()
	s.Restart(moves.Kill, b)
	s.Elect(b, c)
	s.Read(b)
}
