package rules

import (
	"time"

	"github.com/capsize-raft/capsize/internal/script/moves"
)

// requests has the rules by which a request takes effect once, although a node or its client sends it again.
var requests = []Rule{
	{
		Name:      "request-applied-once",
		Section:   "dissertation 6.3",
		Script:    requestAppliedOnce,
		Rounds:    answerIsLate + len(answerDelays),
		Statement: "A request takes effect once",
		Situation: "An update has taken effect, but the node that got it from its client does not learn that",
		Outline: "Depose A while it waits for acknowledgements. Then write at C, and lose A's answers to C: with " +
			"their connection, with A, or for a while. If followers forward writes to the client port, that " +
			"port needs peer: true. The script misses a node that waits more than three election times and more " +
			"than 5.5 s before it forwards a write again.",
		faults: []moves.Kind{moves.Delay},
		Sequels: []Sequel{
			{
				Name: "lost-leadership", Fault: moves.Delay, script: forwardToDeposedLeader, rounds: 4,
				Outline: "A tells C that it has lost the leadership, after its successor has committed the writes that C had " +
					"forwarded.",
			},
			{
				Name: "slow-commit", Fault: moves.Delay, script: commitSlowly,
				Outline: "The acknowledgements to A are delayed by up to 1.8 election times.",
			},
			{
				Name: "slow-swaps", Fault: moves.Delay, script: commitSwapsSlowly,
				Outline: "While the acknowledgements to A are delayed, a compare-and-swap is refused that would succeed if A " +
					"appended it again.",
			},
		},
	},
	{
		Name:           "repeat-at-new-leader",
		Section:        "dissertation 6.3",
		Script:         repeatAtNewLeader,
		Rounds:         4,
		RepeatsUpdates: true,
		Statement:      "A new leader recognizes a repeated request",
		Situation:      "A has appended an update, whose client gets no answer and sends it again",
		Outline: "Repeat a request that A has committed, that is still uncommitted at A or at its successor, or that " +
			"A has lost.",
		faults: []moves.Kind{moves.Delay},
	},
	{
		Name:           "repeat-after-restart",
		Section:        "dissertation 6.3",
		Script:         repeatAfterRestart,
		RepeatsUpdates: true,
		Statement:      "A repeated request is recognized after a restart",
		Situation:      "An update has taken effect, and its client sends it again after a restart of all nodes",
		Outline:        "Restart all nodes between a request and its repetition.",
		faults:         []moves.Kind{moves.Kill},
	},
	{
		Name:           "repeat-after-snapshot",
		Section:        "dissertation 6.3",
		Script:         repeatAfterSnapshot,
		RepeatsUpdates: true,
		Snapshots:      true,
		Statement:      "A snapshot has the IDs of the applied requests",
		Situation:      "C gets an update only in a snapshot, and leads when its client sends it again",
		Outline: "Let C get a request only in a snapshot, and repeat it when C leads. Repeat another one after a " +
			"restart of all nodes.",
		faults: []moves.Kind{moves.Kill},
	},
}

// resubmitWait is how long a node gets to submit an update again and to answer it, in elections. A node that does so
// later is still caught by the final reads, if the run lasts that long.
const resubmitWait = 8

// These are the rounds of [requestAppliedOnce]. All but the first say how a follower loses the answers of the leader.
const (
	leaderIsDeposed = iota
	connectionBreaks
	leaderIsLost
	answerIsLate
)

// answerDelays has the least delay of the answers for each round from answerIsLate on. The delays are a little longer
// than the usual timeouts of a forwarded request. The longest alone would not do, because a node that hears from no
// leader uses up its further attempts and gives up.
var answerDelays = []time.Duration{0, 3500 * time.Millisecond, 5500 * time.Millisecond}

// requestAppliedOnce tests that no node submits an update again whose result it does not know.
func requestAppliedOnce(s *moves.Player) {
	switch {
	case s.Round == leaderIsDeposed:
		deposeWithUpdates(s)
	case s.Clients.FollowersRefuse():
		confirmNoForwarding(s)
	default:
		loseForwardedAnswers(s)
	}
}

// deposeWithUpdates lets A's successor commit updates for which A has got no acknowledgement. A must then neither pass
// them on to the successor, nor tell its clients that they have failed.
func deposeWithUpdates(s *moves.Player) {
	// spreadWait lets the updates reach the followers, in elections.
	const spreadWait = 0.15

	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, 1)
	s.Links.Deafen(a)
	s.Updates.Offer(a)
	s.Updates.AwaitSent()
	s.Wait(spreadWait)
	s.Confirm(s.Updates.Overwrite(s.Leaders.Gather(b, c)))
	readAfterAnswers(s, a, b, c)
}

// batchesBeforeCut are sent half a link delay apart. They cover the handshake of a connection and a round trip.
const batchesBeforeCut = 8

// offerSeries sends prepared updates to a follower over delayed links, so that the next cut finds some of them at each
// stage of their way. Updates that are sent after a cut would not do, because a cut in one direction may keep the
// follower from opening a connection to the leader.
func offerSeries(s *moves.Player, follower string) {
	for range batchesBeforeCut {
		s.Updates.Offer(follower)
		s.Wait(s.Delays(0.5))
	}
}

// loseForwardedAnswers lets A and B commit updates that C has forwarded, and keeps A's answers from C.
func loseForwardedAnswers(s *moves.Player) {
	const (
		// commitDelays lets the last batch open a connection, reach A and be committed, in link delays.
		commitDelays = 2
		// timeoutWait lets a forwarded request time out, in elections.
		timeoutWait = 3
	)

	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, batchesBeforeCut+1)
	delay := s.Links.DelayLinks(c, 1)
	offerSeries(s, c)
	kind := moves.Partition
	if s.Round < answerIsLate && s.Links.ResetsConnections() {
		kind = moves.Reset
	}
	cut := s.Links.Block(kind, []string{a}, []string{c})
	s.Updates.Offer(c)
	s.Updates.AwaitSent()
	s.Faults.End(delay)
	s.Wait(s.Delays(commitDelays))
	s.Confirm(s.Updates.Overwrite(a))

	switch {
	case s.Round == leaderIsLost:
		// The connections to A break only when C knows the new leader, to which it could forward the updates.
		s.Leaders.Gather(b, c)
		s.Faults.End(cut)
		s.Updates.AwaitAnswers(resubmitWait)
	case s.Round >= answerIsLate:
		s.Updates.AwaitTimeouts(timeoutWait, answerDelays[s.Round-answerIsLate])
	}
	readAfterAnswers(s, a, b, c)
}

// forwardToDeposedLeader lets A's successor commit updates that C has forwarded to A. A then tells C that it has lost
// the leadership, which does not mean that the updates have failed. In every second round that answer arrives as soon
// as A steps down by itself, and in the others only when C knows the successor. Each kind is played twice, because C
// may give up before a slow election ends.
func forwardToDeposedLeader(s *moves.Player) {
	if s.Clients.FollowersRefuse() {
		confirmNoForwarding(s)
		return
	}
	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, batchesBeforeCut)
	// A's appends are not delayed, so the followers always have some updates that A has not committed.
	s.Links.DelayTo(a, s.Delays(1))
	offerSeries(s, c)
	if s.Round%2 == 0 {
		s.Links.Deafen(a)
		s.Leaders.TryServe(campaignWait, b, c)
		s.Updates.AwaitAnswers(commitWait)
	}
	s.Confirm(s.Updates.Overwrite(s.Leaders.Gather(b, c)))
	readAfterAnswers(s, a, b, c)
}

func confirmNoForwarding(s *moves.Player) {
	s.Begin()
	s.Confirm(moves.Seen("followers refuse writes, so they forward none"))
}

// commitDelayRamp has the delays of the acknowledgements to A, in elections. They rise in steps, because a leader that
// hears nothing for an election steps down, whereas one that hears everything late may stay.
var commitDelayRamp = []float64{0.15, 0.3, 0.6, 1.2, 1.8}

// commitSlowly delays the acknowledgements to A, which must not take a slow update for a lost one and append it again.
func commitSlowly(s *moves.Player) {
	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, offersPerDelay*len(commitDelayRamp))
	offerUnderDelays(s, a, func() { s.Updates.Offer(a) })
	readAfterAnswers(s, a, b, c)
}

// commitSwapsSlowly is like [commitSlowly] for a leader that answers with the result of an update's first copy. A
// register shows such a duplicate only if another update has changed it between the two copies.
func commitSwapsSlowly(s *moves.Player) {
	// orderWait lets the first swap of a pair reach the log before the second, in elections.
	const orderWait = 0.03

	a, b, c := beginWithThree(s)
	if !s.Updates.HasSwaps() {
		s.Confirm(moves.Seen("the workload has no compare-and-swap"))
		return
	}
	s.Updates.PrepareCrossedSwaps(a, offersPerDelay*len(commitDelayRamp))
	offerUnderDelays(s, a, func() {
		s.Updates.Offer(a)
		s.Updates.AwaitSent()
		s.Wait(orderWait)
		s.Updates.Offer(a)
	})
	readAfterAnswers(s, a, b, c)
}

// offersPerDelay are spread over one delay, because an update waits longest if it has just missed an append.
const offersPerDelay = 2

// offerUnderDelays calls offer several times under each delay of the acknowledgements to the leader a.
func offerUnderDelays(s *moves.Player, a string, offer func()) {
	delay := new(moves.Fault)
	for step, elections := range commitDelayRamp {
		s.Faults.End(delay)
		delay = s.Links.DelayTo(a, elections)
		for range offersPerDelay {
			offer()
			s.Wait(elections / offersPerDelay)
		}
		s.Updates.AwaitAnswers(2 * elections)
		if step == 0 {
			s.Confirm(moves.Seen("%s got updates while its acknowledgements were delayed", a))
		}
	}
}

// readAfterAnswers heals the cluster, lets the nodes deal with the open updates, and reads their keys.
func readAfterAnswers(s *moves.Player, nodes ...string) {
	s.Heal()
	s.Updates.AwaitAnswers(resubmitWait)
	s.Clients.Read(s.Leaders.Serve(nodes...))
}

// repeatAtNewLeader tests that a repeated request is recognized in each state in which its first entry can be.
func repeatAtNewLeader(s *moves.Player) {
	rounds := []func(s *moves.Player, a, b, c string){repeatCommitted, repeatUncommitted, repeatInherited, repeatLost}
	s.Updates.NeedDuplicatesRemoved()
	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, 1)
	rounds[s.Round](s, a, b, c)
	s.Heal()
	s.Clients.Read(s.Leaders.Serve(a, b, c))
}

// repeatCommitted catches a system in which only the node that has answered a request remembers its ID.
func repeatCommitted(s *moves.Player, a, b, c string) {
	updates, acknowledged := s.Updates.SendAndLoseAnswers(a)
	leader := s.Leaders.Gather(b, c)
	s.Confirm(acknowledged)
	s.Updates.Repeat(updates, leader)
}

// repeatUncommitted catches a leader that looks for duplicates when it appends a request, and only among those that it
// has applied.
func repeatUncommitted(s *moves.Player, a, _, _ string) {
	// appendWait lets A append the repetitions, in elections.
	const appendWait = 0.15

	s.Links.Deafen(a)
	updates, appended := s.Updates.SendAndGiveUp(a)
	s.Confirm(appended)
	s.Updates.RepeatSoon(updates, a)
	s.Wait(appendWait)
	s.Heal()
	s.Updates.AwaitRepeated(updates)
}

// repeatInherited catches a new leader that overlooks the uncommitted entries of its predecessor. The delay leaves time
// for a repetition between its election and its first commit.
func repeatInherited(s *moves.Player, a, b, c string) {
	s.Links.Deafen(a)
	updates, appended := s.Updates.SendAndGiveUp(a)
	s.Links.Connect(b, c)
	s.Links.Delay()
	s.Confirm(appended)
	s.Updates.Repeat(updates, b, c)
}

// repeatLost catches a node that remembers an ID although its entry was replaced, and so acknowledges a repetition
// without executing it.
func repeatLost(s *moves.Player, a, b, c string) {
	s.Links.ConnectAndReset(b, c)
	updates, appended := s.Updates.SendAndGiveUp(a)
	leader := s.Leaders.Serve(b, c)
	s.Confirm(appended)
	s.Leaders.Inspect(a, leader)
	s.Updates.Repeat(updates, a)
}

// repeatAfterRestart tests that the nodes recover the IDs of the applied requests from their disks.
func repeatAfterRestart(s *moves.Player) {
	s.Updates.NeedDuplicatesRemoved()
	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, 1)
	updates, acknowledged := s.Updates.SendAndLoseAnswers(a)
	s.Confirm(acknowledged)
	restartAndRepeat(s, updates, a, b, c)
}

// restartAndRepeat restarts all nodes, repeats updates at the first leader, and reads their keys.
func restartAndRepeat(s *moves.Player, updates moves.Repeats, nodes ...string) {
	s.Faults.Restart(moves.Kill, nodes...)
	s.Heal()
	leader := s.Leaders.Serve(nodes...)
	s.Updates.Repeat(updates, leader)
	s.Clients.Read(leader)
}

// repeatAfterSnapshot tests that a snapshot has the IDs of the applied requests, both when a follower installs it and
// when a node starts from it.
func repeatAfterSnapshot(s *moves.Player) {
	s.Updates.NeedDuplicatesRemoved()
	a, b, c := beginWithThree(s)
	s.Updates.Prepare(a, 2)
	s.Faults.Inject(moves.Kill, c)
	first, acknowledged := s.Updates.SendAndLoseAnswers(a)
	second, _ := s.Updates.SendAndLoseAnswers(a)
	returnBySnapshot(s, a, c, backlog, acknowledged)
	s.Leaders.Elect(c, b)
	s.Updates.Repeat(first, c)
	s.Clients.Read(c)
	restartAndRepeat(s, second, a, b, c)
}
