package rules

import "github.com/capsize-raft/capsize/internal/run/moves"

var snapshots = []Rule{
	{
		Name: "snapshot-is-complete", Section: "paper 7", Script: snapshotIsComplete, Snapshots: true,
		Early:     true,
		Statement: "A snapshot brings a follower up to date",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name: "snapshot-replaces-log", Section: "paper 7", Script: snapshotReplacesLog, Rounds: 3, Snapshots: true,
		Early:     true,
		Statement: "A snapshot replaces a conflicting log",
		faults:    []moves.Kind{moves.Kill},
	},
	{
		Name: "snapshot-is-sent-again", Section: "paper 7", Script: snapshotIsSentAgain, Rounds: 4, Snapshots: true,
		Statement: "A snapshot arrives although connections break",
		faults:    []moves.Kind{moves.Kill, moves.BreakConnections},
	},
	{
		Name: "snapshot-is-durable", Section: "paper 7", Script: snapshotIsDurable, Snapshots: true,
		Early:     true,
		Statement: "A snapshot survives a power failure",
		faults:    []moves.Kind{moves.Kill, moves.PowerLoss},
	},
	{
		Name: "crash-during-snapshot", Section: "dissertation 5.1", Script: crashDuringSnapshot, Snapshots: true,
		Statement: "A node recovers from a crash during a snapshot",
		faults:    []moves.Kind{moves.Kill, moves.PowerLossAtSync},
	},
	{
		Name: "snapshot-has-members", Section: "paper 7", Script: snapshotHasMembers, Snapshots: true, Nodes: 5,
		Statement: "A snapshot brings the current members",
		faults:    []moves.Kind{moves.Kill, moves.Demote},
	},
}

// needSnapshot lets a node miss more entries than the leader keeps. The node is down meanwhile, because a link that is
// only cut would deliver the entries later.
func needSnapshot(s *moves.Stage, leader, node string, entries int) {
	s.Inject(moves.Kill, node)
	s.Write(leader, entries)
	s.Heal()
}

func snapshotIsComplete(s *moves.Stage) {
	a, _, c := three(s)
	needSnapshot(s, a, c, backlog)
	s.Inspect(c, a)
}

// After the first round A's tail goes past the snapshot, if the threshold is low enough. The restart shows whether
// the conflicting entries are gone from the disk too.
func snapshotReplacesLog(s *moves.Stage) {
	a, b, c := diverge(s, 2*longTail, s.Connect)
	needSnapshot(s, b, a, []int{backlog, longTail, longTail}[s.Round])
	s.Connect(a, b)
	s.Serve(b, a)
	s.Connect()
	s.Restart(moves.Kill, a)
	s.Elect(a, c)
	s.Read(a)
}

// A cannot finish a transfer to C for a while, and then needs C for its quorum. It has several rounds, because chance
// decides whether a connection breaks in the middle of the snapshot.
func snapshotIsSentAgain(s *moves.Stage) {
	a, _, c := three(s)
	breaking := s.Inject(moves.BreakConnections, c)
	down := s.Inject(moves.Kill, c)
	s.Write(a, backlog)
	restartAndAwait(s, down, c)
	s.Wait(3)
	s.End(breaking)
	s.Connect(a, c)
	s.Read(s.Serve(a, c))
}

// C has received its snapshot, and the others have taken theirs.
func snapshotIsDurable(s *moves.Stage) {
	a, b, c := three(s)
	needSnapshot(s, a, c, backlog)
	s.Connect(a, c)
	s.Serve(a, c)
	s.Connect()
	s.Restart(moves.PowerLoss, a, b, c)
	s.Elect(c, b)
	s.Read(c)
}

// C is about to receive a snapshot when its fsyncs begin to count, and each crash comes at a later one: usually those
// of the file, of its directory and of the log. B leads afterwards, because A may have backed off for many seconds.
func crashDuringSnapshot(s *moves.Stage) {
	a, b, c := three(s)
	down := s.Inject(moves.Kill, c)
	s.Write(a, backlog)
	for fsyncs := 1; fsyncs <= 3; fsyncs++ {
		s.ConnectAndReset(a, b)
		s.Write(a, longTail)
		restartAndAwait(s, down, c)
		down = s.InjectAtConnect(moves.PowerLossAtSync.With("fsyncs", fsyncs), c, a)
	}
	s.Connect(b, c)
	s.End(down)
	s.Serve(b, c)
	s.Elect(c, a)
	s.Read(c)
}

// C learns of two promotions only from a snapshot. If it kept its members, B's vote would be a majority of three.
func snapshotHasMembers(s *moves.Stage) {
	n := s.Begin()
	a, b, c, d, e := n[0], n[1], n[2], n[3], n[4]
	demotions := []*moves.Fault{s.Inject(moves.Demote, d), s.Inject(moves.Demote, e)}
	s.Write(a, 1)
	s.Wait(0.5)
	down := s.Inject(moves.Kill, c)
	for _, demotion := range demotions {
		s.End(demotion)
		s.AwaitHealed(demotion)
	}
	s.Write(s.Serve(a, b, d, e), backlog)
	s.End(down)
	s.Connect(a, b, c)
	s.Serve(a, b, c)
	s.Split([]string{a, d, e}, []string{b, c})
	s.Serve(a, d, e)
	s.Wait(3)
	s.Offer(b, c)
	s.Wait(0.5)
}
