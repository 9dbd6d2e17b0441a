package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// Conformance has the scripts of checker conform, which test that the results of writes are true while the leader
// fails. They demand nothing else, so they suit any system, even one that is no Raft.
var Conformance = []Rule{
	{
		Name:      "fail-is-final",
		Statement: "A definite failure has no effect, and an acknowledged write is not lost, also when the leader is killed",
		Script: writeWhile(true, func(s *moves.Player, leader string) {
			leaveUnacknowledged(s, leader)
			s.Faults.Inject(moves.Kill, leader)
		}),
		faults: []moves.Kind{moves.Kill},
		sizes:  sizesFrom(1),
	},
	{
		Name:      "paused-leader",
		Statement: "A definite failure has no effect, also when the leader is paused",
		Script:    writeWhile(false, func(s *moves.Player, leader string) { s.Faults.Inject(moves.Pause, leader) }),
		faults:    []moves.Kind{moves.Pause},
		sizes:     sizesFrom(1),
	},
	{
		Name:      "isolated-leader",
		Statement: "A definite failure has no effect, also when the leader is isolated",
		Script: writeWhile(false, func(s *moves.Player, leader string) {
			leaveUnacknowledged(s, leader)
			s.Links.Connect(s.Nodes.Others(leader)...)
		}),
		sizes: sizesFrom(defaultScriptSize),
	},
}

// sizesFrom returns all sizes that a cluster can have, from the least one on.
func sizesFrom(least int) (sizes []int) {
	const most = 25
	for size := least; size <= most; size++ {
		sizes = append(sizes, size)
	}
	return sizes
}

// writeWhile returns a script that writes at every node while its leader is disturbed, until the other nodes serve. If
// nothing reveals the leader, it disturbs the first node.
func writeWhile(isDurable bool, disturb func(s *moves.Player, leader string)) func(*moves.Player) {
	// These times are in elections.
	const healthyTime, disturbedTime, electionLimit = 0.5, 1.5, 5
	return func(s *moves.Player) {
		nodes := s.Nodes.All()
		leader := s.Leaders.Serve(nodes...)
		s.Clients.Flood(healthyTime)
		disturb(s, leader)
		disturbed := s.Clients.Flood(disturbedTime)
		if len(nodes) >= defaultScriptSize {
			s.Leaders.TryServe(electionLimit, s.Nodes.Others(leader)...)
		}
		s.Heal()
		s.Clients.ForbidWrongResults(s.Leaders.Serve(nodes...), isDurable)
		s.Confirm(s.Clients.SomeFailed(disturbed))
	}
}

// leaveUnacknowledged gives the followers entries of which the leader gets no acknowledgement. The next leader commits
// them, so their clients must not be told that they have failed.
func leaveUnacknowledged(s *moves.Player, leader string) {
	// spreadTime is in elections, and ends before the leader steps down.
	const spreadTime = 0.15
	s.Links.Deafen(leader)
	s.Clients.Flood(spreadTime)
}
