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
	Procedure, Operation string
	// HasSnapshots is true if the procedure needs frequent snapshots.
	HasSnapshots bool
	Scripts      []Rule
}

// maxDiskOperations is the length of a series.
const maxDiskOperations = 24

// A diskProcedure is a procedure in which a node changes its files.
type diskProcedure struct {
	name string
	// when completes the words "while a node" in the statement of a script.
	when                            string
	script                          func(diskError)
	faults                          []moves.Kind
	takesSnapshot, installsSnapshot bool
	// isTimed is copied to [Rule].Timed.
	isTimed bool
}

// diskProcedures lists the procedures. Saved runs refer to their names, so those must not change.
var diskProcedures = []diskProcedure{
	{
		name:    "vote",
		when:    "stores a term and its vote",
		script:  diskError.inVote,
		faults:  electionFaults,
		isTimed: true,
	},
	{name: "take-snapshot", when: "takes a snapshot", script: diskError.inOwnSnapshot, takesSnapshot: true},
	{name: "append", when: "appends an entry as a follower", script: diskError.inAppend},
	{name: "install-snapshot", when: "installs a snapshot", script: diskError.inInstallation, installsSnapshot: true},
	{name: "truncate", when: "replaces the end of its log", script: diskError.inTruncation},
	{name: "campaign", when: "campaigns", script: diskError.inCampaign, faults: electionFaults, isTimed: true},
	{name: "propose", when: "appends an entry as the leader", script: diskError.inProposal},
	{
		name:          "take-needed-snapshot",
		when:          "takes a snapshot of entries that the third node lacks",
		script:        diskError.inNeededSnapshot,
		takesSnapshot: true,
	},
	{
		name:             "install-needed-snapshot",
		when:             "installs a snapshot in order to complete a quorum",
		script:           diskError.inNeededInstallation,
		installsSnapshot: true,
	},
	{name: "propose-batch", when: "appends concurrent writes as the leader", script: diskError.inBatch},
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
		series.Scripts = append(series.Scripts, Rule{
			Name:        fmt.Sprintf("disk-error.%s.%s-%d", p.name, operation, number),
			Statement:   fmt.Sprintf("The cluster survives a failed %s while a node %s", operation, p.when),
			Script:      func(s *moves.Player) { p.script(diskError{Player: s, operation: operation, fault: fault}) },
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

// A diskError is one attempt of a script in which a single operation fails.
type diskError struct {
	*moves.Player
	// operation is the kind of operation that fails, such as [faultspec.OnFsync].
	operation string
	// fault lets one operation of that kind fail.
	fault moves.Kind
}

// procedureLimit is how long a procedure may take if it has to wait for an election or a connection, in elections.
const procedureLimit = 5

// inAppend lets the operation fail while the follower B appends an entry.
func (s diskError) inAppend() {
	a, b, c := beginWithThree(s.Player)
	s.failOnlyCopy(a, b, c)
}

// inProposal lets the operation fail while the leader A appends an entry.
func (s diskError) inProposal() {
	a, _, c := beginWithThree(s.Player)
	s.failOnlyCopy(a, a, c)
}

// inBatch lets the operation fail while the leader A appends concurrent writes, and lets A continue afterwards. Its
// memory may then have entries that its log lacks, which a restart would hide. So further single writes take the
// indexes of those entries, and the keys are read both before and after the restart.
func (s diskError) inBatch() {
	a, _, c := beginWithThree(s.Player)
	trap := s.Disks.SetTrap(s.fault, a, 1)
	for range shortTail {
		s.Clients.Offer(a)
	}
	s.confirmError(trap, 0.25)
	s.Wait(0.1) // Wait for the other writes to end.
	for range shortTail {
		s.Clients.TryWrite(a, 0.1)
	}
	s.Clients.Glance(a)
	s.restartAfter(trap, a)
	s.readWith(a, c)
}

// failOnlyCopy commits a write without the absent node, and lets the disk of holder fail at that write. The holder then
// restarts and forms a quorum with the absent node, so it has the only copy that the reads can see.
func (s diskError) failOnlyCopy(leader, holder, absent string) {
	s.Links.Connect(s.Nodes.Others(absent)...)
	trap := s.Disks.SetTrap(s.fault, holder, 1)
	s.Clients.TryWrite(leader, 0.5)
	s.confirmError(trap, 0.1)
	s.sometimesWriteAgain(trap, leader)
	s.restartAfter(trap, holder)
	s.readWith(holder, absent)
}

// inTruncation lets the operation fail while B replaces the tail of A. B needs A for a write meanwhile, which A must
// later pass on to C.
func (s diskError) inTruncation() {
	a, b, c, diverged := diverge(s.Player, 2*shortTail, 1, s.Links.ConnectAndReset)
	s.Expect(!diverged.IsRefuted(), "%s has got no tail", a)
	trap := s.Disks.SetTrap(s.fault, a, procedureLimit)
	s.Links.Connect(a, b)
	s.Clients.TryWrite(b, 2)
	s.confirmError(trap, 0.1)
	s.sometimesWriteAgain(trap, b)
	s.restartAfter(trap, a)
	s.readWith(a, c)
}

// inOwnSnapshot lets the operation fail while B takes a snapshot. It writes while that snapshot is held, so that the
// compaction goes past the previous snapshot even if B keeps some entries.
func (s diskError) inOwnSnapshot() {
	a, b, c := beginWithThree(s.Player)
	s.failSnapshot(a, b, func(count int) { s.Clients.Write(a, count) })
	s.Leaders.Inspect(b, c)
}

// inNeededSnapshot is like [diskError.inOwnSnapshot], but C is absent, so that it cannot repair what B has lost. The
// writes then need B, which may not answer while its snapshot is held.
func (s diskError) inNeededSnapshot() {
	a, b, c := beginWithThree(s.Player)
	s.Links.ConnectAndReset(a, b)
	s.failSnapshot(a, b, func(count int) {
		for range count {
			s.Clients.TryWrite(a, 0.05)
		}
	})
	s.readWith(b, c)
}

// failSnapshot lets an operation fail in the next snapshot of a follower, and restarts that node. It holds the node at
// the first file that it creates, so that the appends before the snapshot are not counted.
func (s diskError) failSnapshot(leader, node string, write func(count int)) {
	s.Clients.Write(leader, longTail)
	s.Wait(0.5) // Wait for a snapshot of these writes to end.

	// Write until the node begins a snapshot, and hold it there. A trap for a creation must be set first, because an
	// operation that is already held can no longer fail.
	var trap moves.Trap
	if s.operation == faultspec.OnCreate {
		trap = s.Disks.SetTrap(s.fault, node, procedureLimit)
	}
	held := s.Disks.SetTrap(moves.StalledCreation, node, procedureLimit)
	for written := 0; written < backlog && !s.Disks.Affected(held).IsSeen(); written += shortTail {
		write(shortTail)
		s.Wait(0.05)
	}
	hasBegun := s.AwaitSeen(2, func() moves.Observation { return s.Disks.Affected(held) })
	s.Expect(hasBegun.IsSeen(), "%s created no file during %d writes, so it has taken no snapshot", node, backlog)

	// Let the log grow beyond the snapshot.
	write(2)
	s.Wait(0.1) // Wait for the node to store them.

	// Let the snapshot continue, and fail.
	if s.operation != faultspec.OnCreate {
		trap = s.Disks.SetTrap(s.fault, node, 1)
	}
	s.Faults.End(held.Fault)
	s.confirmError(trap, 0.5)
	s.restartAfter(trap, node)
}

// inInstallation lets the operation fail while C installs a snapshot.
func (s diskError) inInstallation() {
	a, b, c := beginWithThree(s.Player)
	catchUp := s.missBacklog(a, b, c)
	trap := s.Disks.SetTrap(s.fault, c, procedureLimit)
	s.Links.Connect(a, b, c)
	s.confirmErrorIn(catchUp, trap)
	s.sometimesWriteAgain(trap, a)
	s.restartAfter(trap, c)
	s.Leaders.Inspect(c, b)
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// inNeededInstallation lets C acknowledge a write that follows its snapshot. C must then pass that write on to B.
func (s diskError) inNeededInstallation() {
	a, b, c := beginWithThree(s.Player)
	catchUp := s.missBacklog(a, b, c)
	trap := s.Disks.SetTrap(s.fault, c, procedureLimit)
	s.Links.Connect(a, c)
	s.confirmErrorIn(catchUp, trap)
	s.Clients.TryWrite(a, 0.5)
	s.restartAfter(trap, c)
	s.readWith(c, b)
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// missBacklog lets a node miss so many writes that it needs a snapshot. The node then runs, but has no link.
func (s diskError) missBacklog(leader, follower, node string) moves.CatchUp {
	down := s.Faults.Inject(moves.Kill, node)
	s.Links.ConnectAndReset(leader, follower)
	missed := s.Clients.Write(leader, backlog)
	s.Wait(0.5) // Wait for the leader to compact its log.
	restartAndAwait(s.Player, down, node)
	return s.Snapshots.BeginCatchUp(node, leader, missed)
}

// confirmErrorIn waits for the operation to fail while a node catches up.
func (s diskError) confirmErrorIn(catchUp moves.CatchUp, trap moves.Trap) {
	s.Watch(procedureLimit, func() bool {
		return s.Disks.Affected(trap).IsSeen() || s.Snapshots.HasCaughtUp(catchUp).IsSeen()
	})
	s.confirmError(trap, 0.25)
}

// inVote lets the operation fail while C stores its vote.
func (s diskError) inVote() { s.inElection(asVoter) }

// inCampaign lets the operation fail while B stores the term in which it campaigns.
func (s diskError) inCampaign() { s.inElection(asCandidate) }

// inElection lets the operation fail at the node that has the given role in an election. B wins with the vote of C
// while A is down. A then campaigns in the same term, and wins too if the node has not stored its vote.
func (s diskError) inElection(role electionRole) {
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
	s.Wait(0.1) // Wait for the last messages of A to be stored.

	// Let B campaign, and cut the links before its first entry arrives. C is paused until then, so that it does not
	// campaign first.
	trap := s.Disks.SetTrap(s.fault, node, procedureLimit)
	pause := s.Faults.Inject(moves.Pause, c)
	s.Leaders.AwaitCampaign(0, term, b)
	s.Faults.End(pause)
	s.Watch(procedureLimit, func() bool { return s.Nodes.Leads(b) || s.Disks.Affected(trap).IsSeen() })
	hasWon := s.Watch(s.Delays(3), func() bool { return s.Nodes.Leads(b) })
	s.Links.IsolateAllAndReset()
	s.confirmError(trap, 0.1)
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
	s.readWith(node, a)
}

// confirmError waits for the operation to fail, for the time of some elections at most.
func (s diskError) confirmError(trap moves.Trap, elections float64) {
	s.Confirm(s.AwaitSeen(elections, func() moves.Observation { return s.Disks.Affected(trap) }))
}

// sometimesWriteAgain sends another write in half of the tests in which the operation has failed, because a node may
// store it behind the gap that the error has left. It sends none after a failed fsync, because the next fsync would
// save the earlier write too.
func (s diskError) sometimesWriteAgain(trap moves.Trap, leader string) {
	if s.operation != faultspec.OnFsync && s.Disks.Affected(trap).IsSeen() && s.Random.IntN(2) == 0 {
		s.Clients.TryWrite(leader, 0.5)
	}
}

// restartAfter lets a node act on its error for a moment, and cuts its power before a retry is likely to repair its
// files. The node then starts without any link, so that it has only what it has stored.
func (s diskError) restartAfter(trap moves.Trap, node string) {
	s.Wait(0.03)
	failure := s.Faults.Crash(moves.PowerLoss, node)
	s.Links.IsolateAllAndReset()
	s.Faults.End(trap.Fault)
	s.Faults.AwaitHealed(trap.Fault)
	restartAndAwait(s.Player, failure, node)
}

// readWith reads the keys at the quorum of two nodes.
func (s diskError) readWith(node, other string) {
	s.Links.Connect(node, other)
	s.Clients.Read(s.Leaders.Serve(node, other))
}
