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
	HasSnapshots         bool // the procedure needs frequent snapshots
	Scripts              []Rule
}

// maxDiskOperations is the length of a series.
const maxDiskOperations = 24

// diskProcedures are the procedures in which a node changes its files. Saved runs have their names.
var diskProcedures = []struct {
	name, when      string
	script          func(diskError)
	faults          []moves.Kind
	takes, installs bool // a snapshot
	isTimed         bool
}{
	{name: "vote", when: "stores a term and its vote", script: diskError.inVote, faults: electionFaults, isTimed: true},
	{name: "take-snapshot", when: "takes a snapshot", script: diskError.inOwnSnapshot, takes: true},
	{name: "append", when: "appends an entry as a follower", script: diskError.inAppend},
	{name: "install-snapshot", when: "installs a snapshot", script: diskError.inInstallation, installs: true},
	{name: "truncate", when: "replaces the end of its log", script: diskError.inTruncation},
	{name: "campaign", when: "campaigns", script: diskError.inCampaign, faults: electionFaults, isTimed: true},
	{name: "propose", when: "appends an entry as the leader", script: diskError.inProposal},
}

var electionFaults = []moves.Kind{moves.Delay, moves.Pause}

// DiskErrors returns all series, those of fsyncs first. Only a search plays them.
var DiskErrors = sync.OnceValue(func() (all []DiskSeries) {
	for _, operation := range []string{faultspec.OnFsync, faultspec.OnWrite, faultspec.OnCreate} {
		for _, p := range diskProcedures {
			series := DiskSeries{Procedure: p.name, Operation: operation, HasSnapshots: p.takes || p.installs}
			for number := 1; number <= maxDiskOperations; number++ {
				fault := moves.FailedOperation(operation, number)
				series.Scripts = append(series.Scripts, Rule{
					Name:      fmt.Sprintf("disk-error.%s.%s-%d", p.name, operation, number),
					Statement: fmt.Sprintf("The cluster survives a failed %s while a node %s", operation, p.when),
					Script:    func(s *moves.Player) { p.script(diskError{s, operation, fault}) },
					Snapshots: p.installs, Timed: p.isTimed, isTriedOnce: true,
					faults: append([]moves.Kind{fault, moves.Kill, moves.PowerLoss}, p.faults...),
				})
			}
			all = append(all, series)
		}
	}
	return all
})

// DiskErrorScripts returns the scripts of all [DiskErrors].
func DiskErrorScripts() (scripts []Rule) {
	for _, series := range DiskErrors() {
		scripts = append(scripts, series.Scripts...)
	}
	return scripts
}

// diskError is one attempt of such a script.
type diskError struct {
	*moves.Player
	operation string
	fault     moves.Kind
}

// procedureLimit is how long a procedure may take if it has to wait for an election or a connection, in elections.
const procedureLimit = 5

func (s diskError) inAppend() {
	a, b, c := three(s.Player)
	s.failOnlyCopy(a, b, c)
}

func (s diskError) inProposal() {
	a, _, c := three(s.Player)
	s.failOnlyCopy(a, a, c)
}

// failOnlyCopy lets the disk of a holder fail at a write that it must later pass on to the absent node.
func (s diskError) failOnlyCopy(leader, holder, absent string) {
	s.Connect(s.Others(absent)...)
	trap := s.SetTrap(s.fault, holder, 1)
	s.TryWrite(leader, 0.5)
	s.confirmError(trap, 0.1)
	s.mayContinue(trap, leader)
	s.restartAfter(trap, holder)
	s.readWith(holder, absent)
}

// inTruncation lets B replace the tail of A. B then needs A for a write, which A must pass on to C.
func (s diskError) inTruncation() {
	a, b, c, diverged := diverge(s.Player, 2*shortTail, 1, s.ConnectAndReset)
	s.Expect(!diverged.IsRefuted(), "%s has got no tail", a)
	trap := s.SetTrap(s.fault, a, procedureLimit)
	s.Connect(a, b)
	s.TryWrite(b, procedureLimit/2)
	s.confirmError(trap, 0.1)
	s.mayContinue(trap, b)
	s.restartAfter(trap, a)
	s.readWith(a, c)
}

// inOwnSnapshot holds B at the first file that it creates, so that the appends before the snapshot are not counted. The
// writes meanwhile let the compaction go past the previous snapshot, even if B keeps some entries.
func (s diskError) inOwnSnapshot() {
	a, b, c := three(s.Player)
	s.Write(a, longTail)
	s.Wait(0.5) // for a snapshot of these writes to end
	var trap moves.Trap
	if s.operation == faultspec.OnCreate { // an operation that was held can no longer fail
		trap = s.SetTrap(s.fault, b, procedureLimit)
	}
	held := s.SetTrap(moves.StalledCreation, b, procedureLimit)
	for written := 0; written < backlog && !s.Affected(held).IsSeen(); written += shortTail {
		s.Write(a, shortTail)
		s.Wait(0.05)
	}
	hasBegun := s.AwaitSeen(2, func() moves.Observation { return s.Affected(held) })
	s.Expect(hasBegun.IsSeen(), "%s created no file during %d writes, so it has taken no snapshot", b, backlog)
	s.Write(a, 2)
	s.Wait(0.1) // for B to store them
	if s.operation != faultspec.OnCreate {
		trap = s.SetTrap(s.fault, b, 1)
	}
	s.End(held.Fault)
	s.confirmError(trap, 0.5)
	s.restartAfter(trap, b)
	s.Inspect(b, c)
}

func (s diskError) inInstallation() {
	a, b, c := three(s.Player)
	down := s.Inject(moves.Kill, c)
	s.ConnectAndReset(a, b)
	missed := s.Write(a, backlog)
	s.Wait(0.5) // for A to compact its log
	restartAndAwait(s.Player, down, c)
	catchUp := s.BeginCatchUp(c, a, missed)
	trap := s.SetTrap(s.fault, c, procedureLimit)
	s.Connect(a, b, c)
	s.Watch(procedureLimit, func() bool { return s.Affected(trap).IsSeen() || s.HasCaughtUp(catchUp).IsSeen() })
	s.confirmError(trap, 0.25)
	s.mayContinue(trap, a)
	s.restartAfter(trap, c)
	s.Inspect(c, b)
	s.ConfirmSnapshot(catchUp)
}

func (s diskError) inVote()     { s.inElection(asVoter) }
func (s diskError) inCampaign() { s.inElection(asCandidate) }

// inElection lets B win with the vote of C, whose log is shorter, and cuts the links before B's first entry arrives. A
// was down meanwhile, so it campaigns in the same term, and wins too if the node has not stored its vote.
func (s diskError) inElection(role electionRole) {
	a, b, c := three(s.Player)
	node := c
	if role == asCandidate {
		node = b
	}
	term := s.Term(a)
	s.ConnectAndReset(a, b)
	s.Write(a, 1)
	delay := s.Delay()
	down := s.Inject(moves.Kill, a)
	s.ConnectAndReset(b, c)
	s.Wait(0.1) // for the last messages of A to be stored
	trap := s.SetTrap(s.fault, node, procedureLimit)
	waiting := s.Inject(moves.Pause, c)
	s.AwaitCampaign(0, term, b)
	s.End(waiting)
	s.Watch(procedureLimit, func() bool { return s.Leads(b) || s.Affected(trap).IsSeen() })
	hasWon := s.Watch(s.Delays(3), func() bool { return s.Leads(b) })
	s.ConnectAndReset()
	s.confirmError(trap, 0.1)
	s.End(delay)
	used := s.AwaitRecordedTerm(b)
	s.Offer(b)
	s.restartAfter(trap, node)
	if after := s.AwaitRecordedTerm(node); hasWon && after > 0 {
		s.ForbidLowerTerm(node, used, after)
	}
	s.Connect(a, node)
	waiting = s.Inject(moves.Pause, node)
	restartAndAwait(s.Player, down, a)
	s.AwaitCampaign(0, term, a)
	s.End(waiting)
	s.readWith(node, a)
}

// confirmError waits for the operation to fail, for the time of some elections at most.
func (s diskError) confirmError(trap moves.Trap, elections float64) {
	s.Confirm(s.AwaitSeen(elections, func() moves.Observation { return s.Affected(trap) }))
}

// mayContinue sends another write in some tests, which a node may store behind the gap that its error has left. None
// follows a failed fsync, because the next fsync would save the earlier write too.
func (s diskError) mayContinue(trap moves.Trap, leader string) {
	if s.operation != faultspec.OnFsync && s.Affected(trap).IsSeen() && s.Random.IntN(2) == 0 {
		s.TryWrite(leader, 0.5)
	}
}

// restartAfter lets a node act on its error for a moment, and cuts its power before a retry is likely to repair its
// files. The node then starts without any link, so that it has only what it has stored.
func (s diskError) restartAfter(trap moves.Trap, node string) {
	s.Wait(0.03)
	failure := s.Crash(moves.PowerLoss, node)
	s.ConnectAndReset()
	s.End(trap.Fault)
	s.AwaitHealed(trap.Fault)
	restartAndAwait(s.Player, failure, node)
}

// readWith reads the keys at the quorum of two nodes.
func (s diskError) readWith(node, other string) {
	s.Connect(node, other)
	s.Read(s.Serve(node, other))
}
