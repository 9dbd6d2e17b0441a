package moves

import "github.com/capsize-raft/capsize/nemesis/schedule"

var (
	leave         = Kind{fault: Remove.fault, params: Remove.params, begins: Remove.begins}
	joinAsLearner = Kind{
		fault: "add", params: schedule.Params{"as": "learner"},
		begins: "%s joins again without data, as a learner", ends: Demote.ends,
	}
)

// MakeLearners leaves some nodes without a vote, and returns those that are learners. In a system that cannot demote a
// voter, all are removed, and only the first one joins as a learner, because etcd accepts no second one.
func (s *Stage) MakeLearners(nodes ...string) []string {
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
	s.Inject(joinAsLearner, nodes[0])
	s.End(removal) // or the end of the learner would remove the node again
	s.AwaitHealed(removal)
	return nodes[:1]
}
