package rules

import (
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// persistence has the rules that say what a node must keep on its disk.
var persistence = []Rule{
	{
		Name:      "log-survives-restart",
		Section:   "paper, figure 2",
		Script:    logSurvives(moves.Kill),
		Early:     true,
		Statement: "The log survives a restart of all nodes",
		Situation: "All nodes crash after an acknowledgement",
		Outline:   "Kill all nodes at an acknowledgement.",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name:      "log-survives-power-loss",
		Section:   "paper, figure 2",
		Script:    logSurvives(moves.PowerLoss),
		Early:     true,
		Statement: "The log survives a power failure of all nodes",
		Situation: "The power of all nodes fails after an acknowledgement",
		Outline:   "Cut the power of all nodes at an acknowledgement.",
		faults:    []moves.Kind{moves.PowerLoss},
	},
	{
		Name:      "follower-syncs-first",
		Section:   "paper, figure 2",
		Script:    followerSyncsFirst,
		Repeats:   2,
		Urgent:    true,
		Statement: "A follower syncs before it acknowledges",
		Situation: "C lacks a write, and B's power fails sooner after the acknowledgement than an fsync takes",
		Outline:   "Slow down B's fsyncs, commit on A and B, cut B's power, and isolate A.",
		faults:    []moves.Kind{moves.SlowSync, moves.PowerLoss},
		Sequels: []Sequel{
			{
				Name: "stalled-sync", Fault: moves.StalledSync, script: stallPastRetry,
				Outline: "B's fsync of a single write stalls for up to three election times, so that A repeats its append. " +
					"B's power then fails.",
			},
		},
	},
	{
		Name:      "leader-syncs-first",
		Section:   "dissertation 10.2.1",
		Script:    leaderSyncsFirst,
		Repeats:   2,
		Statement: "A leader counts itself only after its sync",
		Situation: "C lacks a write, and A's power fails sooner after the acknowledgement than an fsync takes",
		Outline:   "Slow down A's fsyncs, commit on A and B, cut A's power, and isolate B.",
		faults:    []moves.Kind{moves.SlowSync, moves.PowerLoss},
	},
	{
		Name:      "failed-sync",
		Section:   "dissertation 3.8",
		Script:    failedSync,
		Rounds:    2,
		Early:     true,
		Statement: "A failed fsync neither counts nor denies a write",
		Situation: "An fsync of A fails while it gets writes",
		Outline:   "Fail A's fsyncs during writes, cut its power, and continue without B or without A.",
		faults:    []moves.Kind{moves.FailedSync, moves.PowerLoss},
	},
	{
		Name:            "vote-survives-restart",
		Section:         "paper, figure 2",
		Script:          voteSurvives(moves.Kill),
		Repeats:         2,
		Timed:           true,
		Statement:       "A vote survives a restart",
		Situation:       "A voter restarts, and another candidate is in the term of its vote",
		Outline:         "Restart a voter, and let the third node campaign in the same term.",
		faults:          []moves.Kind{moves.Delay, moves.Pause, moves.Kill},
		NeedsOnlyStatus: true,
	},
	{
		Name:            "vote-survives-power-loss",
		Section:         "paper, figure 2",
		Script:          voteSurvives(moves.PowerLoss),
		Repeats:         2,
		Timed:           true,
		Statement:       "A vote survives a power failure",
		Situation:       "The power of a voter fails, and another candidate is in the term of its vote",
		Outline:         "Cut the power of a voter, and let the third node campaign in the same term.",
		faults:          []moves.Kind{moves.Delay, moves.Pause, moves.Kill, moves.PowerLoss},
		NeedsOnlyStatus: true,
	},
	{
		Name:            "term-survives-restart",
		Section:         "paper, figure 2",
		Script:          termSurvivesRestart,
		Timed:           true,
		Rounds:          2,
		Statement:       "A term survives a restart",
		Situation:       "A node reports its term before a crash, and again before it hears from another node",
		Outline:         "Restart a voter before the winner's first entry, and a node that missed the vote.",
		faults:          []moves.Kind{moves.Delay, moves.Pause, moves.Kill},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "crash-in-term-write",
		Section:   "paper, figure 2",
		Script:    crashInElection(asCandidate),
		Rounds:    crashRounds,
		Statement: "A crash while a candidate stores its term keeps the old one",
		Situation: "A follower loses its leader, and crashes at one of its next writes or fsyncs",
		Outline: "Kill the leader, and crash a follower at one of its next writes or fsyncs. Each round takes " +
			"another one.",
		faults:          []moves.Kind{moves.Pause, moves.Kill, moves.CrashAtWrite, moves.PowerLossAtSync},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "crash-in-vote-write",
		Section:   "paper, figure 2",
		Script:    crashInElection(asVoter),
		Rounds:    crashRounds,
		Statement: "A crash while a node stores its vote keeps its term",
		Situation: "A leader restarts, and crashes at one of its next writes or fsyncs",
		Outline: "Crash a node that has just restarted, and is asked for its vote, at one of its next writes or " +
			"fsyncs.",
		faults:          []moves.Kind{moves.Pause, moves.Kill, moves.CrashAtWrite, moves.PowerLossAtSync},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "repair-survives-restart",
		Section:   "paper 5.3",
		Script:    repairSurvivesRestart,
		Early:     true,
		Statement: "Replaced entries do not return at a restart",
		Situation: "A crashes after its long tail has been replaced",
		Outline:   "Replace A's tail, restart A, and make it the leader.",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name:      "torn-write",
		Section:   "dissertation 3.8",
		Script:    tornWrite,
		Rounds:    2,
		Early:     true,
		Statement: "A node recovers from an incomplete write",
		Situation: "B writes nothing after a torn write, and later loses its power at an fsync",
		Outline:   "Crash B at a torn write, and at an fsync. Write, restart B again, and make it the leader.",
		faults:    []moves.Kind{moves.TornWrite, moves.PowerLossAtSync, moves.Kill},
	},
}

// logSurvives returns the script that tests whether the log survives a crash of all nodes.
func logSurvives(crash moves.Kind) func(*moves.Player) {
	return func(s *moves.Player) {
		a, b, c := beginWithThree(s)
		s.Clients.Write(a, longTail)
		restartAll(s, crash, a, b, c)
		s.Clients.Read(s.Leaders.Serve(a, b, c))
	}
}

// restartAll crashes nodes after an acknowledgement, confirms that as the situation, and lets them start again.
func restartAll(s *moves.Player, kind moves.Kind, nodes ...string) {
	crash := s.Faults.Inject(kind, nodes...)
	s.Confirm(s.Clients.Acknowledged(), s.Faults.TookEffect(crash))
	s.Faults.End(crash)
}

// followerSyncsFirst tests that a follower syncs before it acknowledges.
func followerSyncsFirst(s *moves.Player) {
	a, b, c := beginWithThree(s)
	onlyCopyLosesPower(s, a, b, c)
}

// stallPastRetry stalls B's fsync of a write for so long that A repeats the append, or sends a heartbeat. Neither
// message has a new entry whose fsync B would wait for, and yet B's answer must not acknowledge the stalled entry. The
// script sends only one write, because a second one would make B wait.
func stallPastRetry(s *moves.Player) {
	// retryLimit is how long the write may take, in elections.
	const retryLimit = 3
	// syncLimit is how long the fault waits for the fsync of B, which follows the write at once.
	const syncLimit = 1
	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	stall := s.Disks.SetTrap(moves.StalledSync, b, syncLimit)
	last := s.Clients.TryWrite(a, retryLimit)
	failure := s.Faults.Crash(moves.PowerLoss, b)
	s.Confirm(s.Logs.Lacks(last, c), s.Disks.Affected(stall))

	// Restart B with only C. If A has acknowledged the write, B must still have it.
	s.Links.Connect(b, c)
	s.Faults.End(stall.Fault)
	s.Faults.AwaitHealed(stall.Fault)
	s.Faults.End(failure)
	s.Clients.Read(s.Leaders.Serve(b, c))
}

// leaderSyncsFirst tests that a leader counts itself only after its sync.
func leaderSyncsFirst(s *moves.Player) {
	a, _, c := beginWithThree(s)
	onlyCopyLosesPower(s, a, a, c)
}

// onlyCopyLosesPower commits a write without one node. Of the two that have it, the holder loses its power at the
// acknowledgement, and the other one is cut off.
func onlyCopyLosesPower(s *moves.Player, leader, holder, absent string) {
	// earlierSyncWait lets an earlier fsync end. One that is still delayed would make the next write durable too.
	const earlierSyncWait = 0.5
	slow := s.Disks.SlowDown(holder, leader)
	s.Links.Connect(s.Nodes.Others(absent)...)
	s.Wait(earlierSyncWait)
	last := s.Clients.Write(leader, 1)
	failure := s.Faults.Inject(moves.PowerLoss, holder)
	s.Confirm(s.Logs.Lacks(last, absent), s.Clients.Followed(failure, s.Disks.SyncDelay()))

	// The holder and the absent node form the next quorum, so the write survives only if the holder had synced it.
	s.Links.Connect(holder, absent)
	s.Faults.End(slow)
	s.Faults.End(failure)
	s.Clients.Read(s.Leaders.Serve(holder, absent))
}

// failedSync tests that a failed fsync neither counts nor denies a write. A's fsyncs fail while C is cut off, so only B
// may have the last writes. The first round continues without B and loses them, so A must not have acknowledged them.
// The second round continues without A and commits them, so A must not have denied them.
func failedSync(s *moves.Player) {
	// answerWait lets A answer its clients after the error. If its power fails sooner, a wrong answer is never sent.
	const answerWait = 0.1
	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	failing := s.Disks.InjectAtWrite(moves.FailedSync, a, a)
	s.Confirm(s.Faults.TookEffect(failing))
	s.Wait(answerWait)
	failure := s.Faults.Crash(moves.PowerLoss, a)

	survivor := a
	if s.Round == 1 {
		survivor = b
	}
	s.Links.Connect(survivor, c)
	s.Faults.End(failing)
	s.Faults.End(failure)
	s.Clients.Read(s.Leaders.Serve(survivor, c))
}

// voteSurvives returns the script that tests whether a vote survives a crash. C is paused during an election. It
// continues as the voter restarts, so it is the first to campaign, and does so in the term in which the voter has
// already voted.
func voteSurvives(crash moves.Kind) func(*moves.Player) {
	// lastMessagesWait lets the last messages of A arrive before the followers are paused.
	const lastMessagesWait = 0.1
	return func(s *moves.Player) {
		s.Nodes.NeedTerms()
		a, b, c := beginWithThree(s)
		firstTerm := s.Nodes.Term(a)

		// Stop A, and pause C so that it stays in the first term. B is paused until A runs again, so that it does not
		// use up terms by campaigning alone.
		delay := s.Links.Delay()
		down := s.Faults.Inject(moves.Kill, a)
		s.Wait(lastMessagesWait)
		pauseOfC := s.Faults.Inject(moves.Pause, c)
		pauseOfB := s.Faults.Inject(moves.Pause, b)
		s.Links.Connect(a, b)
		restartAndAwait(s, down, a)
		s.Faults.End(pauseOfB)

		// Let A and B elect a leader in the next term, and cut the link before its first entry arrives.
		winner, voter := s.Leaders.StopAtVictory(a, b)
		s.Expect(s.Nodes.Term(winner) == firstTerm+1, "the election took more than one term")
		s.Clients.Offer(winner)
		s.Faults.End(delay)

		// Crash the voter, and let C ask it for its vote in the same term.
		failure := s.Faults.Inject(crash, voter)
		hasVoted := moves.Seen("%s won term %d with the vote of %s", winner, firstTerm+1, voter)
		s.Confirm(hasVoted, s.Faults.TookEffect(failure))
		s.Links.Connect(voter, c)
		restartAndAwait(s, failure, voter)
		campaignFirst(s, c, pauseOfC, voter, firstTerm+1)
		s.Clients.Read(s.Leaders.Serve(c, voter))
	}
}

// campaignFirst lets the candidate campaign in the given term before the voter can. It ends the fault pause, which
// holds the candidate, and pauses the voter until the candidate has had the time to reach that term. With PreVote the
// candidate reaches it only after the voter has answered, so there is a second wait.
func campaignFirst(s *moves.Player, candidate string, pause *moves.Fault, voter string, term uint64) {
	const (
		// headStartLimit bounds the pause of the voter. A system with PreVote always uses it up.
		headStartLimit = 0.75
		// preVoteLimit bounds the second wait, in which the candidate may have to time out again.
		preVoteLimit = 2
		// requestWait lets the candidate's request arrive. It is short, so that no node moves on to a later term.
		requestWait = 0.05
	)
	s.Expect(s.Nodes.Term(voter) <= term, "%s campaigned before %s could", voter, candidate)
	pauseOfVoter := s.Faults.Inject(moves.Pause, voter)
	s.Faults.End(pause)
	isInTerm := func() bool { return s.Nodes.Term(candidate) == term }
	s.Watch(headStartLimit, isInTerm)
	s.Faults.End(pauseOfVoter)
	s.Expect(s.Watch(preVoteLimit, isInTerm), "%s was not seen in the term of the vote", candidate)
	s.Wait(requestWait)
	areInTerm := isInTerm() && s.Nodes.Term(voter) == term
	s.Confirm(moves.Saw(areInTerm, "another candidate and the voter were both in that term"))
}

// termSurvivesRestart tests that a term survives a restart. A node learns a term either from a candidate or from a
// leader.
func termSurvivesRestart(s *moves.Player) {
	s.Nodes.NeedRoles()
	if s.Round == 0 {
		restartVoter(s)
	} else {
		restartLatecomer(s)
	}
}

// restartLatecomer keeps C down during an election, so that it learns the term from the leader. After its second
// restart it has nobody to learn the term from.
func restartLatecomer(s *moves.Player) {
	a, b, c := beginWithThree(s)
	down := s.Faults.Inject(moves.Kill, c)
	s.Faults.Restart(moves.Kill, a)
	leader := s.Leaders.Serve(a, b)
	s.Faults.End(down)
	usedTerm := s.Nodes.Term(s.Leaders.Gather(leader, c))
	s.Links.IsolateAll()
	restartAlone(s, c, usedTerm)
}

// restartAlone restarts a node that hears from no other one, and records its term before and after that. The node has
// answered another node in usedTerm, so it must not return to an earlier term.
func restartAlone(s *moves.Player, node string, usedTerm uint64) {
	// startLimit bounds the wait for the first status. A JVM may need several elections to start.
	const startLimit = 4
	s.Nodes.AwaitDurableTerm(node)
	before := s.Nodes.AwaitRecordedTerm(node)
	down := s.Faults.Inject(moves.Kill, node)
	s.Confirm(s.Nodes.WithTerms(moves.Seen("%s was in term %d before its crash", node, before)))
	s.Faults.End(down)
	s.Watch(startLimit, func() bool { return s.Nodes.Status(node).Up })
	if after := s.Nodes.AwaitRecordedTerm(node); after > 0 {
		s.Confirm(moves.Seen("%s is in term %d after its restart", node, after))
		s.Nodes.ForbidLowerTerm(node, usedTerm, after)
	} else {
		s.Confirm(moves.Hidden("a status that a node gives without a quorum would show its term after the restart"))
	}
}

// restartVoter restarts a node that has learned the term from a candidate. If it forgets the term, it follows A again,
// although the winner can overwrite what these two commit.
func restartVoter(s *moves.Player) {
	a, b, c := beginWithThree(s)

	// Let B and C elect a leader while A is paused, and cut the link before the winner's first entry arrives.
	delay := s.Links.Delay()
	pause := s.Faults.Inject(moves.Pause, a)
	s.Links.Connect(b, c)
	winner, voter := s.Leaders.StopAtVictory(b, c)
	usedTerm := s.Nodes.Term(winner)
	s.Clients.Tail(winner, 1)
	s.Faults.End(delay)

	// Restart the voter, and connect it to A, which still takes itself for the leader.
	restartAlone(s, voter, usedTerm)
	s.Links.Connect(a, voter)
	s.Faults.End(pause)
	s.Leaders.Serve(a, voter)

	// Return to the winner, which must not overwrite what the other two have committed.
	s.Clients.Read(s.Leaders.Gather(winner, voter))
}

// electionRole is the part that a node is likely to have in an election.
type electionRole int

const (
	asCandidate electionRole = iota
	asVoter
)

const (
	// fixedWrites is the number of a node's first writes that each have a round of their own in [crashPoint].
	fixedWrites = 3
	// crashRounds is the number of rounds of [crashPoint]. Besides those of the fixed writes, there is one for the
	// first fsync, and one for a random point.
	crashRounds = fixedWrites + 2
)

// crashPoint returns the crash of a round. The first three rounds crash at the first, second and third write, and the
// fourth one at the first fsync. The last round draws a later point, so that it differs when a search repeats the rule.
func crashPoint(s *moves.Player) moves.Kind {
	// These bound the random point. A higher bound makes it likelier that the election ends before the crash.
	const lastRandomWrite, lastRandomFsync = 12, 6
	// between returns a random number from first to last, including both.
	between := func(first, last int) int { return first + s.Random.IntN(last-first+1) }
	switch {
	case s.Round < fixedWrites:
		return moves.CrashAtWrite.With("writes", s.Round+1)
	case s.Round == fixedWrites:
		return moves.PowerLossAtSync
	case s.Random.IntN(2) == 0:
		return moves.CrashAtWrite.With("writes", between(fixedWrites+1, lastRandomWrite))
	}
	return moves.PowerLossAtSync.With("fsyncs", between(2, lastRandomFsync))
}

// crashInElection returns the script in which a node with the given role crashes during an election. If the crash
// destroys its stored term, the node reports a lower one, and lets the former leader A replace what was committed
// without A.
func crashInElection(role electionRole) func(*moves.Player) {
	// termReportLimit bounds the wait for the restarted victim to report a term.
	const termReportLimit = 3
	return func(s *moves.Player) {
		a, b, c := beginWithThree(s)

		// Let B and C commit a write in a later term while A is paused.
		pause := s.Faults.Inject(moves.Pause, a)
		s.Links.ConnectAndReset(b, c)
		leader := s.Leaders.Serve(b, c)
		follower := s.Nodes.Others(a, leader)[0]
		victim, other := leader, follower
		if role == asCandidate {
			victim, other = follower, leader
		}
		usedTerm := s.Nodes.Term(victim)
		s.Nodes.AwaitDurableTerm(victim)

		// Restart their leader in order to cause an election. The node that has restarted is the last to time out, so
		// it is the voter, and its follower is the candidate. If the voter is the victim, it must run before the election
		// begins, so the follower is paused until then.
		down := s.Faults.Inject(moves.Kill, leader)
		if role == asVoter {
			pauseOfOther := s.Faults.Inject(moves.Pause, other)
			restartAndAwait(s, down, victim)
			s.Faults.End(pauseOfOther)
		}
		s.Faults.End(down) // This does nothing if the leader has been restarted above.
		crash := s.Disks.InjectInElection(crashPoint(s), victim, other)
		s.Confirm(s.Faults.TookEffect(crash))

		// Restart the victim without any link, so that it can know its term only from its disk.
		s.Links.IsolateAllAndReset()
		s.Faults.End(crash)
		// The victim may report term 0 while it is still starting. If usedTerm is 0, the system reports no terms at all.
		s.Watch(termReportLimit, func() bool { return usedTerm == 0 || s.Nodes.Term(victim) > 0 })
		if after := s.Nodes.AwaitRecordedTerm(victim); after > 0 {
			s.Nodes.ForbidLowerTerm(victim, usedTerm, after)
		}

		// Let A, which is still in the first term, reach only the victim.
		s.Links.Connect(a, victim)
		s.Faults.End(pause)
		s.Clients.Read(s.Leaders.Serve(a, victim))
	}
}

// restartAndAwait ends the crash of a node, and returns as soon as the node reports a status again, which is before it
// campaigns. It does not wait long, because some systems, such as etcd, report none until they have a quorum.
func restartAndAwait(s *moves.Player, crash *moves.Fault, node string) {
	const firstStatusLimit = 1
	s.Faults.End(crash)
	s.Watch(firstStatusLimit, func() bool { return s.Nodes.Status(node).Up })
}

// repairSurvivesRestart tests that replaced entries do not return at a restart. Fewer entries replace A's tail than it
// had, so its file must really become shorter. A has missed the request for its vote, so it learns the new term from
// the leader.
func repairSurvivesRestart(s *moves.Player) {
	a, b, c, diverged := diverge(s, longTail, longTail/2, s.Links.ConnectAndReset)
	s.Links.Connect(a, b)
	s.Leaders.Serve(b, a)
	s.Links.IsolateAll()
	s.Confirm(diverged)
	s.Faults.Restart(moves.Kill, a)
	s.Leaders.ElectAndRead(a, c)
}

// tornWrite tests that a node recovers from an incomplete write. The first round tears a write of B, and the second
// round cuts B's power at an fsync. A power failure seldom tears a short record, which is why the first round uses a
// fault that waits for a write across the end of a sector.
func tornWrite(s *moves.Player) {
	a, b, c := beginWithThree(s)
	if s.Round == 0 {
		torn := s.Disks.InjectAtWrite(moves.TornWrite, b, a)
		s.Confirm(s.Faults.TookEffect(torn))
		// Kill B before its disk works again, because a node that survived the error could repair the record.
		s.Faults.Crash(moves.Kill, b)
		s.Faults.End(torn)
		s.Faults.AwaitHealed(torn)
	} else {
		s.Confirm(s.Faults.TookEffect(s.Disks.InjectAtWrite(moves.PowerLossAtSync, b, a)))
	}

	// Commit further writes on only A and B.
	s.Heal()
	s.Clients.Write(s.Leaders.Gather(a, b), shortTail)

	// A second restart shows whether B has appended them behind the torn record, instead of removing it.
	s.Links.IsolateAll()
	s.Faults.Restart(moves.Kill, b)
	s.Leaders.ElectAndRead(b, c)
}
