package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/script/moves"
)

// commitment has the rules that say when an entry is committed.
var commitment = []Rule{
	{
		Name:      "commit-needs-majority",
		Section:   "paper 5.3",
		Script:    commitNeedsMajority,
		Early:     true,
		Statement: "A leader commits nothing alone",
		Situation: "A has a tail that B and C lack",
	},
	{
		Name:      "half-commits-nothing",
		Section:   "paper 5.3",
		Script:    halfCommitsNothing,
		Nodes:     4,
		sizes:     []int{4, 6},
		Statement: "Half of an even cluster commits nothing",
		Situation: "Two of four nodes have a tail that the others lack",
	},
	{
		Name:      "replaced-write-not-denied",
		Section:   "paper 5.4.2",
		Script:    replacedWriteNotDenied,
		Nodes:     5,
		Timed:     true,
		Statement: "A write is not denied because one copy is lost",
		Situation: "Another leader replaces A's tail, which B still has and then commits",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "commit-only-matching",
		Section:   "paper, figure 2",
		Script:    commitOnlyMatching,
		Rounds:    2,
		Statement: "A follower commits only what matches the leader",
		Situation: "A has a tail that B and C lack, and these have committed as many later writes",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "old-entries-not-counted",
		Section:   "paper 5.4.2",
		Script:    oldEntriesNotCounted,
		Batches:   true,
		Timed:     true,
		Rounds:    len(replicationTimes),
		Statement: "Old entries are not committed by counting",
		Situation: "A's tail reaches C in a later term, and B has an entry that C lacks",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "open-request-not-denied",
		Section:   "paper 8",
		Script:    openRequestNotDenied,
		Timed:     true,
		Statement: "A write that may still commit is not denied",
		Situation: "A stops without having acknowledged a write that its successor has",
		faults:    []moves.Kind{moves.Delay, moves.Stop},
	},
	{
		Name:      "progress-is-reset",
		Section:   "paper, figure 2",
		Script:    progressIsReset,
		Nodes:     5,
		Early:     true,
		Statement: "A new term counts no earlier acknowledgement",
		Situation: "A leads again, and has or gets acknowledgements of its overwritten tail from B",
		faults:    []moves.Kind{moves.Pause},
	},
}

// commitNeedsMajority tests that a leader commits nothing alone.
func commitNeedsMajority(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(b, c)
	s.Confirm(leaveTail(s, a, shortTail, 1, b, c))
	s.Clients.Read(s.Leaders.Serve(b, c))
}

// halfCommitsNothing tests that half of an even cluster commits nothing. Only the leader's half gets writes at first.
// The other half has the time to elect a leader, and then gets some too.
func halfCommitsNothing(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()
	s.Links.Split(n[:2], n[2:])
	tail := s.Clients.Tail(n[0], shortTail)
	earlier := s.Leaders.ElectionsOf(n...)
	s.Confirm(s.Logs.Has(n[1], tail, 1), s.Logs.Lacks(tail, n[2:]...))
	s.Wait(3)
	offered := s.Clients.Offer(n[2:]...)
	s.Wait(0.5)
	s.Logs.ForbidCommits(tail, n[2:]...)
	s.Logs.ForbidCommits(offered, n[:2]...)
	s.Leaders.ForbidLeaders(earlier, n...)
}

// commitOnlyMatching tests that a follower commits only what matches the leader. A hears of a commit index that covers
// its own tail before that is replaced. In the first round B's entries were lost, so a heartbeat comes first. In the
// second round C still searches for the end of their common entries.
func commitOnlyMatching(s *moves.Player) {
	a, leader, other, diverged := diverge(s, shortTail, 1, s.Links.ConnectAndReset)
	s.Clients.Write(leader, 2*shortTail)
	s.Confirm(diverged)
	if s.Round == 1 {
		leader, other = other, leader
	}
	delay := s.Links.Delay()
	s.Links.Connect(a, leader)
	s.Leaders.Serve(leader, a)
	s.Faults.End(delay)
	s.Leaders.Elect(a, other)
	s.Clients.Read(a)
}

// oldEntriesNotCounted tests that old entries are not committed by counting. This is figure 8 of the paper. A's tail
// reaches a majority in a later term, and B can still overwrite it. So A must not show the tail before it has committed
// an entry of its own term, after which B cannot win.
func oldEntriesNotCounted(s *moves.Player) {
	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)
	s.Clients.OpenClients(a, longTail)
	delay := s.Links.Delay()
	s.Links.Connect(b, c)
	tail := s.Clients.Tail(a, longTail)
	b, c = s.Leaders.StopAtVictory(b, c)
	rival := leaveTail(s, b, 1, 1, c)
	committed := s.Nodes.Status(a).Commit
	s.Links.Connect(a, c)
	s.Watch(2, func() bool { return !s.Nodes.Leads(a) })
	s.Expect(s.Leaders.AwaitVictory(a, c) == a, "an entry of %s reached %s before the cut", b, c)
	s.Confirm(rival)
	s.Watch(replicationTimes[s.Round], func() bool { return s.Nodes.Status(a).Commit > committed })
	// The long round has no read. One that goes through the log is an entry of A's term, which A would then commit.
	if s.Round == 0 {
		s.Clients.Glance(a)
	}
	s.Links.Connect(b, c)
	s.Confirm(s.Logs.Has(c, tail, 1))
	s.Faults.End(delay)
	s.Clients.Read(s.Leaders.Serve(b, c))
	s.Leaders.Inspect(a, b)
}

// replicationTimes are how long A replicates its tail in each round, in elections. A leader that appends an entry when
// it wins must be stopped before that arrives, and another one may step back by one entry for each round trip.
var replicationTimes = []float64{0.2, 4}

// openRequestNotDenied tests that a write that may still commit is not denied. A's last entries are on their way when
// it stops, and its successor commits them. The writes are spread over several round trips, because a leader may send
// only one append at a time.
func openRequestNotDenied(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Delay()
	var sent []moves.Writes
	for range 3 {
		sent = append(sent, s.Clients.Offer(a))
		s.Wait(0.06)
	}
	sent = append(sent, s.Clients.Tail(a, shortTail))
	open := s.Clients.Open(sent...)
	s.Confirm(s.Faults.TookEffect(s.Faults.Inject(moves.Stop, a)))
	leader := s.Leaders.Serve(b, c)
	s.Confirm(s.Logs.SuccessorHasUnacknowledged(leader, open))
	s.Clients.Read(leader)
}

// replacedWriteNotDenied tests that a write is not denied because one copy is lost. C replaces A's tail with entries
// that it never commits. A must not tell its clients that their writes have failed, because B has them too, and can
// still win the votes of D and E.
func replacedWriteNotDenied(s *moves.Player) {
	s.Nodes.NeedRoles()
	n := s.Begin()
	a, b := n[0], n[1]
	delay := s.Links.Delay()
	s.Links.Split(n[:2], n[2:])
	tail := s.Clients.Tail(a, shortTail)
	isCopied := s.Logs.Has(b, tail, 1)
	if !s.Links.CutsStopSentMessages() {
		holdFirstEntries(s, n[2:])
	}
	c := s.Leaders.AwaitVictory(n[2:]...)
	s.Links.Connect(a, c)
	s.Faults.End(delay)
	rival := s.Clients.Offer(c)
	s.Wait(0.25) // Wait for A to store the entries of C.
	voters := s.Nodes.Others(a, b, c)
	s.Confirm(isCopied, s.Logs.Has(a, rival, 1), s.Clients.ClientsWait(tail))
	s.Links.Split([]string{b, voters[0]}, []string{b, voters[1]})
	s.Expect(s.Leaders.TryServe(5, b) == b, "an entry of %s reached its voters before the cut", c)
	s.Clients.Read(b)
}

// holdFirstEntries waits for an election among some nodes. If the statuses show a candidate whose votes are on their
// way, it holds back what that node sends next.
func holdFirstEntries(s *moves.Player, nodes []string) {
	hasAllVotes := func(node string) bool {
		own := s.Nodes.Status(node)
		return own.Role == "candidate" && !slices.ContainsFunc(nodes, func(other string) bool {
			voter := s.Nodes.Status(other)
			return other != node && (voter.Role != "follower" || voter.Term != own.Term)
		})
	}
	oldTerm := s.Nodes.Term(nodes[0])
	winner := -1
	s.Watch(5, func() bool {
		winner = slices.IndexFunc(nodes, func(node string) bool { return s.Nodes.Term(node) > oldTerm && hasAllVotes(node) })
		return winner >= 0 || slices.ContainsFunc(nodes, s.Nodes.Leads)
	})
	for i, voter := range nodes {
		if winner >= 0 && i != winner {
			s.Links.Hold(nodes[winner], voter)
		}
	}
}

// progressIsReset tests that a new term counts no earlier acknowledgement. B acknowledges a long tail that is then
// overwritten. If A remembers that when it leads again, it takes itself and E for a majority. The same happens if it
// counts B's last answers, which arrive only then. B is paused meanwhile, because its requests for votes would follow
// these answers and depose A.
func progressIsReset(s *moves.Player) {
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	s.Clients.OpenClients(a, 2*longTail)
	s.Links.Split([]string{a, b}, []string{c, d, e})
	tail := s.Clients.Tail(a, 2*longTail)
	s.Wait(0.1)
	acknowledged := s.Logs.Has(b, tail, longTail)
	s.Links.Hold(b, a)
	s.Clients.Offer(a)
	s.Wait(0.1)
	pause := s.Faults.Inject(moves.Pause, b)
	s.Leaders.Serve(c, d, e)
	s.Links.Connect(a, c, d)
	if s.Leaders.Serve(c, d, a) == d {
		c, d = d, c
	}
	s.Links.Connect(a, c)
	// This makes A's log longer than D's.
	s.Clients.Offer(a, c)
	s.Wait(0.25)
	s.Leaders.Elect(a, d, e)
	s.Confirm(acknowledged, unseenArrival("the late acknowledgement"))
	s.Links.Split([]string{a, e}, []string{b, c, d})
	s.Links.Release(b, a)
	s.Clients.Tail(a, shortTail)
	s.Links.Hold(b, a)
	s.Faults.End(pause)
	s.Clients.Read(s.Leaders.Serve(b, c, d))
}
