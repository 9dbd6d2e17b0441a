package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// Random has the scripts that draw their moves from the seed, for the bugs that no rule foresees. Each uses the faults
// of the one before, and one more.
var Random = []Rule{
	randomRule("random-moves"),
	randomRule("random-moves-with-restarts", moves.Kill),
	randomRule("random-moves-with-power-loss", moves.Kill, moves.PowerLoss),
}

// A random script has randomRounds rounds, because starting a cluster costs more than a round. Each round has
// randomTurns turns, each of which chooses its quorum anew.
const randomRounds, randomTurns = 4, 8

// randomRule returns a random script that may use the given kinds of crash.
func randomRule(name string, crashes ...moves.Kind) Rule {
	return Rule{
		Name:      name,
		Statement: "No sequence of moves loses a write",
		faults:    crashes,
		Repeats:   randomRounds,
		// On four nodes an attempt ends as soon as the fourth one wins an election.
		sizes: []int{3, 5, 6, 7},
		Script: func(s *moves.Player) {
			leader := s.Begin()[0]
			for range randomTurns {
				leader = randomTurn(s, leader, crashes)
			}
		},
	}
}

// randomTurn isolates one of the three nodes of the script, most often the leader, and returns the leader of the other
// two. It may crash one of those two with a fault from crashes.
//
// The odds only have to make each combination of moves common. A saved test finds its bug again only if they and the
// order of the draws stay the same.
func randomTurn(s *moves.Player, leader string, crashes []moves.Kind) string {
	oneIn := func(n int) bool { return s.Random.IntN(n) == 0 }
	eitherOf := func(pair []string) string { return pair[s.Random.IntN(2)] }

	// Isolate one node, and offer it up to a few pairs of writes, which it cannot commit.
	absent := leader
	if oneIn(3) {
		absent = eitherOf(s.Nodes.Others(leader))
	}
	quorum := s.Nodes.Others(absent)
	if oneIn(2) {
		s.Links.ConnectAndReset(quorum...)
	} else {
		s.Links.Connect(quorum...)
	}
	for range s.Random.IntN(shortTail) {
		s.Clients.Offer(absent)
	}

	// Sometimes restart a node of the quorum, and sometimes read before the quorum has committed a write.
	var crash *moves.Fault
	if len(crashes) > 0 && oneIn(3) {
		crash = s.Faults.Inject(crashes[s.Random.IntN(len(crashes))], eitherOf(quorum))
		s.Faults.End(crash)
	}
	if oneIn(2) {
		s.Clients.AskUntilAnswered(quorum...)
	}

	// Commit a write that the absent node lacks, and try to read it there.
	leader = s.Leaders.Serve(quorum...)
	s.Clients.Ask(absent)
	if crash != nil {
		s.Faults.AwaitHealed(crash)
	}
	if oneIn(2) {
		s.Clients.Write(leader, 1+s.Random.IntN(longTail))
	}
	if oneIn(2) {
		s.Clients.Read(leader)
	}
	return leader
}
