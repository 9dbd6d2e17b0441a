package rules

import (
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// snapshots has the rules for taking, sending and installing snapshots.
var snapshots = []Rule{
	{
		Name:      "snapshot-is-complete",
		Section:   "paper 7",
		Script:    snapshotIsComplete,
		Snapshots: true,
		Early:     true,
		Statement: "A snapshot brings a follower up to date",
		Situation: "C misses many writes, and catches up by a snapshot",
		Outline:   "Keep C down for 160 writes, and make it the leader.",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name:      "snapshot-replaces-log",
		Section:   "paper 7",
		Script:    snapshotReplacesLog,
		Rounds:    3,
		Snapshots: true,
		Early:     true,
		Statement: "A snapshot replaces a conflicting log",
		Situation: "A has a long tail that B and C lack, and catches up by a snapshot",
		Outline: "Leave a tail at A, keep A down for 160 writes, restart it after its snapshot, and make it the " +
			"leader.",
		faults: []moves.Kind{moves.Kill},
		Sequels: []Sequel{
			{
				Name: "still-running", Fault: moves.Reset, script: replaceLogOfRunningNode,
				Outline: "A is only cut off, so the clients of its tail still wait when it installs the snapshot.",
			},
		},
	},
	{
		Name:      "snapshot-is-sent-again",
		Section:   "paper 7",
		Script:    snapshotIsSentAgain,
		Repeats:   4,
		Snapshots: true,
		Statement: "A snapshot arrives although connections break",
		Situation: "The transfer of a snapshot to C is broken, and C later catches up by one",
		Outline:   "Break most connections to C while it needs a snapshot, and then connect only A and C.",
		faults:    []moves.Kind{moves.Kill, moves.BreakConnections},
	},
	{
		Name:      "snapshot-under-load",
		Section:   "paper 7",
		Script:    snapshotUnderLoad,
		Repeats:   2,
		Snapshots: true,
		Statement: "A node catches up while the leader takes newer snapshots",
		Situation: "C misses many writes, and asks for a snapshot while A replaces it",
		Outline: "Break most connections to C while it needs a snapshot. Meanwhile slow down A's fsyncs, write at A, " +
			"and read at C.",
		faults: []moves.Kind{moves.Kill, moves.BreakConnections, moves.SlowSync},
	},
	{
		Name:      "snapshot-is-durable",
		Section:   "paper 7",
		Script:    snapshotIsDurable,
		Snapshots: true,
		Early:     true,
		Statement: "A snapshot survives a power failure",
		Situation: "C catches up by a snapshot, and the power of all nodes fails",
		Outline:   "Cut the power of all nodes after C has got a snapshot.",
		faults:    []moves.Kind{moves.Kill, moves.PowerLoss},
	},
	{
		Name:      "crash-during-snapshot",
		Section:   "dissertation 5.1",
		Script:    crashDuringSnapshot,
		Snapshots: true,
		Statement: "A node recovers from a crash during a snapshot",
		Situation: "C's power fails at an fsync after the transfer of a snapshot has begun",
		Outline:   "Cut C's power at its first, second and third fsync while it gets a snapshot.",
		faults:    []moves.Kind{moves.Kill, moves.PowerLossAtSync},
	},
	{
		Name:      "snapshot-has-members",
		Section:   "paper 7",
		Script:    snapshotHasMembers,
		Snapshots: true,
		Nodes:     5,
		Statement: "A snapshot brings the current members",
		Situation: "C misses two new voters, and catches up by a snapshot",
		Outline:   "Gain two voters while C is down for 160 writes, and connect C only to B.",
		faults:    []moves.Kind{moves.Kill, moves.Promote},
		Sequels: []Sequel{
			{
				Name: "new-learner", Fault: moves.AddLearner, script: sendSnapshotToNewLearner,
				Outline: "A learner that has joined without data must catch up by a snapshot before its promotion.",
			},
			{
				Name: "returning-learner", Fault: moves.Promote, script: sendSnapshotToReturningLearner,
				Outline: "A learner that has crashed must catch up by a snapshot before its promotion.",
			},
			{
				Name: "missed-demotion", Fault: moves.Demote, script: sendDemotionInSnapshot,
				Outline: "A node that has missed its demotion must catch up by a snapshot before its promotion.",
			},
		},
	},
}

// catchUpBySnapshot lets a node miss the given number of entries, which should be more than the leader keeps. The node
// is down meanwhile, because a link that is only cut would deliver the entries later. It returns when the node and the
// leader have committed a later write on their own. The observations in earlier are confirmed as a part of the
// situation.
func catchUpBySnapshot(s *moves.Player, leader, node string, entries int, earlier ...moves.Observation) {
	s.Faults.Inject(moves.Kill, node)
	returnBySnapshot(s, leader, node, entries, earlier...)
}

// returnBySnapshot is [catchUpBySnapshot] for a node that is already down.
func returnBySnapshot(s *moves.Player, leader, node string, entries int, earlier ...moves.Observation) {
	catchUp := s.Snapshots.BeginCatchUp(node, leader, s.Clients.Write(leader, entries))
	s.Confirm(append(earlier, missedWhileDown(node, entries))...)
	s.Heal()
	s.Leaders.Gather(leader, node)
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// missedWhileDown returns the observation that a node was down during the given number of acknowledged writes.
func missedWhileDown(node string, entries int) moves.Observation {
	return moves.Seen("%d writes were acknowledged while %s was down", entries, node)
}

// snapshotIsComplete tests that a snapshot brings a follower up to date.
func snapshotIsComplete(s *moves.Player) {
	a, b, c := beginWithThree(s)
	catchUpBySnapshot(s, a, c, backlog)
	s.Leaders.ElectAndRead(c, b)
}

// snapshotReplacesLog tests that a snapshot replaces a conflicting log. In the first round the snapshot covers
// all of A's tail. In the later rounds, which are alike, A misses only half as many writes as it was sent for its
// tail, so the tail goes past the snapshot if the threshold is low enough. The restart shows whether the conflicting
// entries are gone from the disk too.
func snapshotReplacesLog(s *moves.Player) {
	// leastTail is how much of its tail A must have stored, and missed is how many writes it misses.
	leastTail, missed := anyPartOfTail, backlog
	if s.Round > 0 {
		leastTail, missed = longTail, longTail
	}
	a, b, c, diverged := diverge(s, 2*longTail, leastTail, s.Links.Connect)
	catchUpBySnapshot(s, b, a, missed, diverged)
	s.Links.IsolateAll()
	s.Faults.Restart(moves.Kill, a)
	s.Leaders.ElectAndRead(a, c)
}

// replaceLogOfRunningNode lets A get its snapshot without a restart, so that the clients of its tail still wait for
// entries which the snapshot replaces. The cut loses its data, because the link would otherwise deliver the entries.
func replaceLogOfRunningNode(s *moves.Player) {
	a, b, c, diverged := diverge(s, shortTail, anyPartOfTail, s.Links.ConnectAndReset)
	catchUp := s.Snapshots.BeginCatchUp(a, b, s.Clients.Write(b, backlog))
	s.Confirm(diverged, moves.Seen("%d writes were acknowledged while %s was cut off", backlog, a))
	s.Links.Connect(a, b)
	s.Leaders.Serve(b, a)
	s.Snapshots.ConfirmSnapshot(catchUp)
	s.Leaders.ElectAndRead(a, c)
}

// snapshotIsSentAgain tests that a snapshot arrives although connections break. A cannot finish a transfer to C for a
// while, and then needs C for its quorum. It is repeated, because chance decides whether a connection breaks in the
// middle of the snapshot.
func snapshotIsSentAgain(s *moves.Player) {
	// brokenTransferWait is how long A tries to send the snapshot over breaking connections, in elections. The value
	// comes from experience. If it is shorter, a leader that backs off may not have begun a transfer.
	const brokenTransferWait = 3

	a, _, c := beginWithThree(s)
	breaking := s.Faults.Inject(moves.BreakConnections, c)
	down := s.Faults.Inject(moves.Kill, c)
	catchUp := s.Snapshots.BeginCatchUp(c, a, s.Clients.Write(a, backlog))
	s.Confirm(missedWhileDown(c, backlog))

	// Restart C, and let A try to send the snapshot over the breaking connections for a while.
	restartAndAwait(s, down, c)
	s.Wait(brokenTransferWait)

	// Repair the connections, and let A depend on C.
	s.Faults.End(breaking)
	leader := s.Leaders.Gather(a, c)
	s.Snapshots.ConfirmSnapshot(catchUp)
	s.Confirm(s.Snapshots.Interrupted(catchUp))
	s.Clients.Read(leader)
}

// snapshotUnderLoad tests that a node catches up while the leader takes newer snapshots. The slow disk keeps A busy
// with replacing its snapshot for much of the time, and the broken connections let it begin a transfer again and again.
// Only a snapshot has the answers to the reads of C.
func snapshotUnderLoad(s *moves.Player) {
	// These values come from experience.
	const (
		// maxReads ends the load if C does not catch up under it. Fewer reads give fewer chances of a stale answer.
		maxReads = 12
		// changesPerRead keeps A taking snapshots. With fewer changes, a transfer meets a replacement less often.
		changesPerRead = 8
	)

	a, _, c := beginWithThree(s)
	breaking := s.Faults.Inject(moves.BreakConnections, c)
	down := s.Faults.Inject(moves.Kill, c)
	catchUp := s.Snapshots.BeginCatchUp(c, a, s.Clients.Write(a, backlog))
	s.Confirm(missedWhileDown(c, backlog))

	// Restart C, and keep A taking snapshots until C has caught up.
	slow := s.Disks.SlowDownSoon(a)
	s.Registers.Change(a, changesPerRead)
	s.Faults.End(down)
	for range maxReads {
		if s.Snapshots.HasCaughtUp(catchUp).IsSeen() {
			break
		}
		s.Clients.AskSoon(c)
		s.Registers.Change(a, changesPerRead)
	}

	// End the faults, and let A depend on C.
	s.Faults.End(slow)
	s.Faults.End(breaking)
	leader := s.Leaders.Gather(a, c)
	s.Snapshots.ConfirmSnapshot(catchUp)
	s.Confirm(moves.Hidden("only a trace would show that a transfer began while the leader replaced its snapshot"))
	s.Clients.Read(leader)
}

// snapshotIsDurable tests that a snapshot survives a power failure. C has received its snapshot, and the others have
// taken theirs.
func snapshotIsDurable(s *moves.Player) {
	a, b, c := beginWithThree(s)
	catchUpBySnapshot(s, a, c, backlog)
	s.Links.IsolateAll()
	restartAll(s, moves.PowerLoss, a, b, c)
	s.Leaders.ElectAndRead(c, b)
}

// crashDuringSnapshot tests that a node recovers from a crash during a snapshot. C is about to receive a snapshot when
// its fsyncs begin to count, and each crash comes at a later one: usually those of the file, of its directory and of
// the log. B leads afterwards, because A may have backed off for many seconds.
func crashDuringSnapshot(s *moves.Player) {
	// crashes allows one crash for each of the three fsyncs that are named above.
	const crashes = 3

	a, b, c := beginWithThree(s)
	down := s.Faults.Inject(moves.Kill, c)
	catchUp := s.Snapshots.BeginCatchUp(c, a, s.Clients.Write(a, backlog))

	// Restart C without links, and cut its power at the first, second and third fsync after the links return.
	for fsyncs := 1; fsyncs <= crashes; fsyncs++ {
		s.Links.ConnectAndReset(a, b)
		s.Clients.Write(a, longTail)
		restartAndAwait(s, down, c)
		down = s.Disks.InjectAtConnect(moves.PowerLossAtSync.With("fsyncs", fsyncs), c, a)
		s.Confirm(s.Faults.TookEffect(down))
	}
	s.Confirm(s.Snapshots.Sends(catchUp))

	// Let C catch up under B, and make it the leader.
	s.Links.Connect(b, c)
	s.Faults.End(down)
	s.Leaders.Serve(b, c)
	s.Snapshots.ConfirmSnapshot(catchUp)
	s.Leaders.ElectAndRead(c, a)
}

// snapshotHasMembers tests that a snapshot brings the current members. C learns of two new voters only from a snapshot.
// If it kept its members, B's vote would be a majority of three.
func snapshotHasMembers(s *moves.Player) {
	// demotionSpreadWait lets all nodes learn that only three of them vote, in elections. If it is too short, C still
	// counts five voters when it goes down, and the members in the snapshot make no difference.
	const demotionSpreadWait = 0.5

	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]

	// Begin with three voters, and let all nodes learn of that.
	s.Members.MakeLearners(d, e)
	s.Clients.Write(a, 1)
	s.Wait(demotionSpreadWait)

	// While C is down, give D and E their votes, and write so much that C needs a snapshot.
	down := s.Faults.Inject(moves.Kill, c)
	s.Members.MakeVoters(d, e)
	leader := s.Leaders.Serve(a, b, d, e)
	catchUp := s.Snapshots.BeginCatchUp(c, leader, s.Clients.Write(leader, backlog))
	s.Confirm(moves.Seen("%s and %s became voters", d, e), missedWhileDown(c, backlog))

	// Let C catch up.
	s.Faults.End(down)
	s.Leaders.Gather(a, b, c)
	s.Snapshots.ConfirmSnapshot(catchUp)

	// B and C are two of five voters, so they must elect no leader.
	s.Links.Split([]string{a, d, e}, []string{b, c})
	earlier := s.Leaders.ElectionsOf(b, c)
	s.Leaders.Serve(a, d, e)
	s.Wait(campaignWait)
	s.Clients.Offer(b, c)
	s.Wait(commitWait)
	s.Leaders.ForbidLeaders(earlier, b, c)
}
