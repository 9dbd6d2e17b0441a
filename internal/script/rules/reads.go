package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// reads has the rules that keep reads linearizable.
var reads = []Rule{
	{
		Name:      "deposed-leader-read",
		Section:   "paper 8",
		Script:    deposedLeaderRead,
		Reads:     true,
		Repeats:   2,
		Early:     true,
		Statement: "A deposed leader serves no read",
		Situation: "A takes itself for the leader, and gets a read after its successor has committed a write",
		Outline:   "Read at the isolated A just after its successor's first write.",
	},
	{
		Name:      "paused-leader-read",
		Section:   "paper 8",
		Script:    pausedLeaderRead,
		Reads:     true,
		Statement: "Late heartbeats confirm no read after a pause",
		Situation: "A was paused as the leader, gets a read after its successor has committed, and then hears from C",
		Outline:   "Resume A with a read, and with answers from before its pause.",
		faults:    []moves.Kind{moves.Pause},
	},
	{
		Name:      "new-leader-read",
		Section:   "paper 8",
		Script:    newLeaderRead,
		Timed:     true,
		Reads:     true,
		Repeats:   2,
		Statement: "A new leader reads only after its first commit",
		Situation: "B has a write that C lacks, and is cut off from A before it hears of the commit",
		Outline:   "Isolate A as it acknowledges a write, and keep reading at the others.",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "follower-read",
		Section:   "dissertation 6.4",
		Script:    followerRead,
		Reads:     true,
		Statement: "A follower that lags serves no old value",
		Situation: "C lacks a committed write, and gets reads of it",
		Outline:   "Read at followers that lack a write, or the news of its commit.",
		faults:    []moves.Kind{moves.Delay},
	},
	{
		Name:      "restarted-node-read",
		Section:   "paper 8",
		Script:    restartedNodeRead,
		Repeats:   3,
		Reads:     true,
		Statement: "A node reads only after it has replayed its log",
		Situation: "All nodes have crashed after a write, and get reads from their restart on",
		Outline:   "Restart all nodes, and keep reading.",
		faults:    []moves.Kind{moves.Delay, moves.Kill},
	},
}

// staleAnswerWait is how long a script leaves a deposed leader isolated after a read, so that the leader has time to
// give a stale answer before the cluster is healed. The unit is the time of an election. The value comes from
// experience: a shorter wait can miss a slow answer, and a longer one slows down every attempt.
const staleAnswerWait = 0.25

// deposedLeaderRead tests that a deposed leader serves no read. A leader that checks its quorum steps down soon, so the
// read follows the new leader's first write at once.
func deposedLeaderRead(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Leaders.Gather(b, c)
	s.Confirm(s.Clients.Acknowledged())
	s.Clients.Ask(a)
	s.Confirm(s.Nodes.StillLeads(a))
	s.Wait(staleAnswerWait)
}

// pausedLeaderRead tests that late heartbeats confirm no read after a pause. When A resumes, it finds a read, and then
// the answers that its followers gave while it still led.
func pausedLeaderRead(s *moves.Player) {
	// These times are in elections, and come from experience.
	const (
		// followersAnswerWait lets the followers answer A. If it is much longer, A steps down before it is paused.
		followersAnswerWait = 0.15
		// readsAnswerWait lets A answer the reads after it has resumed. If it is shorter, a stale answer may be missed.
		readsAnswerWait = 0.5
		// laterTermLimit bounds the wait for A to report a later term. If it is shorter, more attempts miss.
		laterTermLimit = 1
	)

	a, b, c := beginWithThree(s)
	firstTerm := s.Nodes.Term(a)

	// Let the links to A collect answers of its followers, and pause A before it notices that it hears nothing.
	s.Links.Deafen(a)
	s.Clients.Ask(a)
	s.Wait(followersAnswerWait)
	led := s.Nodes.StillLeads(a)
	pause := s.Faults.Inject(moves.Pause, a)

	// Let a new leader commit a write that A lacks.
	s.Links.Connect(b, c)
	follower := followerAfterElection(s, b, c)
	s.Confirm(led, s.Clients.Acknowledged())

	// Resume A with reads of that write, and deliver the old answers of one follower.
	s.Clients.Ask(a)
	s.Faults.End(pause)
	s.Clients.Ask(a)
	s.Links.Connect(a, follower)
	s.Wait(readsAnswerWait)

	// A later term at A shows that the link has delivered its messages. If the nodes report no terms, there is nothing
	// to wait for, and WithTerms marks the observation as hidden.
	reportsNoTerm := firstTerm == 0
	heard := s.Watch(laterTermLimit, func() bool { return s.Nodes.Term(a) > firstTerm || reportsNoTerm })
	s.Confirm(s.Nodes.WithTerms(moves.Saw(heard, "the former leader left its term when a link returned")))
}

// newLeaderRead tests that a new leader reads only after its first commit. B has the last write, but has not heard that
// it is committed. When B becomes the leader, its own first commit takes a while, because C lags by several batches.
// That leaves time for reads at B, and for reads that C forwards, before B knows the commit index.
func newLeaderRead(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Connect(a, b)
	s.Clients.Write(a, backlog)
	s.Links.Delay()
	last := s.Clients.Write(a, 1)
	s.Links.Connect(b, c)
	s.Confirm(s.Logs.Lacks(last, c), s.Clients.CutInTime())
	s.Clients.AskUntilAnswered(b, c)
}

// followerRead tests that a follower that lags serves no old value. B is asked before it hears of the commit. C is
// asked before and after its timeout, and while it catches up.
func followerRead(s *moves.Player) {
	// These times are in elections. If they are shorter, the reads may not cover all three states of C.
	const (
		// timeoutWait lets C's election timeout pass, with a margin because that timeout is random.
		timeoutWait = 1.5
		// catchUpAndAnswerWait lets C catch up and answer the last read.
		catchUpAndAnswerWait = 1
	)

	a, b, c := beginWithThree(s)
	s.Links.Delay()
	last := leaveBehind(s, a, c)
	s.Confirm(s.Clients.Acknowledged())
	s.Clients.Ask(b)
	s.Confirm(s.Logs.Lacks(last, c))
	s.Clients.Ask(c)
	s.Wait(timeoutWait)
	s.Clients.Ask(c)
	s.Links.Connect(a, b, c)
	s.Clients.Ask(c)
	s.Wait(catchUpAndAnswerWait)
}

// restartedNodeRead tests that a node reads only after it has replayed its log. The commit index need not be durable,
// so after a restart no node knows how much of its log to apply.
func restartedNodeRead(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Links.Delay()
	s.Clients.Write(a, 1)
	restartAll(s, moves.Kill, a, b, c)
	s.Clients.AskUntilAnswered(a, b, c)
}
