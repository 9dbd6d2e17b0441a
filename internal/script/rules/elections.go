package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// elections has the rules that say who may become the leader.
var elections = []Rule{
	{
		Name:            "leader-is-replaced",
		Section:         "paper 5.2",
		Script:          leaderIsReplaced,
		Early:           true,
		Statement:       "A majority replaces a leader that it has lost",
		Situation:       "A is cut off from a majority that it has led",
		Outline:         "Isolate A, and then its successor, so that A must vote.",
		NeedsOnlyStatus: true,
	},
	{
		Name:            "minority-elects-nobody",
		Section:         "paper 5.2",
		Script:          minorityElectsNobody,
		Nodes:           5,
		Statement:       "A candidate needs the votes of a majority",
		Situation:       "Nodes campaign in both of two pairs, which have no link to the others",
		Outline:         "Split four followers of five nodes into pairs, and write to them.",
		NeedsOnlyStatus: true,
	},
	{
		Name:            "one-vote-per-term",
		Section:         "paper 5.2",
		Script:          oneVotePerTerm,
		Repeats:         2,
		Statement:       "A node votes for one candidate in a term",
		Situation:       "B and C are candidates of one term, and A is the only voter of both",
		Outline:         "Let two candidates of one term reach the same voter.",
		faults:          []moves.Kind{moves.Delay},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "vote-survives-timeout",
		Section:   "dissertation 9.6",
		Script:    voteSurvivesTimeout,
		Timed:     true,
		Statement: "A node keeps its vote when it asks for pre-votes",
		Situation: "B votes for A and then times out in that term, while C is in the term before",
		Outline: "Let B vote for A and time out, and then let C campaign in the same term. The rule applies only to " +
			"a system with PreVote.",
		faults:          []moves.Kind{moves.Delay, moves.Reset, moves.Kill},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "late-vote",
		Section:   "paper 5.1",
		Script:    lateVote,
		Repeats:   3,
		Timed:     true,
		Statement: "A vote of an old term does not count",
		Situation: "A vote arrives when its candidate lacks a committed write, and is in a later term than its voter",
		Outline: "Hold a vote on its way until a later term has committed a write. A correct node keeps no trace of " +
			"a late message, so the rule is at best unconfirmed.",
		faults:          []moves.Kind{moves.Delay},
		NeedsOnlyStatus: true,
	},
	{
		Name:            "candidate-learns-term",
		Section:         "dissertation 9.6",
		Script:          candidateLearnsTerm,
		Timed:           true,
		Statement:       "A candidate of an old term learns the current one",
		Situation:       "A has writes that C lacks, and C has the later term",
		Outline:         "Let C, which lags, vote in two terms without A. Connect only A and C.",
		faults:          []moves.Kind{moves.Delay, moves.Reset, moves.Kill},
		NeedsOnlyStatus: true,
	},
	{
		Name:      "vote-for-complete-log",
		Section:   "paper 5.4.1",
		Script:    voteForCompleteLog,
		Repeats:   3,
		Statement: "A node that lacks a committed entry gets no vote",
		Situation: "C lacks a committed write, and campaigns when it is connected to B",
		Outline:   "Let C miss a write, and isolate A.",
	},
	{
		Name:      "vote-for-newer-log",
		Section:   "paper 5.4.1",
		Script:    voteForNewerLog,
		Early:     true,
		Statement: "Votes go to the newer log, not the longer one",
		Situation: "A has a long tail that B and C lack, and these have committed a later write",
		Outline:   "Leave a long tail at A, commit at B, and connect only A and C.",
	},
	{
		Name:      "votes-do-not-add-up",
		Section:   "paper 5.2",
		Script:    votesDoNotAddUp,
		Nodes:     5,
		Repeats:   2,
		Statement: "Votes of different terms make no majority",
		Situation: "B campaigns, and reaches C in one term and E in a later one",
		Outline: "Of five nodes, let B get one vote and, in a later term, another. The others commit a write in " +
			"between.",
		NeedsOnlyStatus: true,
	},
	{
		Name:      "old-leader-is-rejected",
		Section:   "paper 5.1",
		Script:    oldLeaderIsRejected,
		Rounds:    2,
		Statement: "A follower rejects the leader of an old term",
		Situation: "A has a tail that B and C lack, and these have committed a later write",
		Outline:   "Pause A during an election, and connect it only to C.",
		faults:    []moves.Kind{moves.Pause},
	},
}

// leaderIsReplaced tests that a majority replaces a leader that it has lost. The second election needs the vote of the
// first leader, which must therefore have stepped down.
func leaderIsReplaced(s *moves.Player) {
	a, b, c := beginWithThree(s)

	// Cut A off after a write that C has missed, so that only B can succeed it.
	leaveBehind(s, a, c)
	s.Links.Connect(b, c)
	s.Confirm(s.Clients.Acknowledged())
	s.Leaders.AwaitElected(b, c)

	// B has now committed a write that A lacks, so of A and C only C can win.
	s.Confirm(s.Clients.Acknowledged())
	s.Leaders.ElectAndRead(c, a)
}

// minorityElectsNobody tests that a candidate needs the votes of a majority. If two votes of five were enough, or one
// vote counted twice, both pairs would elect a leader.
func minorityElectsNobody(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()
	firstPair, secondPair := n[1:3], n[3:5]
	firstTerm := s.Nodes.Term(n[0])

	// Isolate the leader, split its followers into two pairs, and give both pairs time to campaign.
	s.Links.Split(firstPair, secondPair)
	earlier := s.Leaders.ElectionsOf(n...)
	s.Confirm(s.Clients.Acknowledged())
	s.Wait(campaignWait)
	s.Confirm(
		s.Leaders.AwaitCampaign(campaignWait, firstTerm, firstPair...),
		s.Leaders.AwaitCampaign(campaignWait, firstTerm, secondPair...),
	)

	// Neither pair may commit a write or elect a leader.
	firstWrites := s.Clients.Offer(firstPair...)
	secondWrites := s.Clients.Offer(secondPair...)
	s.Wait(commitWait)
	s.Logs.ForbidCommits(firstWrites, n[0], n[3], n[4])
	s.Logs.ForbidCommits(secondWrites, n[:3]...)
	s.Leaders.ForbidLeaders(earlier, n[1:]...)
}

// oneVotePerTerm tests that a node votes for one candidate in a term. Two candidates of one term reach the same voter
// at once, and do not hear of each other.
func oneVotePerTerm(s *moves.Player) {
	const (
		// timeoutLimit bounds the wait for both followers to time out. A system with PreVote always uses it up.
		timeoutLimit = 2
		// sameTermLimit bounds the wait for their terms to be equal. A lower limit makes more attempts miss.
		sameTermLimit = 3
		// secondVoteWait lets a second vote of A cross the delayed link, so that its candidate leads before the writes.
		secondVoteWait = 0.3
	)
	s.Nodes.NeedTerms()
	a, b, c := beginWithThree(s)
	firstTerm := s.Nodes.Term(a)

	// Isolate all nodes until B and C campaign in the same term. A system with PreVote does not raise the term of an
	// isolated node, so the first wait may time out, and its result is ignored.
	s.Links.Delay()
	s.Links.IsolateAll()
	s.Watch(timeoutLimit, func() bool { return s.Nodes.Term(b) > firstTerm && s.Nodes.Term(c) > firstTerm })
	inSameTerm := s.Watch(sameTermLimit, func() bool { return s.Nodes.Term(b) == s.Nodes.Term(c) })
	s.Expect(inSameTerm, "%s and %s never campaigned in the same term", b, c)
	s.Confirm(moves.Seen("%s and %s are both in term %d", b, c, s.Nodes.Term(b)))

	// Let both candidates reach A, but not each other.
	s.Links.Split([]string{a, b}, []string{a, c})
	winner := s.Leaders.AwaitVictory(a, b, c)
	competed := winner != a && s.Nodes.Term(b) == s.Nodes.Term(c)
	s.Confirm(moves.Saw(competed, "one of two candidates won while the other was in its term"))

	// If A has voted twice, both candidates now lead, and both accept writes.
	s.Wait(secondVoteWait)
	s.Clients.Offer(b, c)
	s.Wait(commitWait)
}

// voteSurvivesTimeout tests that a node keeps its vote when it asks for pre-votes. With PreVote, B times out without
// leaving the term of its vote, and the isolated C stays in the term before. B lacks a write, so it wins neither
// election. The restart ends A's first leadership.
func voteSurvivesTimeout(s *moves.Player) {
	s.Nodes.NeedTerms()
	a, b, c := beginWithThree(s)
	firstTerm := s.Nodes.Term(a)

	// Let B miss a write, stop A, and check that the system has PreVote.
	s.Links.ConnectAndReset(a, c)
	s.Clients.Write(a, 1)
	s.Links.IsolateAllAndReset()
	down := s.Faults.Inject(moves.Kill, a)
	s.Nodes.TimeOutWithPreVote(b)

	// Let A win the next term with B's vote, and cut the link before A's first entry arrives.
	delay := s.Links.Delay()
	s.Links.ConnectAndReset(a, b)
	s.Faults.End(down)
	s.Leaders.AwaitVictory(a)
	s.Links.IsolateAllAndReset()
	s.Expect(s.Nodes.Term(a) == firstTerm+1, "the election took more than one term")
	s.Clients.Offer(a)
	s.Faults.End(delay)

	// Let B time out, and let C campaign in the term of B's vote. B must not vote a second time.
	s.Nodes.TimeOutWithPreVote(b)
	areTermsUnchanged := s.Nodes.Term(b) == firstTerm+1 && s.Nodes.Term(c) == firstTerm
	s.Confirm(moves.Saw(areTermsUnchanged,
		"the voter was still in the term of its vote, and another node in the term before"))
	s.Leaders.ElectAndRead(c, b)
}

// lateVote tests that a vote of an old term does not count. The link is cut while a vote is on its way, and the vote
// arrives only after the other nodes have committed entries in a later term.
func lateVote(s *moves.Player) {
	const (
		// requestLimit bounds the wait for the request for a vote to cross the delayed link.
		requestLimit = 1
		// isolatedFor is about how long the candidate has been alone when the other nodes have elected a leader.
		isolatedFor = 1
		// overtakeLimit bounds the wait for the candidate's term to pass the voter's, which may take several timeouts.
		overtakeLimit = 4
	)
	s.Nodes.NeedTerms()
	a, b, c := beginWithThree(s)
	firstTerm := s.Nodes.Term(a)

	// Isolate the leader, and wait until one of its followers campaigns.
	delay := s.Links.Delay()
	s.Links.Connect(b, c)
	candidate, voter := awaitFirstCandidate(s, firstTerm, b, c)
	s.Expect(s.Nodes.Term(voter) == firstTerm, "both nodes were in the new term before one was seen to campaign")

	// The voter's term rises when it gets the request. Isolate the candidate at that moment, so that the link holds the
	// vote, and let the other two nodes commit a write.
	asked := s.Watch(requestLimit, func() bool { return s.Nodes.Term(voter) > firstTerm })
	s.Links.Connect(a, voter)
	s.Expect(asked && !s.Nodes.Leads(candidate), "the cut did not come between the request and the vote")
	s.Faults.End(delay)
	s.Leaders.Serve(a, voter)

	// Wait until the candidate's term is above the voter's, because it would otherwise yield to the new leader as soon
	// as it had counted the vote. A system with PreVote does not raise the term of an isolated candidate, so the second
	// wait applies only if the term has risen again.
	s.Leaders.AwaitCampaign(isolatedFor, firstTerm+1, candidate)
	if s.Nodes.Term(candidate) > firstTerm+1 {
		s.Watch(overtakeLimit, func() bool { return s.Nodes.Term(candidate) > s.Nodes.Term(voter) })
	}

	// Deliver the vote. If the candidate counts it, it leads without the committed write.
	s.Confirm(unseenArrival("the late vote"))
	s.Links.Connect(candidate, voter)
	s.Clients.Read(s.Leaders.Serve(voter, candidate))
}

// awaitFirstCandidate waits until one of two nodes has left the given term, and returns that node as the candidate and
// the other one as the voter. If neither does in time, their order is arbitrary.
func awaitFirstCandidate(s *moves.Player, term uint64, one, other string) (candidate, voter string) {
	// firstCampaignLimit is generous, because the wait ends with the first campaign.
	const firstCampaignLimit = 10
	candidate, voter = one, other
	s.Watch(firstCampaignLimit, func() bool {
		// Either node may time out first, so the polls alternate between the two.
		candidate, voter = voter, candidate
		return s.Nodes.Term(candidate) > term
	})
	return candidate, voter
}

// votesDoNotAddUp tests that votes of different terms make no majority. B gets C's vote in one term, and E's vote in a
// later one. B lacks the last write, which would be lost if B became the leader.
func votesDoNotAddUp(s *moves.Player) {
	const (
		// nextCampaignLimit bounds the wait for B to time out again and to ask the voter that it now reaches.
		nextCampaignLimit = 2
		// voteWait lets C's vote reach B. If the link is cut sooner, B has no vote that it could count wrongly.
		voteWait = 0.1
	)
	s.NeedMajorities()
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	firstTerm := s.Nodes.Term(a)

	// Let B campaign alone, so that its term stays ahead and no other candidate makes it a follower.
	s.Links.Connect(a, c, d, e)
	campaigns := awaitLoneCampaign(s, b, firstTerm)

	// Let B get C's vote. C still hears A, so it does not campaign itself.
	s.Links.Split([]string{b, c}, []string{a, c, d, e})
	s.Watch(nextCampaignLimit, func() bool { return s.Nodes.Term(c) > firstTerm })
	s.Wait(voteWait)

	// Commit a write without B and E.
	s.Links.Connect(a, c, d)
	electionsSoFar := s.Leaders.ElectionsOf(c)
	firstVoteTerm := electionsSoFar.Term()
	reachedC := firstTerm < firstVoteTerm && firstVoteTerm <= s.Nodes.Term(b)
	s.Leaders.Serve(a, c, d)
	s.Confirm(campaigns, moves.Saw(reachedC, "a first voter took the term of the candidate"))

	// Let B get E's vote in a later term. With its own vote, B has then had three of five, but it must not win.
	secondVoteTerm := s.Nodes.Term(b)
	isAheadOfE := secondVoteTerm > s.Nodes.Term(e)
	s.Links.Split([]string{b, e}, []string{a, c, d})
	s.Watch(nextCampaignLimit, func() bool { return s.Nodes.Leads(b) })
	s.Leaders.ForbidLeaders(electionsSoFar, b)
	reachedE := isAheadOfE && s.Nodes.Term(e) >= secondVoteTerm && s.Nodes.Term(e) > firstVoteTerm
	s.Confirm(moves.Saw(reachedE, "a second voter took a later term of the candidate"))

	// Give B a majority. If it has won, the reads miss the write.
	s.Clients.Read(s.Leaders.Gather(b, c, e))
}

// awaitLoneCampaign gives a node that was just isolated in the given term the time to campaign, and observes that it
// has raised its term.
func awaitLoneCampaign(s *moves.Player, node string, term uint64) moves.Observation {
	s.Wait(campaignWait)
	campaigns := s.Leaders.AwaitCampaign(campaignWait, term, node)
	if s.Nodes.Term(node) == term {
		return s.Nodes.WithTerms(
			moves.Hidden("a node that is alone keeps its term, as with PreVote, so it asks for no vote"))
	}
	return campaigns
}

// voteForCompleteLog tests that a node that lacks a committed entry gets no vote. The node that lags has been waiting
// for longer, so it usually asks first.
func voteForCompleteLog(s *moves.Player) {
	// maxJitter bounds a random wait, which lets each repetition meet C at another point of its election timeout.
	const maxJitter = 0.25
	a, b, c := beginWithThree(s)
	firstTerm := s.Nodes.Term(a)
	lags := s.Logs.Lacks(leaveBehind(s, a, c), c)
	s.Confirm(lags, s.Leaders.AwaitCampaign(0, firstTerm, c))
	s.Wait(s.Random.Float64() * maxJitter)
	s.Clients.Read(s.Leaders.Gather(b, c))
}

// voteForNewerLog tests that votes go to the newer log, not the longer one. By length alone only A could win the last
// election, and it lacks what B has committed.
func voteForNewerLog(s *moves.Player) {
	a, _, c, diverged := diverge(s, longTail, longTail/2, s.Links.Connect)
	s.Confirm(diverged)
	s.Links.Connect(a, c)
	s.Clients.Read(s.Leaders.Serve(c, a))
}

// candidateLearnsTerm tests that a candidate of an old term learns the current one. C votes in two terms without
// getting an entry, so of A and C only A can win. With PreVote, A's term stays behind C's until A learns the current
// term from C's rejection.
func candidateLearnsTerm(s *moves.Player) {
	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	s.Links.ConnectAndReset(a, b)
	lags := s.Logs.Lacks(s.Clients.Write(a, shortTail), c)
	delay := s.Links.Delay()

	// Let B win twice with C's vote. The cut keeps B's entries from C, and the restart ends B's leadership.
	for range 2 {
		s.Links.ConnectAndReset(b, c)
		s.Leaders.AwaitVictory(b)
		s.Links.IsolateAllAndReset()
		restartAndAwait(s, s.Faults.Inject(moves.Kill, b), b)
	}
	s.Faults.End(delay)

	// A has the newer log and C has the later term, and together they must elect A.
	isAhead := moves.Saw(s.Nodes.Term(c) > s.Nodes.Term(a), "the node that lags has the later term")
	s.Confirm(lags, s.Nodes.WithTerms(isAhead))
	s.Leaders.ElectAndRead(a, c)
}

// oldLeaderIsRejected tests that a follower rejects the leader of an old term. In the first round A is paused, so that
// it does not notice the loss of its quorum. In the second round it keeps running, and so has time to repeat its
// appends.
func oldLeaderIsRejected(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(b, c)
	hasTail := leaveTail(s, a, shortTail, 1, b, c)
	pause := new(moves.Fault) // Ending the zero fault does nothing.
	if s.Round == 0 {
		pause = s.Faults.Inject(moves.Pause, a)
	}
	follower := followerAfterElection(s, b, c)
	s.Confirm(hasTail, s.Clients.Acknowledged())

	// Let A reach only the follower of the new leader, which must reject A's entries.
	s.Links.Connect(a, follower)
	s.Clients.Offer(a)
	s.Faults.End(pause)
	s.Clients.Read(s.Leaders.Serve(follower, a))
}
