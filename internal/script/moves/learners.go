package moves

import "slices"

var leave = Kind{fault: Remove.fault, params: Remove.params, begins: Remove.begins}

// MakeLearners leaves some nodes without a vote, and returns those that are learners. In a system that cannot demote a
// voter, all are removed, and only the first one joins as a learner, because etcd accepts no second one.
func (s *Player) MakeLearners(nodes ...string) []string {
	if !s.cluster.NoDemotion {
		for _, node := range nodes {
			s.Inject(Demote, node)
		}
		return nodes
	}
	for _, node := range nodes[1:] {
		s.Inject(Remove, node)
	}
	removal := s.Inject(leave, nodes[0])
	s.Inject(AddLearner, nodes[0])
	s.End(removal) // or the end of the learner would remove the node again
	s.AwaitHealed(removal)
	return nodes[:1]
}

// MakeVoters undoes [Player.MakeLearners] for one node after the other. It gives up early, because some systems, such
// as etcd, add no member while another one is down.
func (s *Player) MakeVoters(nodes ...string) {
	for _, node := range nodes {
		for _, f := range s.attempt.faults {
			takesVote := slices.Contains([]string{Demote.fault, Remove.fault, AddLearner.fault}, f.kind.fault)
			if !takesVote || f.end == nil || !slices.Contains(f.nodes, node) {
				continue
			}
			s.End(f)
			if !s.await(s.cluster.Patience/2, func() bool { return f.over }) && s.isActive() {
				s.Expect(false, "%s did not become a voter; the system may change no member while another one is down", node)
				s.giveUp(refused) // further attempts would only wait as long
			}
			s.AwaitHealed(f)
		}
	}
}
