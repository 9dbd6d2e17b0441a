package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/script/moves"
)

var commitment = []Rule{
	{
		Name: "commit-needs-majority", Section: "paper 5.3", Script: commitNeedsMajority,
		Early:     true,
		Statement: "A leader commits nothing alone",
		Situation: "A has a tail that B and C lack",
	},
	{
		Name: "half-commits-nothing", Section: "paper 5.3", Script: halfCommitsNothing, Nodes: 4,
		sizes:     []int{4, 6},
		Statement: "Half of an even cluster commits nothing",
		Situation: "Two of four nodes have a tail that the others lack",
	},
	{
		Name: "replaced-write-not-denied", Section: "paper 5.4.2", Script: replacedWriteNotDenied, Nodes: 5, Timed: true,
		Statement: "A write is not denied because one copy is lost",
		Situation: "Another leader replaces A's tail, which B still has and then commits",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "commit-only-matching", Section: "paper, figure 2", Script: commitOnlyMatching, Rounds: 2,
		Statement: "A follower commits only what matches the leader",
		Situation: "A has a tail that B and C lack, and these have committed as many later writes",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "old-entries-not-counted", Section: "paper 5.4.2", Script: oldEntriesNotCounted, Batches: true, Timed: true,
		Rounds:    len(replicationTimes),
		Statement: "Old entries are not committed by counting",
		Situation: "A's tail reaches C in a later term, and B has an entry that C lacks",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name: "open-request-not-denied", Section: "paper 8", Script: openRequestNotDenied, Timed: true,
		Statement: "A write that may still commit is not denied",
		Situation: "A stops without having acknowledged a write that its successor has",
		faults:    []moves.Kind{moves.Delay, moves.Stop},
	},
	{
		Name: "progress-is-reset", Section: "paper, figure 2", Script: progressIsReset, Nodes: 5,
		Early:     true,
		Statement: "A new term counts no earlier acknowledgement",
		Situation: "A leads again, and has or gets acknowledgements of its overwritten tail from B",
		faults:    []moves.Kind{moves.Pause},
	},
}

func commitNeedsMajority(s *moves.Player) {
	a, b, c := three(s)
	s.Connect(b, c)
	s.Confirm(leaveTail(s, a, shortTail, 1, b, c))
	s.Read(s.Serve(b, c))
}

// Only the leader's half gets writes at first. The other half has the time to elect a leader, and then gets some too.
func halfCommitsNothing(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()
	s.Split(n[:2], n[2:])
	tail := s.Tail(n[0], shortTail)
	earlier := s.ElectionsOf(n...)
	s.Confirm(s.Has(n[1], tail, 1), s.Lacks(tail, n[2:]...))
	s.Wait(3)
	offered := s.Offer(n[2:]...)
	s.Wait(0.5)
	s.ForbidCommits(tail, n[2:]...)
	s.ForbidCommits(offered, n[:2]...)
	s.ForbidLeaders(earlier, n...)
}

// A hears of a commit index that covers its own tail before that is replaced. In the first round B's entries were lost,
// so a heartbeat comes first. In the second round C still searches for the end of their common entries.
func commitOnlyMatching(s *moves.Player) {
	a, leader, other, diverged := diverge(s, shortTail, 1, s.ConnectAndReset)
	s.Write(leader, 2*shortTail)
	s.Confirm(diverged)
	if s.Round == 1 {
		leader, other = other, leader
	}
	delay := s.Delay()
	s.Connect(a, leader)
	s.Serve(leader, a)
	s.End(delay)
	s.Elect(a, other)
	s.Read(a)
}

// Figure 8 of the paper. A's tail reaches a majority in a later term, and B can still overwrite it. So A must not show
// the tail before it has committed an entry of its own term, after which B cannot win.
func oldEntriesNotCounted(s *moves.Player) {
	s.NeedRoles()
	a, b, c := three(s)
	s.OpenClients(a, longTail)
	delay := s.Delay()
	s.Connect(b, c)
	tail := s.Tail(a, longTail)
	b, c = s.StopAtVictory(b, c)
	rival := leaveTail(s, b, 1, 1, c)
	committed := s.Status(a).Commit
	s.Connect(a, c)
	s.Watch(2, func() bool { return !s.Leads(a) })
	s.Expect(s.AwaitVictory(a, c) == a, "an entry of %s reached %s before the cut", b, c)
	s.Confirm(rival)
	s.Watch(replicationTimes[s.Round], func() bool { return s.Status(a).Commit > committed })
	if s.Round == 0 { // a read that goes through the log is an entry of A's term, which A would commit in the long round
		s.Glance(a)
	}
	s.Connect(b, c)
	s.Confirm(s.Has(c, tail, 1))
	s.End(delay)
	s.Read(s.Serve(b, c))
	s.Inspect(a, b)
}

// replicationTimes are how long A replicates its tail in each round, in elections. A leader that appends an entry when
// it wins must be stopped before that arrives, and another one may step back by one entry for each round trip.
var replicationTimes = []float64{0.2, 4}

// A's last entries are on their way when it stops, and its successor commits them. The writes are spread over several
// round trips, because a leader may send only one append at a time.
func openRequestNotDenied(s *moves.Player) {
	a, b, c := three(s)
	s.Delay()
	var sent []moves.Writes
	for range 3 {
		sent = append(sent, s.Offer(a))
		s.Wait(0.06)
	}
	sent = append(sent, s.Tail(a, shortTail))
	open := s.Open(sent...)
	s.Confirm(s.TookEffect(s.Inject(moves.Stop, a)))
	leader := s.Serve(b, c)
	s.Confirm(s.HasUnacknowledged(leader, open))
	s.Read(leader)
}

// C replaces A's tail with entries that it never commits. A must not tell its clients that their writes have failed,
// because B has them too, and can still win the votes of D and E.
func replacedWriteNotDenied(s *moves.Player) {
	s.NeedRoles()
	n := s.Begin()
	a, b := n[0], n[1]
	delay := s.Delay()
	s.Split(n[:2], n[2:])
	tail := s.Tail(a, shortTail)
	isCopied := s.Has(b, tail, 1)
	if !s.CutsStopSentMessages() {
		holdFirstEntries(s, n[2:])
	}
	c := s.AwaitVictory(n[2:]...)
	s.Connect(a, c)
	s.End(delay)
	rival := s.Offer(c)
	s.Wait(0.25) // for A to store the entries of C
	voters := s.Others(a, b, c)
	s.Confirm(isCopied, s.Has(a, rival, 1), s.ClientsWait(tail))
	s.Split([]string{b, voters[0]}, []string{b, voters[1]})
	s.Expect(s.TryServe(5, b) == b, "an entry of %s reached its voters before the cut", c)
	s.Read(b)
}

// holdFirstEntries waits for an election among some nodes. If the statuses show a candidate whose votes are on their
// way, it holds back what that node sends next.
func holdFirstEntries(s *moves.Player, nodes []string) {
	hasAllVotes := func(node string) bool {
		own := s.Status(node)
		return own.Role == "candidate" && !slices.ContainsFunc(nodes, func(other string) bool {
			voter := s.Status(other)
			return other != node && (voter.Role != "follower" || voter.Term != own.Term)
		})
	}
	oldTerm := s.Term(nodes[0])
	winner := -1
	s.Watch(5, func() bool {
		winner = slices.IndexFunc(nodes, func(node string) bool { return s.Term(node) > oldTerm && hasAllVotes(node) })
		return winner >= 0 || slices.ContainsFunc(nodes, s.Leads)
	})
	for i, voter := range nodes {
		if winner >= 0 && i != winner {
			s.Hold(nodes[winner], voter)
		}
	}
}

// B acknowledges a long tail that is then overwritten. If A remembers that when it leads again, it takes itself and E
// for a majority. The same happens if it counts B's last answers, which arrive only then. B is paused meanwhile,
// because its requests for votes would follow these answers and depose A.
func progressIsReset(s *moves.Player) {
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	s.OpenClients(a, 2*longTail)
	s.Split([]string{a, b}, []string{c, d, e})
	tail := s.Tail(a, 2*longTail)
	s.Wait(0.1)
	acknowledged := s.Has(b, tail, longTail)
	s.Hold(b, a)
	s.Offer(a)
	s.Wait(0.1)
	pause := s.Inject(moves.Pause, b)
	s.Serve(c, d, e)
	s.Connect(a, c, d)
	if s.Serve(c, d, a) == d {
		c, d = d, c
	}
	s.Connect(a, c)
	s.Offer(a, c) // so that A's log is longer than D's
	s.Wait(0.25)
	s.Elect(a, d, e)
	s.Confirm(acknowledged, unseenArrival("the late acknowledgement"))
	s.Split([]string{a, e}, []string{b, c, d})
	s.Release(b, a)
	s.Tail(a, shortTail)
	s.Hold(b, a)
	s.End(pause)
	s.Read(s.Serve(b, c, d))
}
