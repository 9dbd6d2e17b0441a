package rules

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/script/moves"
)

// FewFailovers and ManyFailovers go through one election after the other, for the bugs that keep only some elections
// from ending. The second has [CyclesOfManyFailovers] times as many.
var (
	FewFailovers  = failoverRule("few-failovers", 1)
	ManyFailovers = failoverRule("many-failovers", CyclesOfManyFailovers)
)

const (
	// FailoversPerCycle is the number of restarts in [FewFailovers].
	FailoversPerCycle = 8
	// CyclesOfManyFailovers spreads the cost of starting a cluster over many elections.
	CyclesOfManyFailovers = 4
)

// failoverRule returns a script whose elections only randomness can decide. One node stays down, so the others need
// every vote. They have equal logs, and their timers start together. Each election is between new processes, which may
// draw new seeds or the same ones, and nothing is restarted or healed until it has ended.
func failoverRule(name string, cycles int) Rule {
	return Rule{
		Name:      name,
		Statement: "Every election of a bare majority ends",
		faults:    []moves.Kind{moves.Kill, moves.Pause},
		// On four nodes an attempt ends as soon as the fourth one wins an election.
		sizes:       []int{3, 5, 6, 7},
		isTriedOnce: true,
		Script: func(s *moves.Player) {
			a, b, c := beginWithThree(s)
			s.Faults.Inject(moves.Kill, c)
			levelLogs(s, a, b)
			for turn := range cycles * FailoversPerCycle {
				s.Faults.Restart(moves.Kill, a, b)
				// A split vote takes as long as several other turns, so a cycle has only one.
				if turn%FailoversPerCycle == 1 {
					splitVote(s, a, b)
				}
				awaitUsualElection(s, a, b)
				levelLogs(s, a, b)
			}
		},
	}
}

// splitVote pauses nodes that have just started until their timeouts have passed, so that they campaign at once. Their
// next timeouts must then differ. That also aligns the timers of processes that do not start equally fast.
func splitVote(s *moves.Player, nodes ...string) {
	const startLimit = 10
	s.Watch(startLimit, func() bool {
		return !slices.ContainsFunc(nodes, func(node string) bool { return !s.Nodes.Status(node).Up })
	})
	pause := s.Faults.Inject(moves.Pause, nodes...)
	s.Wait(campaignWait)
	s.Faults.End(pause)
}

// awaitUsualElection waits until one of the nodes leads, but only as long as that usually takes. It sends no write,
// because each refused one would have to be read on every node.
func awaitUsualElection(s *moves.Player, nodes ...string) {
	const earliestEnd, usualEnd, pollInterval = 0.8, 3, 0.2
	s.Wait(earliestEnd)
	for waited := earliestEnd; waited < usualEnd && !slices.ContainsFunc(nodes, s.Nodes.Leads); waited += pollInterval {
		s.Wait(pollInterval)
	}
}

// levelLogs waits until a bare majority serves, and ends its logs with the same write. The checker then knows that no
// node with an outdated log can disturb the next election.
func levelLogs(s *moves.Player, nodes ...string) {
	leader := s.Leaders.Serve(nodes...)
	for _, node := range nodes {
		s.Nodes.AwaitRecordedTerm(node)
	}
	s.Clients.Write(leader, 1)
}
