package rules

import (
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
		Outline:   "Write at the isolated A, and read at its successor.",
	},
	{
		Name:      "half-commits-nothing",
		Section:   "paper 5.3",
		Script:    halfCommitsNothing,
		Nodes:     4,
		sizes:     []int{4, 6},
		Statement: "Half of an even cluster commits nothing",
		Situation: "Two of four nodes have a tail that the others lack",
		Outline:   "Split four nodes into pairs, and write to both.",
	},
	{
		Name:      "replaced-write-not-denied",
		Section:   "paper 5.4.2",
		Script:    replacedWriteNotDenied,
		Nodes:     5,
		Timed:     true,
		Statement: "A write is not denied because one copy is lost",
		Situation: "Another leader replaces A's tail, which B still has and then commits",
		Outline:   "Of five nodes, only A and B have a tail. Let C replace it on A alone, and then elect B.",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "commit-only-matching",
		Section:   "paper, figure 2",
		Script:    commitOnlyMatching,
		Rounds:    2,
		Statement: "A follower commits only what matches the leader",
		Situation: "A has a tail that B and C lack, and these have committed as many later writes",
		Outline:   "Let A hear of a commit index that covers its tail, and make it the leader.",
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
		Outline:   "As in figure 8 of the paper, cut B off as it wins, let A replicate its old tail, and return to B.",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "open-request-not-denied",
		Section:   "paper 8",
		Script:    openRequestNotDenied,
		Timed:     true,
		Urgent:    true,
		Statement: "A write that may still commit is not denied",
		Situation: "A stops without having acknowledged a write that its successor has",
		Outline: "Ask A to stop while its last entries are on their way. The rule is unconfirmed if A finishes these " +
			"writes first.",
		faults: []moves.Kind{moves.Delay, moves.Stop},
	},
	{
		Name:      "progress-is-reset",
		Section:   "paper, figure 2",
		Script:    progressIsReset,
		Nodes:     5,
		Early:     true,
		Statement: "A new term counts no earlier acknowledgement",
		Situation: "A leads again, and has or gets acknowledgements of its overwritten tail from B",
		Outline: "Overwrite a tail that B has acknowledged, elect A again, and leave it two of five nodes and B's " +
			"late answers. A correct node keeps no trace of a late message, so the rule is at best unconfirmed.",
		faults: []moves.Kind{moves.Pause},
	},
}

// These are times of the scripts in this file, in elections.
const (
	// tailReplacementWait lets a node store the entries of a new leader, for which it must first drop its own tail. If
	// it is too short, the script goes on without its situation.
	tailReplacementWait = 0.25
	// contestedElectionLimit bounds the wait for an election that may take several terms, for example after split votes.
	contestedElectionLimit = 5
)

// commitNeedsMajority tests that a leader commits nothing alone.
func commitNeedsMajority(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(b, c)
	s.Confirm(leaveTail(s, a, shortTail, 1, b, c))
	s.Clients.Read(s.Leaders.Serve(b, c))
}

// halfCommitsNothing tests that half of an even cluster commits nothing.
func halfCommitsNothing(s *moves.Player) {
	s.NeedMajorities()
	n := s.Begin()

	// Split the cluster into halves, and send writes to the leader's half.
	s.Links.Split(n[:2], n[2:])
	tail := s.Clients.Tail(n[0], shortTail)
	earlier := s.Leaders.ElectionsOf(n...)
	s.Confirm(s.Logs.Has(n[1], tail, 1), s.Logs.Lacks(tail, n[2:]...))

	// Give the other half the time to elect a leader, and send it writes too.
	s.Wait(campaignWait)
	offered := s.Clients.Offer(n[2:]...)
	s.Wait(commitWait)

	// Neither half may have committed a write or elected a leader.
	s.Logs.ForbidCommits(tail, n[2:]...)
	s.Logs.ForbidCommits(offered, n[:2]...)
	s.Leaders.ForbidLeaders(earlier, n...)
}

// commitOnlyMatching tests that a follower commits only what matches the leader. A hears of a commit index that covers
// its own tail before that is replaced. In the first round A is connected to the leader B, whose entries for A
// were lost, so a heartbeat comes first. In the second round it is connected to C, which becomes the leader and must
// still search for the end of their common entries.
func commitOnlyMatching(s *moves.Player) {
	a, b, c, diverged := diverge(s, shortTail, 1, s.Links.ConnectAndReset)
	s.Clients.Write(b, 2*shortTail) // Move the commit index well beyond the end of A's tail.
	s.Confirm(diverged)
	leader, other := b, c
	if s.Round == 1 {
		leader, other = c, b
	}

	// Let A hear of the commit index over slow links, and repair its log.
	delay := s.Links.Delay()
	s.Links.Connect(a, leader)
	s.Leaders.Serve(leader, a)
	s.Faults.End(delay)

	// Make A the leader, so that the reads show whether it has applied its own tail.
	s.Leaders.ElectAndRead(a, other)
}

// oldEntriesNotCounted tests that old entries are not committed by counting. This is figure 8 of the paper. A's tail
// reaches a majority in a later term, and B can still overwrite it. So A must not show the tail before it has committed
// an entry of its own term, after which B cannot win.
func oldEntriesNotCounted(s *moves.Player) {
	// stepDownLimit bounds the wait for A to give up its first term once it reaches C.
	const stepDownLimit = 2
	s.Nodes.NeedRoles()
	a, b, c := beginWithThree(s)

	// Leave a tail at A. Let B win the next term, and leave an entry at B that reaches nobody.
	s.Clients.PrepareTail(a, longTail)
	delay := s.Links.Delay()
	s.Links.Connect(b, c)
	tail := s.Clients.Tail(a, longTail)
	b, c = s.Leaders.StopAtVictory(b, c)
	hasRivalEntry := leaveTail(s, b, 1, 1, c)

	// Let A win again with C's vote, and replicate its old tail to C.
	oldCommit := s.Nodes.Status(a).Commit
	s.Links.Connect(a, c)
	s.Watch(stepDownLimit, func() bool { return !s.Nodes.Leads(a) })
	s.Expect(s.Leaders.AwaitVictory(a, c) == a, "an entry of %s reached %s before the cut", b, c)
	s.Confirm(hasRivalEntry)
	s.Watch(replicationTimes[s.Round], func() bool { return s.Nodes.Status(a).Commit > oldCommit })
	// Read at A, which must not show its tail yet. The long round has no read, because a read that goes through the log
	// is an entry of A's new term, which A would then commit.
	if s.Round == shortReplicationRound {
		s.Clients.Glance(a)
	}

	// Return to B, which can overwrite the tail on C unless A has committed an entry of its new term.
	s.Links.Connect(b, c)
	s.Confirm(s.Logs.Has(c, tail, 1))
	s.Faults.End(delay)
	s.Clients.Read(s.Leaders.Serve(b, c))
	s.Leaders.Inspect(a, b)
}

// These are the rounds of [oldEntriesNotCounted].
const (
	shortReplicationRound = iota
	longReplicationRound
)

// replicationTimes says for each round how long A replicates its tail, in elections. The short round is for a leader
// that appends an entry when it wins, and must be stopped before that entry arrives. The long round is for a leader
// that needs a round trip for each entry by which it steps back in a follower's log.
var replicationTimes = []float64{shortReplicationRound: 0.2, longReplicationRound: 4}

// openRequestNotDenied tests that a write that may still commit is not denied. A's last entries are on their way when
// it stops, and its successor commits them.
func openRequestNotDenied(s *moves.Player) {
	// A gets writes earlyOffers times before its tail, with offerInterval after each. With a shorter interval they may
	// all wait for one append, and with a longer one they may all be acknowledged before A stops.
	const earlyOffers, offerInterval = 3, 0.06
	a, b, c := beginWithThree(s)
	s.Links.Delay()

	// Spread the writes over several round trips, because a leader may send only one append at a time.
	var sent []moves.Writes
	for range earlyOffers {
		sent = append(sent, s.Clients.Offer(a))
		s.Wait(offerInterval)
	}
	sent = append(sent, s.Clients.Tail(a, shortTail))
	open := s.Clients.Unanswered(sent...)

	// Stop A while these writes are open, and let its successor commit those that have arrived.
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

	// Leave a tail on A and B, and let the other three elect a leader, which becomes C.
	delay := s.Links.Delay()
	s.Links.Split(n[:2], n[2:])
	tail := s.Clients.Tail(a, shortTail)
	isCopied := s.Logs.Has(b, tail, 1)
	c := s.Leaders.AwaitVictory(n[2:]...)

	// Let C replace the tail on A alone, while A's clients still wait.
	s.Links.Connect(a, c)
	s.Faults.End(delay)
	rival := s.Clients.Offer(c)
	s.Wait(tailReplacementWait)
	voters := s.Nodes.Others(a, b, c)
	s.Confirm(isCopied, s.Logs.Has(a, rival, 1), s.Clients.ClientsWait(tail))

	// Let B win with the votes of D and E, and so commit the tail after all.
	s.Links.Split([]string{b, voters[0]}, []string{b, voters[1]})
	s.Expect(s.Leaders.TryServe(contestedElectionLimit, b) == b, "an entry of %s reached its voters before the cut", c)
	s.Clients.Read(b)
}

// progressIsReset tests that a new term counts no earlier acknowledgement. B acknowledges a long tail that is then
// overwritten. If A remembers that when it leads again, it takes itself, B and E for a majority, although only E has
// its new entries. The same happens if it counts B's last answers, which arrive only then.
func progressIsReset(s *moves.Player) {
	// answerWait lets B store the writes that it was just sent, and answer them. If it is too short, A has no
	// acknowledgement that it could count wrongly.
	const answerWait = 0.1
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]

	// Let B acknowledge a long tail of A.
	s.Clients.PrepareTail(a, 2*longTail)
	s.Links.Split([]string{a, b}, []string{c, d, e})
	tail := s.Clients.Tail(a, 2*longTail)
	s.Wait(answerWait)
	acknowledged := s.Logs.Has(b, tail, longTail)

	// Hold back B's answers to two more writes. Pause B, because its requests for votes would follow these answers and
	// depose A.
	s.Links.Hold(b, a)
	s.Clients.Offer(a)
	s.Wait(answerWait)
	pause := s.Faults.Inject(moves.Pause, b)

	// Let the other three elect a leader, which overwrites A's tail. If D leads, it swaps its part with C.
	s.Leaders.Serve(c, d, e)
	s.Links.Connect(a, c, d)
	if s.Leaders.Serve(c, d, a) == d {
		c, d = d, c
	}

	// Make A's log longer than the logs of D and E, so that A wins their votes.
	s.Links.Connect(a, c)
	s.Clients.Offer(a, c)
	s.Wait(tailReplacementWait)
	s.Leaders.Elect(a, d, e)
	s.Confirm(acknowledged, unseenArrival("the late acknowledgement"))

	// Leave A only E and the late answers of B. A must not commit the new writes.
	s.Links.Split([]string{a, e}, []string{b, c, d})
	s.Links.Release(b, a)
	s.Clients.Tail(a, shortTail)

	// The real majority lacks these writes, so its reads show the loss if A has acknowledged one.
	s.Links.Hold(b, a)
	s.Faults.End(pause)
	s.Clients.Read(s.Leaders.Serve(b, c, d))
}
