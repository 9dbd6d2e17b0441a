package rules

import (
	"fmt"
	"sync"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/moves"
)

// A node whose disk fails altogether stops at its first write, so its handling of any later error never runs. The
// scripts of this file let a single operation of a procedure fail instead, and then restart the node.

// DiskSeries has the scripts that let one kind of operation fail in one procedure. The first script fails the first
// such operation, the second script the second one, and so on. A script confirms its situation only if the procedure
// had that many.
type DiskSeries struct {
	// Procedure is the name of one of [diskProcedures], such as "vote".
	Procedure string
	// Operation is [faultspec.OnFsync], [faultspec.OnWrite] or [faultspec.OnCreate].
	Operation string
	// HasSnapshots is true if the procedure needs frequent snapshots.
	HasSnapshots bool
	// Scripts is ordered by the number of the operation that fails.
	Scripts []Rule
}

// maxDiskOperations is the length of a series. Later operations of a procedure are never made to fail. Saved runs refer
// to the scripts by their numbers, so it must not be lowered.
const maxDiskOperations = 24

// A diskProcedure is a procedure in which a node changes its files.
type diskProcedure struct {
	name string
	// when completes the words "while a node" in the statement of a script.
	when string
	// script leads a node into the procedure, and lets the operation fail there.
	script func(diskErrorPlayer)
	// faults lists what the script injects besides the error, kills, power failures and partitions.
	faults []moves.Kind
	// takesSnapshot is true if the node takes a snapshot itself, and installsSnapshot if it gets one from its leader.
	takesSnapshot, installsSnapshot bool
	// isTimed is copied to [Rule].Timed.
	isTimed bool
}

// diskProcedures lists the procedures. Saved runs refer to their names, so those must not change.
var diskProcedures = []diskProcedure{
	{
		name:    "vote",
		when:    "stores a term and its vote",
		script:  diskErrorPlayer.inVote,
		faults:  electionFaults,
		isTimed: true,
	},
	{name: "take-snapshot", when: "takes a snapshot", script: diskErrorPlayer.inOwnSnapshot, takesSnapshot: true},
	{name: "append", when: "appends an entry as a follower", script: diskErrorPlayer.inAppend},
	{
		name:             "install-snapshot",
		when:             "installs a snapshot",
		script:           diskErrorPlayer.inInstallation,
		installsSnapshot: true,
	},
	{name: "truncate", when: "replaces the end of its log", script: diskErrorPlayer.inTruncation},
	{name: "campaign", when: "campaigns", script: diskErrorPlayer.inCampaign, faults: electionFaults, isTimed: true},
	{name: "propose", when: "appends an entry as the leader", script: diskErrorPlayer.inProposal},
	{
		name:          "take-needed-snapshot",
		when:          "takes a snapshot of entries that the third node lacks",
		script:        diskErrorPlayer.inNeededSnapshot,
		takesSnapshot: true,
	},
	{
		name:             "install-needed-snapshot",
		when:             "installs a snapshot in order to complete a quorum",
		script:           diskErrorPlayer.inNeededInstallation,
		installsSnapshot: true,
	},
	{name: "propose-batch", when: "appends concurrent writes as the leader", script: diskErrorPlayer.inBatch},
}

// snapshotOfLeader is a procedure that only [Examinations] has, because the files of a leader that restarts are like
// those of a follower.
var snapshotOfLeader = diskProcedure{
	name:          "take-snapshot-as-leader",
	when:          "takes a snapshot as the leader",
	script:        diskErrorPlayer.inSnapshotOfLeader,
	takesSnapshot: true,
}

// electionFaults are the faults with which a script controls an election.
var electionFaults = []moves.Kind{moves.Delay, moves.Pause}

// DiskErrors returns all series, those of fsyncs first. Only a search plays them.
var DiskErrors = sync.OnceValue(func() (all []DiskSeries) {
	for _, operation := range []string{faultspec.OnFsync, faultspec.OnWrite, faultspec.OnCreate} {
		for _, p := range diskProcedures {
			all = append(all, p.series(operation))
		}
	}
	return all
})

// series returns the scripts that let one kind of operation fail in the procedure.
func (p diskProcedure) series(operation string) DiskSeries {
	series := DiskSeries{Procedure: p.name, Operation: operation, HasSnapshots: p.takesSnapshot || p.installsSnapshot}
	for number := 1; number <= maxDiskOperations; number++ {
		fault := moves.FailedOperation(operation, number)
		script := func(s *moves.Player) { p.script(diskErrorPlayer{Player: s, operation: operation, fault: fault}) }
		series.Scripts = append(series.Scripts, Rule{
			Name:        fmt.Sprintf("disk-error.%s.%s-%d", p.name, operation, number),
			Statement:   fmt.Sprintf("The cluster survives a failed %s while a node %s", operation, p.when),
			Script:      script,
			Snapshots:   p.installsSnapshot,
			Timed:       p.isTimed,
			isTriedOnce: true,
			faults:      append([]moves.Kind{fault, moves.Kill, moves.PowerLoss}, p.faults...),
		})
	}
	return series
}

// DiskErrorScripts returns the scripts of all [DiskErrors].
func DiskErrorScripts() (scripts []Rule) {
	for _, series := range DiskErrors() {
		scripts = append(scripts, series.Scripts...)
	}
	return scripts
}

// A diskErrorPlayer plays one attempt of a script in which a single operation fails.
type diskErrorPlayer struct {
	*moves.Player
	// operation is the kind of operation that fails, such as [faultspec.OnFsync].
	operation string
	// fault lets one operation of that kind fail.
	fault moves.Kind
	// outage is nil unless the node is examined after its error, in place of its restart and all later moves.
	outage *diskOutage
}

// These are the times of the scripts in this file, in elections. If one is too short, a slow system misses the
// situation. Longer times slow down a search, which plays hundreds of these scripts.
const (
	// procedureLimit is how long a procedure may take if it has to wait for an election or a connection.
	procedureLimit = 5
	// promptProcedureLimit is how long a procedure may take if the next move of the script sets it off.
	promptProcedureLimit = 1

	// pastErrorLimit bounds the wait for the report of an error if the script has already waited for the procedure.
	pastErrorLimit = 0.1
	// pendingErrorLimit bounds the wait for an error in a procedure that may still be running.
	pendingErrorLimit = 0.25
	// snapshotErrorLimit bounds the wait for an error in a snapshot that has only just begun.
	snapshotErrorLimit = 0.5

	// faultyWriteLimit bounds the wait for the answer to a write, which a node with a disk error may never give.
	faultyWriteLimit = 0.5
	// pendingEntriesWait lets the nodes store the entries that are already on their way.
	pendingEntriesWait = 0.1
	// ownSnapshotWait lets a node finish the snapshot and the compaction that the preceding writes have caused.
	ownSnapshotWait = 0.5
)

// inAppend lets the operation fail while the follower B appends an entry.
func (s diskErrorPlayer) inAppend() {
	a, b, c := beginWithThree(s.Player)
	s.failOnlyCopy(a, b, c)
}

// inProposal lets the operation fail while the leader A appends an entry.
func (s diskErrorPlayer) inProposal() {
	a, _, c := beginWithThree(s.Player)
	s.failOnlyCopy(a, a, c)
}

// inBatch lets the operation fail while the leader A appends concurrent writes, and lets A continue afterwards. Its
// memory may then have entries that its log lacks, which a restart would hide. So further single writes take the
// indexes of those entries, and the keys are read both before and after the restart.
func (s diskErrorPlayer) inBatch() {
	// laterWriteLimit bounds the wait for each single write. It is short, because A may answer none of them.
	const laterWriteLimit = 0.1
	a, _, c := beginWithThree(s.Player)
	trap := s.Disks.SetTrap(s.fault, a, promptProcedureLimit)
	for range shortTail {
		s.Clients.Offer(a)
	}
	s.confirmError(trap, pendingErrorLimit)
	s.Wait(pendingEntriesWait) // Wait for the other writes to end.
	for range shortTail {
		s.Clients.TryWrite(a, laterWriteLimit)
	}
	s.Clients.Glance(a)
	s.restartAfter(trap, a)
	s.Clients.Read(s.Leaders.Gather(a, c))
}

// failOnlyCopy commits a write without the absent node, and lets the disk of holder fail at that write. The holder then
// restarts and forms a quorum with the absent node, so it has the only copy that the reads can see.
func (s diskErrorPlayer) failOnlyCopy(leader, holder, absent string) {
	s.Links.Connect(s.Nodes.Others(absent)...)
	trap := s.Disks.SetTrap(s.fault, holder, promptProcedureLimit)
	s.writeIntoError(trap, leader, faultyWriteLimit)
	s.sometimesWriteAgain(trap, leader)
	s.restartAfter(trap, holder)
	s.Clients.Read(s.Leaders.Gather(holder, absent))
}

// inTruncation lets the operation fail while B replaces the tail of A. B needs A for a write meanwhile, which A must
// later pass on to C.
func (s diskErrorPlayer) inTruncation() {
	// repairLimit bounds the wait for a write that B can commit only after it has repaired the log of A.
	const repairLimit = 2
	a, b, c, diverged := diverge(s.Player, 2*shortTail, 1, s.Links.ConnectAndReset)
	s.Expect(!diverged.IsRefuted(), "%s has got no tail", a)
	trap := s.Disks.SetTrap(s.fault, a, procedureLimit)
	s.Links.Connect(a, b)
	s.writeIntoError(trap, b, repairLimit)
	s.sometimesWriteAgain(trap, b)
	s.restartAfter(trap, a)
	s.Clients.Read(s.Leaders.Gather(a, c))
}

// inOwnSnapshot lets the operation fail while B takes a snapshot. It writes while that snapshot is held, so that the
// compaction goes past the previous snapshot even if B keeps some entries.
func (s diskErrorPlayer) inOwnSnapshot() {
	a, b, c := beginWithThree(s.Player)
	s.failSnapshot(a, b, func(count int) { s.Clients.Write(a, count) })
	s.Leaders.Inspect(b, c)
}

// inNeededSnapshot is like [diskErrorPlayer.inOwnSnapshot], but C is absent, so that it cannot repair what B has lost.
// The writes then need B, which may not answer while its snapshot is held.
func (s diskErrorPlayer) inNeededSnapshot() {
	a, b, c := beginWithThree(s.Player)
	s.Links.ConnectAndReset(a, b)
	s.failSnapshot(a, b, func(count int) { s.tryWrites(a, count) })
	s.Clients.Read(s.Leaders.Gather(b, c))
}

// inSnapshotOfLeader lets the operation fail while A takes a snapshot.
func (s diskErrorPlayer) inSnapshotOfLeader() {
	a, _, _ := beginWithThree(s.Player)
	s.failSnapshot(a, a, func(count int) { s.tryWrites(a, count) })
}

// tryWrites sends single writes to a leader that may not answer them while a snapshot is held.
func (s diskErrorPlayer) tryWrites(leader string, count int) {
	// heldWriteLimit bounds the wait for each write. It is short, so that the writes end before the hold expires.
	const heldWriteLimit = 0.05
	for range count {
		s.Clients.TryWrite(leader, heldWriteLimit)
	}
}

// failSnapshot lets an operation fail in the next snapshot of a node, and restarts that node. It holds the node at
// the first file that it creates, so that the appends before the snapshot are not counted.
func (s diskErrorPlayer) failSnapshot(leader, node string, write func(count int)) {
	const (
		// triggerWait lets the node begin a snapshot before the next writes are sent.
		triggerWait = 0.05
		// beginLimit bounds the wait for a node that begins its snapshot only some time after the last write.
		beginLimit = 2
		// laterWrites is the number of writes that follow the snapshot in the log.
		laterWrites = 2
	)
	s.Clients.Write(leader, longTail)
	s.Wait(ownSnapshotWait) // Wait for a snapshot of these writes to end.

	// Write until the node begins a snapshot, and hold it there. A trap for a creation must be set first, because an
	// operation that is already held can no longer fail.
	var trap moves.Trap
	if s.operation == faultspec.OnCreate {
		trap = s.Disks.SetTrap(s.fault, node, procedureLimit)
	}
	held := s.Disks.SetTrap(moves.StalledCreation, node, procedureLimit)
	for written := 0; written < backlog && !s.Disks.Affected(held).IsSeen(); written += shortTail {
		write(shortTail)
		s.Wait(triggerWait)
	}
	hasBegun := s.AwaitSeen(beginLimit, func() moves.Observation { return s.Disks.Affected(held) })
	s.Expect(hasBegun.IsSeen(), "%s created no file during %d writes, so it has taken no snapshot", node, backlog)

	// Let the log grow beyond the snapshot.
	write(laterWrites)
	s.Wait(pendingEntriesWait) // Wait for the node to store them.

	// Let the snapshot continue, and fail.
	if s.operation != faultspec.OnCreate {
		trap = s.Disks.SetTrap(s.fault, node, promptProcedureLimit)
	}
	s.Faults.End(held.Fault)
	s.confirmError(trap, snapshotErrorLimit)
	s.restartAfter(trap, node)
}

// inInstallation lets the operation fail while C installs a snapshot.
func (s diskErrorPlayer) inInstallation() {
	a, b, c := beginWithThree(s.Player)
	catchUp := s.missBacklog(a, b, c)
	trap := s.Disks.SetTrap(s.fault, c, procedureLimit)
	s.Links.Connect(a, b, c)
	s.confirmErrorInCatchUp(catchUp, trap)
	s.sometimesWriteAgain(trap, a)
	s.restartAfter(trap, c)
	s.Leaders.Inspect(c, b)
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// inNeededInstallation lets C acknowledge a write that follows its snapshot. C must then pass that write on to B.
func (s diskErrorPlayer) inNeededInstallation() {
	a, b, c := beginWithThree(s.Player)
	catchUp := s.missBacklog(a, b, c)
	trap := s.Disks.SetTrap(s.fault, c, procedureLimit)
	s.Links.Connect(a, c)
	s.confirmErrorInCatchUp(catchUp, trap)
	s.Clients.TryWrite(a, faultyWriteLimit)
	s.restartAfter(trap, c)
	s.Clients.Read(s.Leaders.Gather(c, b))
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// missBacklog lets a node miss so many writes that it needs a snapshot. The node then runs, but has no link.
func (s diskErrorPlayer) missBacklog(leader, follower, node string) moves.CatchUp {
	down := s.Faults.Inject(moves.Kill, node)
	s.Links.ConnectAndReset(leader, follower)
	missed := s.Clients.Write(leader, backlog)
	s.Wait(ownSnapshotWait) // Wait for the leader to compact its log.
	restartAndAwait(s.Player, down, node)
	return s.Snapshots.BeginCatchUp(node, leader, missed)
}

// confirmErrorInCatchUp is like [diskErrorPlayer.confirmError], but first waits until the operation has failed or the
// node has caught up.
func (s diskErrorPlayer) confirmErrorInCatchUp(catchUp moves.CatchUp, trap moves.Trap) {
	s.Watch(procedureLimit, func() bool {
		return s.Disks.Affected(trap).IsSeen() || s.Snapshots.HasCaughtUp(catchUp).IsSeen()
	})
	s.confirmError(trap, pendingErrorLimit)
}

// inVote lets the operation fail while C stores its vote.
func (s diskErrorPlayer) inVote() { s.inElection(asVoter) }

// inCampaign lets the operation fail while B stores the term in which it campaigns.
func (s diskErrorPlayer) inCampaign() { s.inElection(asCandidate) }

// inElection lets the operation fail at the node that has the given role in an election. B wins with the vote of C
// while A is down. A then campaigns in the same term, and wins too if the node has not stored its vote.
func (s diskErrorPlayer) inElection(role electionRole) {
	// victoryDelays is the number of link delays in which B can still win: a round trip, and one more as a margin.
	const victoryDelays = 3
	a, b, c := beginWithThree(s.Player)
	node := c
	if role == asCandidate {
		node = b
	}
	term := s.Nodes.Term(a)

	// Let C miss a write, so that only B can win, and stop A.
	s.Links.ConnectAndReset(a, b)
	s.Clients.Write(a, 1)
	delay := s.Links.Delay()
	down := s.Faults.Inject(moves.Kill, a)
	s.Links.ConnectAndReset(b, c)
	s.Wait(pendingEntriesWait) // Wait for the last messages of A to be stored.

	// Let B campaign, and cut the links before its first entry arrives. C is paused until then, so that it does not
	// campaign first.
	trap := s.Disks.SetTrap(s.fault, node, procedureLimit)
	pause := s.Faults.Inject(moves.Pause, c)
	s.Leaders.AwaitCampaign(0, term, b)
	s.Faults.End(pause)
	s.Watch(procedureLimit, func() bool { return s.Nodes.Leads(b) || s.Disks.Affected(trap).IsSeen() })
	hasWon := s.Watch(s.Delays(victoryDelays), func() bool { return s.Nodes.Leads(b) })
	s.Links.IsolateAllAndReset()
	s.confirmError(trap, pastErrorLimit)
	s.Faults.End(delay)

	// Restart the node. If B has won, the node has answered in B's term, and must still know that term.
	usedTerm := s.Nodes.AwaitRecordedTerm(b)
	s.Clients.Offer(b)
	s.restartAfter(trap, node)
	after := s.Nodes.AwaitRecordedTerm(node)
	if hasWon && after > 0 {
		s.Nodes.ForbidLowerTerm(node, usedTerm, after)
	}

	// Let A campaign in the same term. The node is paused until then, so that it does not move on to a later one.
	s.Links.Connect(a, node)
	pause = s.Faults.Inject(moves.Pause, node)
	restartAndAwait(s.Player, down, a)
	s.Leaders.AwaitCampaign(0, term, a)
	s.Faults.End(pause)
	s.Clients.Read(s.Leaders.Gather(node, a))
}

// confirmError waits for the operation to fail, for the given number of elections at most, and confirms that as the
// situation.
func (s diskErrorPlayer) confirmError(trap moves.Trap, elections float64) {
	s.Confirm(s.AwaitSeen(elections, func() moves.Observation { return s.Disks.Affected(trap) }))
}

// writeIntoError sends a write at which the operation is to fail, and confirms that. It waits for the answer for the
// given number of elections at most. The time of an outage counts from the error, so it then waits only for that.
func (s diskErrorPlayer) writeIntoError(trap moves.Trap, leader string, elections float64) {
	if s.outage != nil {
		s.Clients.TryWrite(leader, 0)
		s.confirmError(trap, elections+pastErrorLimit)
		return
	}
	s.Clients.TryWrite(leader, elections)
	s.confirmError(trap, pastErrorLimit)
}

// sometimesWriteAgain sends another write in half of the tests in which the operation has failed, because a node may
// store it behind the gap that the error has left. It sends none after a failed fsync, because the next fsync would
// save the earlier write too, and none in an outage, which that would prolong.
func (s diskErrorPlayer) sometimesWriteAgain(trap moves.Trap, leader string) {
	if s.operation != faultspec.OnFsync && s.outage == nil && s.Disks.Affected(trap).IsSeen() && s.Random.IntN(2) == 0 {
		s.Clients.TryWrite(leader, faultyWriteLimit)
	}
}

// restartAfter lets a node act on its error for a moment, and cuts its power before a retry is likely to repair its
// files. The node then starts without any link, so that it has only what it has stored. A node that
// is to keep running is examined instead.
func (s diskErrorPlayer) restartAfter(trap moves.Trap, node string) {
	if s.outage != nil {
		s.examineAfter(trap, node)
		return
	}
	// reactionWait lets the node act on the error. A longer wait would give it the time for a retry.
	const reactionWait = 0.03
	s.Wait(reactionWait)
	failure := s.Faults.Crash(moves.PowerLoss, node)
	s.Links.IsolateAllAndReset()
	s.Faults.End(trap.Fault)
	s.Faults.AwaitHealed(trap.Fault)
	restartAndAwait(s.Player, failure, node)
}
