package rules

import "github.com/capsize-raft/capsize/internal/run/moves"

// Random has the scripts that draw their moves from the seed, for the bugs that no rule foresees. A search takes the
// last one that its system allows.
var Random = []Rule{
	randomRule("random-moves", false),
	randomRule("random-moves-with-resets", true),
	randomRule("random-moves-with-restarts", false, moves.Kill),
	randomRule("random-moves-with-restarts-and-resets", true, moves.Kill),
	randomRule("random-moves-with-power-loss", false, moves.Kill, moves.PowerLoss),
	randomRule("random-moves-with-power-loss-and-resets", true, moves.Kill, moves.PowerLoss),
}

// randomTurns is the number of quorums in a random script.
const randomTurns = 8

func randomRule(name string, resets bool, crashes ...moves.Kind) Rule {
	faults := crashes
	if resets {
		faults = append([]moves.Kind{moves.Reset}, crashes...)
	}
	return Rule{
		Name: name, Statement: "No sequence of moves loses a write", faults: faults,
		Script: func(s *moves.Stage) {
			leader := s.Begin()[0]
			for range randomTurns {
				leader = randomTurn(s, leader, resets, crashes)
			}
		},
	}
}

// randomTurn leaves out one node, most often the leader, and returns the leader of the other two.
func randomTurn(s *moves.Stage, leader string, resets bool, crashes []moves.Kind) string {
	oneIn := func(n int) bool { return s.Random.IntN(n) == 0 }
	absent := leader
	if oneIn(3) {
		absent = s.Others(leader)[s.Random.IntN(2)]
	}
	quorum := s.Others(absent)
	if resets && oneIn(2) {
		s.ConnectAndReset(quorum...)
	} else {
		s.Connect(quorum...)
	}
	for range s.Random.IntN(shortTail) {
		s.Offer(absent)
	}
	var crash *moves.Fault
	if len(crashes) > 0 && oneIn(3) {
		crash = s.Inject(crashes[s.Random.IntN(len(crashes))], quorum[s.Random.IntN(2)])
		s.End(crash)
	}
	if oneIn(2) {
		s.AskUntilAnswered(quorum...)
	}
	leader = s.Serve(quorum...)
	s.Ask(absent)
	if crash != nil {
		s.AwaitHealed(crash)
	}
	if oneIn(2) {
		s.Write(leader, 1+s.Random.IntN(longTail))
	}
	if oneIn(2) {
		s.Read(leader)
	}
	return leader
}
