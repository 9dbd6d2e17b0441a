package rules

import (
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

// The other scripts write to a node or restart it in order to make it the leader, and that repairs many mistakes in its
// memory. The scripts of this file lead a node through a procedure, and pass it to [moves.Examiner] as it is.

// Examination is a script that examines a node after a procedure.
type Examination struct {
	Rule
	// Procedure is what the node has gone through, such as "install-snapshot".
	Procedure string
	// Fault is the fault that follows the procedure or strikes during it, or "none".
	Fault string
}

// An examinedProcedure is a procedure after which a node is examined.
type examinedProcedure struct {
	// name is a part of the names of the scripts, to which saved runs refer.
	name string
	// what completes the words "after it" in the statement of a script.
	what string
	// script leads a node through the procedure, and returns it with all voters. These must be three connected nodes.
	script func(*moves.Player) (node string, voters []string)
	// faults lists what the script injects besides partitions.
	faults []moves.Kind
	// nodes, snapshots and compacts are copied to the fields Nodes, Snapshots and Compacts of [Rule].
	nodes               int
	snapshots, compacts bool
}

// examinedProcedures lists the procedures that need no disk error.
var examinedProcedures = []examinedProcedure{
	{
		name: "install-snapshot", what: "has installed a snapshot", script: installLastEntry,
		faults: []moves.Kind{moves.Kill}, snapshots: true,
	},
	{name: "truncate", what: "has replaced the end of its log", script: replaceTail},
	{name: "take-snapshot", what: "has compacted its log", script: compactLastEntry, compacts: true},
	{name: "append", what: "has appended entries", script: appendEntries},
	{
		name: "install-over-tail", what: "has replaced a conflicting log by a snapshot", script: installOverTail,
		faults: []moves.Kind{moves.Kill}, snapshots: true,
	},
	{
		name: "remove-member", what: "has learned of a removal", script: witnessRemoval,
		faults: []moves.Kind{moves.Remove}, nodes: 4,
	},
	{name: "add-member", what: "has joined", script: joinAgain, faults: []moves.Kind{moves.Remove}},
	{
		name: "promote-member", what: "was promoted", script: regainVote,
		faults: []moves.Kind{moves.Remove, moves.AddLearner, moves.Promote},
	},
	{name: "transfer", what: "has transferred its leadership", script: handOver, faults: []moves.Kind{moves.Transfer}},
	{name: "restore", what: "was restored from a backup", script: restoreAll, faults: []moves.Kind{moves.Restore}},
}

// A laterCrash ends the process of a node between its procedure and its examination.
type laterCrash struct {
	// name is a part of the names of the scripts, and what completes their statements.
	name, what string
	kind       moves.Kind
}

// laterCrashes lists the ways in which a node restarts. The procedures differ in what they leave in its files.
var laterCrashes = []laterCrash{
	{name: "restart", what: " and has restarted", kind: moves.Kill},
	{name: "power-failure", what: " and has lost its power", kind: moves.PowerLoss},
}

// examinationOptions lets the examiner transfer the leadership if the system can.
var examinationOptions = []stages.Option{{Name: "transfers", Fault: moves.Transfer}}

// Examinations returns all scripts that examine a node. Only a search plays them.
func Examinations() []Examination { return examinations() }

var examinations = sync.OnceValue(func() (all []Examination) {
	for _, p := range examinedProcedures {
		all = append(all, p.examination(nil))
	}
	for _, outage := range diskOutages {
		for _, p := range slices.Concat(diskProcedures, []diskProcedure{snapshotOfLeader}) {
			all = append(all, p.examination(outage))
		}
	}
	for _, crash := range laterCrashes {
		for _, p := range examinedProcedures {
			all = append(all, p.examination(&crash))
		}
	}
	return all
})

// ExaminationScripts returns the scripts of all [Examinations].
func ExaminationScripts() []Rule {
	return lists.Map(Examinations(), func(e Examination) Rule { return e.Rule })
}

// examination returns the script that examines a node after the procedure, and after a crash unless that is nil.
func (p examinedProcedure) examination(crash *laterCrash) Examination {
	e := Examination{Procedure: p.name, Fault: "none", Rule: Rule{
		Name:      "examine." + p.name,
		Statement: "A node serves and leads right after it " + p.what,
		Nodes:     p.nodes,
		Snapshots: p.snapshots,
		Compacts:  p.compacts,
		Optional:  examinationOptions,
		faults:    p.faults,
	}}
	if crash != nil {
		e.Fault = crash.name
		e.Name += "." + crash.name
		e.Statement += crash.what
		e.faults = append(slices.Clone(p.faults), crash.kind)
	}
	e.Script = func(s *moves.Player) {
		s.Examiner.Prepare(s.Random)
		node, voters := p.script(s)
		if crash != nil {
			s.Examiner.NeedCatchUp(node)
			s.Examiner.Restart(s.Faults.Inject(crash.kind, node))
		}
		s.Examiner.Examine(node, voters...)
	}
	return e
}

// A diskOutage is a way in which a disk fails for a while, after which its node must rejoin without a restart. A failed
// fsync is none, because a node cannot know what it has lost then, and may refuse to go on.
type diskOutage struct {
	// name is a part of the names of the scripts, and what describes the outage in their statements.
	name, what string
	// kinds has the faults, of which a test draws one.
	kinds []moves.Kind
	// elections is how long the outage lasts after the first error.
	elections float64
}

// diskOutages lists the outages. A brief one ends before the node has to store a new term, because it might exit at
// that second error, and the restart would hide how it has handled the first.
var diskOutages = []diskOutage{
	{name: "full-disk", what: "a full disk", kinds: []moves.Kind{moves.FullDisk}, elections: 0.05},
	{
		name: "failed-write", what: "a failed write", elections: 0.05,
		// Most procedures have only one write, so half of the tests choose the first.
		kinds: []moves.Kind{moves.FailedWrite(1), moves.FailedWrite(1), moves.FailedWrite(2), moves.FailedWrite(3)},
	},
	{name: "lasting-full-disk", what: "a disk that stays full", kinds: []moves.Kind{moves.FullDisk}, elections: 6},
}

// examination returns the script in which a node meets the outage in the procedure.
func (p diskProcedure) examination(outage diskOutage) Examination {
	return Examination{Procedure: p.name, Fault: outage.name, Rule: Rule{
		Name:      "examine." + p.name + "." + outage.name,
		Statement: "A node exits or rejoins by itself after " + outage.what + " while it " + p.when,
		Script: func(s *moves.Player) {
			fault := outage.kinds[s.Random.IntN(len(outage.kinds))]
			p.script(diskErrorPlayer{Player: s, operation: faultspec.OnWrite, fault: fault, outage: &outage})
		},
		Compacts:    p.takesSnapshot || p.installsSnapshot,
		Timed:       p.isTimed,
		Optional:    examinationOptions,
		isTriedOnce: true,
		faults:      append([]moves.Kind{outage.kinds[0], moves.Kill}, p.faults...),
	}}
}

// examineAfter ends the outage of a node's disk and then all other faults, demands that the node rejoins, and examines
// it. The node is restarted only if it has exited. The attempt is complete afterwards.
func (s diskErrorPlayer) examineAfter(trap moves.Trap, node string) {
	s.Wait(s.outage.elections)
	s.Faults.End(trap.Fault)
	s.Wait(pendingEntriesWait) // Wait for the disk to work, before other nodes bring their terms.
	s.Heal()
	s.Examiner.NeedRejoin(node)
	s.Examiner.Examine(node, s.Nodes.All()...)
	s.Finish()
}

// writeUntilSnapshot sends single writes to the leader until a node takes a snapshot, which then has the last entry.
// limit is how long the node may take to learn of a commit and to store its snapshot, in elections.
func writeUntilSnapshot(s *moves.Player, leader, node string, limit float64) moves.Observation {
	s.Wait(ownSnapshotWait) // Wait for a snapshot of earlier writes to end.
	for range longTail {
		takes := s.Snapshots.Takes(node)
		s.Clients.Write(leader, 1)
		if taken := s.AwaitSeen(limit, takes); taken.IsSeen() {
			return taken
		}
	}
	return moves.Hidden("no file and no status showed a snapshot of %s during %d writes", node, longTail)
}

// installLastEntry lets C catch up by a snapshot that no entry follows.
func installLastEntry(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	missUntilSnapshot(s, a, c)
	return c, []string{a, b, c}
}

// installOverTail is like [installLastEntry] for A, whose log conflicts with the snapshot.
func installOverTail(s *moves.Player) (node string, voters []string) {
	a, b, c, diverged := diverge(s, longTail, anyPartOfTail, s.Links.ConnectAndReset)
	s.Confirm(diverged)
	missUntilSnapshot(s, b, a)
	return a, []string{a, b, c}
}

// missUntilSnapshot lets a node miss a backlog, and return when the leader's snapshot has the last entry. The node is
// down meanwhile, because its campaigns would cause an election, and so a further entry.
func missUntilSnapshot(s *moves.Player, leader, node string) {
	// snapshotLimit is short, because a leader knows of a commit before it answers.
	const snapshotLimit = 0.15
	down := s.Faults.Inject(moves.Kill, node)
	catchUp := s.Snapshots.BeginCatchUp(node, leader, s.Clients.Write(leader, backlog))
	s.Links.Connect(s.Nodes.All()...)
	s.Confirm(missedWhileDown(node, backlog), writeUntilSnapshot(s, leader, leader, snapshotLimit))
	s.Examiner.Restart(down)
	s.Examiner.NeedCatchUp(node)
	s.Snapshots.ConfirmSnapshot(catchUp)
}

// replaceTail lets a few entries of B replace the long tail of A.
func replaceTail(s *moves.Player) (node string, voters []string) {
	a, b, c, diverged := diverge(s, longTail, anyPartOfTail, s.Links.ConnectAndReset)
	s.Confirm(diverged)
	s.Wait(commitWait) // Wait for C to apply the entries, so that A has to reach them.
	s.Links.Connect(a, b, c)
	return a, []string{a, b, c}
}

// compactLastEntry lets B take a snapshot that no entry follows.
func compactLastEntry(s *moves.Player) (node string, voters []string) {
	// snapshotLimit includes the heartbeat that tells B of the commit.
	const snapshotLimit = 0.45
	a, b, c := beginWithThree(s)
	s.Clients.Write(a, longTail)
	s.Confirm(writeUntilSnapshot(s, a, b, snapshotLimit))
	return b, []string{a, b, c}
}

// appendEntries lets B append changes of all kinds.
func appendEntries(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	s.Registers.Prepare(a)
	s.Confirm(s.Logs.Has(b, s.Registers.Change(a, longTail), 1))
	return b, []string{a, b, c}
}

// witnessRemoval lets B learn of the removal of D, after which two nodes are a quorum.
func witnessRemoval(s *moves.Player) (node string, voters []string) {
	nodes := s.Begin()
	s.Confirm(s.Faults.TookEffect(s.Faults.Inject(moves.Remove, nodes[3])))
	return nodes[1], nodes[:3]
}

// joinAgain removes B, and lets it join without its data.
func joinAgain(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	s.Faults.Inject(moves.Remove, b)
	s.Clients.Write(a, longTail)
	s.Members.MakeVoters(b)
	s.Confirm(moves.Seen("%s has joined as a voter", b))
	return b, []string{a, b, c}
}

// regainVote lets B join as a learner, and promotes it. A demotion would need a fourth node.
func regainVote(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	s.Members.RejoinAsLearner(b, func() {})
	s.Clients.Write(a, shortTail)
	s.Members.MakeVoters(b)
	s.Confirm(moves.Seen("%s was promoted", b))
	return b, []string{a, b, c}
}

// handOver lets A transfer its leadership to B.
func handOver(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	s.Leaders.Transfer(b, promptProcedureLimit)
	s.Confirm(moves.Seen("%s took over from %s", s.Leaders.AwaitVictory(b), a))
	return a, []string{a, b, c}
}

// restoreAll restores the cluster from a backup. Its first leader has to commit as it is, because the fault demands
// that, so the script examines a follower.
func restoreAll(s *moves.Player) (node string, voters []string) {
	a, b, c := beginWithThree(s)
	s.Clients.Write(a, longTail)
	restore := s.Faults.Inject(moves.Restore, a, b, c)
	s.Confirm(s.Faults.TookEffect(restore))
	s.Heal()
	if s.Nodes.Leads(b) {
		return c, []string{a, b, c}
	}
	return b, []string{a, b, c}
}
