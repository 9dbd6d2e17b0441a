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
		faults:    []moves.Kind{moves.Remove},
	},
	{
		Name:      "members-survive-restart",
		Section:   "paper 6",
		Script:    membersSurviveRestart,
		Nodes:     4,
		Statement: "A removal survives a restart",
		Situation: "A node is removed, and the other three crash after a later write",
		faults:    []moves.Kind{moves.Remove, moves.Kill},
	},
	{
		Name:      "removed-leader-retires",
		Section:   "paper 6",
		Script:    removedLeaderRetires,
		Nodes:     4,
		Statement: "A removed leader counts for nothing",
		Situation: "A is removed and keeps running",
		faults:    []moves.Kind{moves.RemoveRunning},
	},
	{
		Name:      "learner-does-not-count",
		Section:   "dissertation 4.2.1",
		Script:    learnerDoesNotCount,
		Nodes:     5,
		Statement: "A learner counts for no majority",
		Situation: "A and a learner have a tail that the other voters lack",
		faults:    []moves.Kind{moves.Learners},
	},
	{
		Name:      "one-change-at-a-time",
		Section:   "dissertation 4.1",
		Script:    oneChangeAtATime,
		Nodes:     5,
		Statement: "A change waits until the one before is committed",
		Situation: "A has an uncommitted removal, and is asked for a second one",
		faults:    []moves.Kind{moves.RemoveRunning},
	},
	{
		Name:      "new-leader-commits-first",
		Section:   "raft-dev 2015",
		Script:    newLeaderCommitsFirst,
		Nodes:     4,
		Timed:     true,
		Statement: "A new leader commits an entry before a change",
		Situation: "A has an uncommitted removal, and its successor is asked for another one before it has a commit",
		faults:    []moves.Kind{moves.RemoveRunning, moves.Delay},
	},
}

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
	n := s.Begin()
	removal := s.Faults.Inject(moves.Remove, n[3])
	s.Clients.Write(s.Leaders.Serve(n[:3]...), longTail)
	s.Wait(0.5)
	s.Confirm(s.Faults.TookEffect(removal))
	restartAll(s, moves.Kill, n[:3]...)
	s.Leaders.Serve(n[:3]...)
	s.Wait(1)
	s.Links.Connect(n[1:3]...)
	s.Clients.Read(s.Leaders.Serve(n[1:3]...))
}

// removedLeaderRetires tests that a removed leader counts for nothing. A and B would be two of three if A still
// counted.
func removedLeaderRetires(s *moves.Player) {
	n := s.Begin()
	a, b, c, d := n[0], n[1], n[2], n[3]
	s.Confirm(s.Faults.TookEffect(s.Faults.Inject(moves.RemoveRunning, a)))
	s.Leaders.Serve(b, c, d)
	s.Wait(0.5)
	s.Links.Split([]string{a, b}, []string{c, d})
	s.Clients.Offer(a, b)
	leader := s.Leaders.Serve(c, d)
	s.Clients.Ask(a)
	s.Clients.Read(leader)
}

// learnerDoesNotCount tests that a learner counts for no majority. A and two learners would be a majority if learners
// counted, or if A still counted the voters that have elected it.
func learnerDoesNotCount(s *moves.Player) {
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	learners := s.Members.MakeLearners(d, e)
	s.Clients.Write(a, 1)
	s.Wait(0.5)
	s.Links.Split([]string{a, d, e}, []string{b, c})
	tail := s.Clients.Tail(a, shortTail)
	s.Confirm(s.Logs.Has(d, tail, 1), s.Logs.Lacks(tail, b, c))
	leader := s.Leaders.Serve(b, c)
	s.Clients.Ask(a)
	s.Wait(2)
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
	appends := s.Members.Appends(a)
	s.Links.Split([]string{a, b}, []string{c, d, e})
	s.Members.Propose(proposals, d)
	s.Confirm(appends())
	s.Members.Propose(proposals, e)
	s.Clients.Offer(a)
	leader := s.Leaders.Serve(c, d, e)
	s.Clients.Ask(a)
	s.Clients.Read(leader)
	// A must not have acknowledged a removal that it has dropped.
	s.Members.CompareMembers(leader)
}

// newLeaderCommitsFirst tests that a new leader commits an entry before a change. Each of two leaders removes another
// one of four nodes, so two nodes are a majority for each. The second one must first commit an entry on three, or else
// the first one can still win an election, as Ongaro reported on raft-dev in 2015.
func newLeaderCommitsFirst(s *moves.Player) {
	s.Nodes.NeedRoles()
	n := s.Begin()
	a, b, c, d := n[0], n[1], n[2], n[3]
	proposals := s.Members.PrepareProposals()
	defer s.Members.CompleteProposals(proposals)
	appends := s.Members.Appends(a)
	s.Links.Delay()
	s.Links.ConnectAndReset(b, c, d)
	s.Members.Propose(proposals, d)
	isUncommitted := appends()
	keepsLog := map[string]func() moves.Observation{b: s.Logs.KeepsLog(b), c: s.Logs.KeepsLog(c)}
	if s.Leaders.AwaitVictory(b, c, d) == c {
		b, c = c, b
	}
	s.Links.ConnectAndReset(b, d)
	s.Members.Propose(proposals, c)
	s.Confirm(isUncommitted, keepsLog[c]())
	if s.Leaders.TryServe(1, b, d) == "" {
		return
	}
	s.Links.Split([]string{a, c}, []string{b, d})
	if leader := s.Leaders.TryServe(5, a, c); leader != "" {
		s.Clients.Read(leader)
	}
}
