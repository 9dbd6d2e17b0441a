package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// membership has the rules for changes of the members.
var membership = []Rule{
	{
		Name:      "new-member-catches-up",
		Section:   "paper 6",
		Script:    newMemberCatchesUp,
		Early:     true,
		Statement: "A new member gets the whole state",
		Situation: "C is removed, and a write is committed without it",
		Outline:   "Remove C, write, let it join without data, and make it the leader.",
		faults:    []moves.Kind{moves.Remove},
	},
	{
		Name:      "members-survive-restart",
		Section:   "paper 6",
		Script:    membersSurviveRestart,
		Nodes:     4,
		Statement: "A removal survives a restart",
		Situation: "A node is removed, and the other three crash after a later write",
		Outline:   "Remove one of four nodes, restart the others, and connect only two.",
		faults:    []moves.Kind{moves.Remove, moves.Kill},
	},
	{
		Name:      "removed-leader-retires",
		Section:   "paper 6",
		Script:    removedLeaderRetires,
		Nodes:     4,
		Statement: "A removed leader counts for nothing",
		Situation: "A is removed and keeps running",
		Outline:   "Remove A, leave it running, and connect it only to B.",
		faults:    []moves.Kind{moves.RemoveRunning},
	},
	{
		Name:      "learner-does-not-count",
		Section:   "dissertation 4.2.1",
		Script:    learnerDoesNotCount,
		Nodes:     5,
		Statement: "A learner counts for no majority",
		Situation: "A and a learner have a tail that the other voters lack",
		Outline:   "Make learners of two of five nodes, or remove one, and connect A only to them.",
		faults:    []moves.Kind{moves.Promote},
	},
	{
		Name:      "one-change-at-a-time",
		Section:   "dissertation 4.1",
		Script:    oneChangeAtATime,
		Nodes:     5,
		Statement: "A change waits until the one before is committed",
		Situation: "A has an uncommitted removal, and is asked for a second one",
		Outline: "Of five nodes, connect A only to B, and ask A to remove two others. The next leader must not list " +
			"a node whose removal A has acknowledged.",
		faults: []moves.Kind{moves.RemoveRunning},
	},
	{
		Name:      "new-leader-commits-first",
		Section:   "raft-dev 2015",
		Script:    newLeaderCommitsFirst,
		Nodes:     4,
		Timed:     true,
		Statement: "A new leader commits an entry before a change",
		Situation: "A has an uncommitted removal, and its successor is asked for another one before it has a commit",
		Outline: "Isolate A, and ask it to remove one of four nodes. As soon as its successor wins, ask that to " +
			"remove another.",
		faults: []moves.Kind{moves.RemoveRunning, moves.Delay},
	},
}

// memberChangeWait is the time, in elections, in which the followers learn that a change of the members is committed.
// If it is too short, a correct follower may still use the former members when the script goes on.
const memberChangeWait = 0.5

// newMemberCatchesUp tests that a new member gets the whole state.
func newMemberCatchesUp(s *moves.Player) {
	a, b, c := beginWithThree(s)
	removal := s.Faults.Inject(moves.Remove, c)
	s.Clients.Write(s.Leaders.Serve(a, b), longTail)
	s.Confirm(s.Faults.TookEffect(removal), s.Clients.Acknowledged())
	s.Heal()
	s.Leaders.Inspect(c, a)
}

// membersSurviveRestart tests that a removal survives a restart. Two nodes are a majority of the three that remain, but
// not of the four with which they were first started. Each has committed later entries, so it knows that the removal is
// committed.
func membersSurviveRestart(s *moves.Player) {
	// replayWait lets the restarted followers apply their logs again, including the removal, before the links are cut.
	const replayWait = 1
	n := s.Begin()

	// Remove the fourth node, and commit later entries.
	removal := s.Faults.Inject(moves.Remove, n[3])
	s.Clients.Write(s.Leaders.Serve(n[:3]...), longTail)
	s.Wait(memberChangeWait)
	s.Confirm(s.Faults.TookEffect(removal))

	// Restart the other three, which must restore the members from what they have stored.
	restartAll(s, moves.Kill, n[:3]...)
	s.Leaders.Serve(n[:3]...)
	s.Wait(replayWait)

	// Two of them must now be able to serve.
	s.Clients.Read(s.Leaders.Gather(n[1:3]...))
}

// removedLeaderRetires tests that a removed leader counts for nothing. If A took itself for one of the three remaining
// voters, A and B would seem to be a majority.
func removedLeaderRetires(s *moves.Player) {
	n := s.Begin()
	a, b, c, d := n[0], n[1], n[2], n[3]
	s.Confirm(s.Faults.TookEffect(s.Faults.Inject(moves.RemoveRunning, a)))
	s.Leaders.Serve(b, c, d)
	s.Wait(memberChangeWait)

	// Connect A only to B. These two must commit no write and serve no read, while C and D go on.
	s.Links.Split([]string{a, b}, []string{c, d})
	s.Clients.Offer(a, b)
	leader := s.Leaders.Serve(c, d)
	s.Clients.Ask(a)
	s.Clients.Read(leader)
}

// learnerDoesNotCount tests that a learner counts for no majority. A and two learners would be a majority if learners
// counted, or if A still counted the voters that have elected it.
func learnerDoesNotCount(s *moves.Player) {
	// learnerElectionWait gives A's side the time for an election, in which it must not be able to choose a leader.
	const learnerElectionWait = 2
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]

	// Take the votes from D and E, and let all nodes learn of that.
	learners := s.Members.MakeLearners(d, e)
	s.Clients.Write(a, 1)
	s.Wait(memberChangeWait)

	// Leave A only these two. B and C are a majority of the voters, and elect a new leader.
	s.Links.Split([]string{a, d, e}, []string{b, c})
	tail := s.Clients.Tail(a, shortTail)
	s.Confirm(s.Logs.Has(d, tail, 1), s.Logs.Lacks(tail, b, c))
	leader := s.Leaders.Serve(b, c)

	// A must serve no read. Nobody on its side may commit a write, even after the time for an election.
	s.Clients.Ask(a)
	s.Wait(learnerElectionWait)
	s.Clients.Offer(a)
	s.Clients.Offer(learners...)
	s.Clients.Read(leader)
}

// oneChangeAtATime tests that a change waits until the one before is committed. A and B would be two of three if both
// removals counted, while C, D and E are three of five.
func oneChangeAtATime(s *moves.Player) {
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	proposals := s.Members.PrepareProposals()
	defer s.Members.CompleteProposals(proposals)
	observeAppend := s.Members.Appends(a)

	// Leave A only B, and ask it for two removals, of which the first cannot be committed.
	s.Links.Split([]string{a, b}, []string{c, d, e})
	s.Members.Propose(proposals, d)
	s.Confirm(observeAppend())
	s.Members.Propose(proposals, e)

	// A must commit no write and serve no read, while the other three go on.
	s.Clients.Offer(a)
	leader := s.Leaders.Serve(c, d, e)
	s.Clients.Ask(a)
	s.Clients.Read(leader)
	// A must not have acknowledged a removal that it has dropped.
	s.Members.CompareMembers(leader)
}

// newLeaderCommitsFirst tests that a new leader commits an entry before a change. Two successive leaders each remove a
// different one of four nodes, so that each of them takes two nodes for a majority. The second leader must first commit
// an entry on three nodes, because the first one could otherwise still win an election. Ongaro reported this bug on
// raft-dev in 2015.
func newLeaderCommitsFirst(s *moves.Player) {
	const (
		// prematureCommitLimit bounds the wait for B to commit with D alone. A correct system always uses it up.
		prematureCommitLimit = 1
		// comebackLimit bounds the wait for A to serve again. It is longer, because A must first win an election.
		comebackLimit = 5
	)
	s.Nodes.NeedRoles()
	n := s.Begin()
	a, b, c, d := n[0], n[1], n[2], n[3]
	proposals := s.Members.PrepareProposals()
	defer s.Members.CompleteProposals(proposals)
	observeAppend := s.Members.Appends(a)

	// Isolate A, and let it append the removal of D. The delay must end first, because with it the list of the members
	// can take longer than the nemesis waits.
	defer s.Faults.End(s.Links.Delay())
	s.Links.ConnectAndReset(b, c, d)
	s.Members.Propose(proposals, d)
	isUncommitted := observeAppend()

	// As soon as a successor wins, leave it only D, and ask it to remove C. If C wins, it swaps its part with B.
	observeLogOfB, observeLogOfC := s.Logs.KeepsLog(b), s.Logs.KeepsLog(c)
	if s.Leaders.AwaitVictory(b, c, d) == c {
		b, c = c, b
		observeLogOfC = observeLogOfB
	}
	s.Links.ConnectAndReset(b, d)
	s.Members.Propose(proposals, c)
	s.Confirm(isUncommitted, observeLogOfC())

	// A correct leader has not begun the removal, so it cannot commit with D alone.
	if s.Leaders.TryServe(prematureCommitLimit, b, d) == "" {
		return
	}

	// B and D have committed a write. If A can win with C's vote, its reads miss that write.
	s.Links.Split([]string{a, c}, []string{b, d})
	if leader := s.Leaders.TryServe(comebackLimit, a, c); leader != "" {
		s.Clients.Read(leader)
	}
}
