package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

var elections = []Rule{
	{
		Name: "leader-is-replaced", Section: "paper 5.2", Script: leaderIsReplaced,
		Early:     true,
		Statement: "A majority replaces a leader that it has lost",
		Situation: "A is cut off from a majority that it has led",
	},
	{
		Name: "minority-elects-nobody", Section: "paper 5.2", Script: minorityElectsNobody, Nodes: 5,
		Statement: "A candidate needs the votes of a majority",
		Situation: "Nodes campaign in both of two pairs, which have no link to the others",
	},
	{
		Name: "one-vote-per-term", Section: "paper 5.2", Script: oneVotePerTerm, Repeats: 2,
		Statement: "A node votes for one candidate in a term",
		Situation: "B and C are candidates of one term, and A is the only voter of both",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "vote-survives-timeout", Section: "dissertation 9.6", Script: voteSurvivesTimeout, Timed: true,
		Statement: "A node keeps its vote when it asks for pre-votes",
		Situation: "B votes for A and then times out in that term, while C is in the term before",
		faults:    []moves.Kind{moves.Delay, moves.Reset, moves.Kill},
	},
	{
		Name: "late-vote", Section: "paper 5.1", Script: lateVote, Repeats: 3, Timed: true,
		Statement: "A vote of an old term does not count",
		Situation: "A vote arrives when its candidate lacks a committed write, and is in a later term than its voter",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "candidate-learns-term", Section: "dissertation 9.6", Script: candidateLearnsTerm, Timed: true,
		Statement: "A candidate of an old term learns the current one",
		Situation: "A has writes that C lacks, and C has the later term",
		faults:    []moves.Kind{moves.Delay, moves.Reset, moves.Kill},
	},
	{
		Name: "vote-for-complete-log", Section: "paper 5.4.1", Script: voteForCompleteLog, Repeats: 3,
		Statement: "A node that lacks a committed entry gets no vote",
		Situation: "C lacks a committed write, and campaigns when it is connected to B",
	},
	{
		Name: "vote-for-newer-log", Section: "paper 5.4.1", Script: voteForNewerLog,
		Early:     true,
		Statement: "Votes go to the newer log, not the longer one",
		Situation: "A has a long tail that B and C lack, and these have committed a later write",
	},
	{
		Name: "votes-do-not-add-up", Section: "paper 5.2", Script: votesDoNotAddUp, Nodes: 5, Repeats: 2,
		Statement: "Votes of different terms make no majority",
		Situation: "B campaigns, and reaches C in one term and E in a later one",
	},
	{
		Name: "old-leader-is-rejected", Section: "paper 5.1", Script: oldLeaderIsRejected, Rounds: 2,
		Statement: "A follower rejects the leader of an old term",
		Situation: "A has a tail that B and C lack, and these have committed a later write",
		faults:    []moves.Kind{moves.Pause},
	},
}

// The second election needs the vote of the first leader, which must therefore have stepped down.
func leaderIsReplaced(s *moves.Player) {
	a, b, c := three(s)
	leaveBehind(s, a, c)
	s.Connect(b, c)
	s.Confirm(s.Acknowledged())
	s.AwaitElected(b, c)
	s.Confirm(s.Acknowledged())
	s.Elect(c, a)
	s.Read(c)
}

// If two votes of five were enough, or one vote counted twice, both pairs would elect a leader.
func minorityElectsNobody(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()
	first := s.Term(n[0])
	s.Split(n[1:3], n[3:5])
	earlier := s.ElectionsOf(n...)
	s.Confirm(s.Acknowledged())
	s.Wait(3)
	s.Confirm(s.AwaitCampaign(3, first, n[1:3]...), s.AwaitCampaign(3, first, n[3:5]...))
	one, other := s.Offer(n[1:3]...), s.Offer(n[3:5]...)
	s.Wait(0.5)
	s.ForbidCommits(one, n[0], n[3], n[4])
	s.ForbidCommits(other, n[:3]...)
	s.ForbidLeaders(earlier, n[1:]...)
}

// Two candidates of one term reach the same voter at once, and do not hear of each other.
func oneVotePerTerm(s *moves.Player) {
	s.NeedTerms()
	a, b, c := three(s)
	first := s.Term(a)
	s.Delay()
	s.Connect()
	s.Watch(2, func() bool { return s.Term(b) > first && s.Term(c) > first }) // with PreVote the terms stay
	level := s.Watch(3, func() bool { return s.Term(b) == s.Term(c) })
	s.Expect(level, "%s and %s never campaigned in the same term", b, c)
	s.Confirm(moves.Seen("%s and %s are both in term %d", b, c, s.Term(b)))
	s.Split([]string{a, b}, []string{a, c})
	winner := s.AwaitVictory(a, b, c)
	competed := winner != a && s.Term(b) == s.Term(c)
	s.Confirm(moves.Saw(competed, "one of two candidates won while the other was in its term"))
	s.Wait(0.3)
	s.Offer(b, c)
	s.Wait(0.5)
}

// With PreVote, B times out without leaving the term of its vote, and the isolated C stays in the term before. B lacks
// a write, so it wins neither election. The restart ends A's first leadership.
func voteSurvivesTimeout(s *moves.Player) {
	s.NeedTerms()
	a, b, c := three(s)
	first := s.Term(a)
	s.ConnectAndReset(a, c)
	s.Write(a, 1)
	s.ConnectAndReset()
	down := s.Inject(moves.Kill, a)
	s.TimeOutWithPreVote(b)
	delay := s.Delay()
	s.ConnectAndReset(a, b)
	s.End(down)
	s.AwaitVictory(a)
	s.ConnectAndReset()
	s.Expect(s.Term(a) == first+1, "the election took more than one term")
	s.Offer(a)
	s.End(delay)
	s.TimeOutWithPreVote(b)
	isBehind := s.Term(b) == first+1 && s.Term(c) == first
	s.Confirm(moves.Saw(isBehind, "the voter was still in the term of its vote, and another node in the term before"))
	s.Elect(c, b)
	s.Read(c)
}

// A vote is on its way when the link is cut. It arrives after other nodes have committed entries in a later term. The
// candidate must be ahead of these, or it would yield to their leader as soon as it had counted the vote.
func lateVote(s *moves.Player) {
	s.NeedTerms()
	a, candidate, voter := three(s)
	first := s.Term(a)
	delay := s.Delay()
	s.Connect(candidate, voter)
	s.Watch(10, func() bool {
		candidate, voter = voter, candidate
		return s.Term(candidate) > first
	})
	s.Expect(s.Term(voter) == first, "both nodes were in the new term before one was seen to campaign")
	asked := s.Watch(1, func() bool { return s.Term(voter) > first })
	s.Connect(a, voter)
	s.Expect(asked && !s.Leads(candidate), "the cut did not come between the request and the vote")
	s.End(delay)
	s.Serve(a, voter)
	s.AwaitCampaign(1, first+1, candidate) // with PreVote its term stays
	if s.Term(candidate) > first+1 {
		s.Watch(4, func() bool { return s.Term(candidate) > s.Term(voter) })
	}
	s.Confirm(unseenArrival("the late vote"))
	s.Connect(candidate, voter)
	s.Read(s.Serve(voter, candidate))
}

// B gets C's vote in one term, and E's in a later one. It lacks the last write, which would be lost if it led. B first
// campaigns alone, so that its term stays ahead and no other candidate makes it a follower.
func votesDoNotAddUp(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	first := s.Term(a)
	s.Connect(a, c, d, e)
	s.Wait(3)
	campaigns := s.AwaitCampaign(3, first, b)
	if s.Term(b) == first {
		campaigns = s.WithTerms(moves.Hidden("a node that is alone keeps its term, as with PreVote, so it asks for no vote"))
	}
	s.Split([]string{b, c}, []string{a, c, d, e}) // C still hears A, so B asks first
	s.Watch(2, func() bool { return s.Term(c) > first })
	s.Wait(0.1)
	s.Connect(a, c, d)
	past := s.ElectionsOf(c)
	earlier := past.Term()
	reachedC := first < earlier && earlier <= s.Term(b)
	s.Serve(a, c, d)
	s.Confirm(campaigns, moves.Saw(reachedC, "a first voter took the term of the candidate"))
	later := s.Term(b)
	isAhead := later > s.Term(e)
	s.Split([]string{b, e}, []string{a, c, d})
	s.Watch(2, func() bool { return s.Leads(b) })
	s.ForbidLeaders(past, b)
	reachedE := isAhead && s.Term(e) >= later && s.Term(e) > earlier
	s.Confirm(moves.Saw(reachedE, "a second voter took a later term of the candidate"))
	s.Connect(b, c, e)
	s.Read(s.Serve(b, c, e))
}

// The node that lags has been waiting for longer, so it usually asks first.
func voteForCompleteLog(s *moves.Player) {
	a, b, c := three(s)
	first := s.Term(a)
	lags := s.Lacks(leaveBehind(s, a, c), c)
	s.Confirm(lags, s.AwaitCampaign(0, first, c))
	s.Wait(s.Random.Float64() / 4)
	s.Connect(b, c)
	s.Read(s.Serve(b, c))
}

// By length alone only A could win the last election, and it lacks what B has committed.
func voteForNewerLog(s *moves.Player) {
	a, _, c, diverged := diverge(s, longTail, longTail/2, s.Connect)
	s.Confirm(diverged)
	s.Connect(a, c)
	s.Read(s.Serve(c, a))
}

// C votes in two terms without getting an entry, so only A can win. With PreVote A's term stays behind, unless C's
// rejection has the current one. The restart ends B's leadership.
func candidateLearnsTerm(s *moves.Player) {
	s.NeedRoles()
	a, b, c := three(s)
	s.ConnectAndReset(a, b)
	lags := s.Lacks(s.Write(a, shortTail), c)
	delay := s.Delay()
	for range 2 {
		s.ConnectAndReset(b, c)
		s.AwaitVictory(b)
		s.ConnectAndReset()
		restartAndAwait(s, s.Inject(moves.Kill, b), b)
	}
	s.End(delay)
	s.Confirm(lags, s.WithTerms(moves.Saw(s.Term(c) > s.Term(a), "the node that lags has the later term")))
	s.Elect(a, c)
	s.Read(a)
}

// The pause keeps A from noticing that it has lost its quorum. Without it, A has the time to repeat its appends.
func oldLeaderIsRejected(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(b, c)
	tail := leaveTail(s, a, shortTail, 1, b, c)
	pause := new(moves.Fault)
	if s.Round == 0 {
		pause = s.Inject(moves.Pause, a)
	}
	if s.Serve(b, c) == c {
		c = b
	}
	s.Confirm(tail, s.Acknowledged())
	s.Connect(a, c)
	s.Offer(a)
	s.End(pause)
	s.Read(s.Serve(c, a))
}
