package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var (
	demote        = Kind{fault: "demote", begins: "%s becomes a learner", ends: "%s is promoted"}
	leave         = Kind{fault: Remove.fault, params: Remove.params, begins: Remove.begins}
	joinAsLearner = Kind{
		fault: "add", params: schedule.Params{"as": "learner"},
		begins: "%s joins again without data, as a learner", ends: demote.ends,
	}
)

// MakeLearner makes a learner of a voter, until the result is ended. In a system that cannot demote a voter, the node
// is removed and joins as a learner.
func (s *Stage) MakeLearner(node string) *Fault {
	if !s.cluster.NoDemotion {
		return s.Inject(demote, node)
	}
	isSecond := slices.ContainsFunc(s.attempt.faults, func(f *Fault) bool { return f.kind.fault == joinAsLearner.fault })
	removal := s.Inject(leave, node)
	learner := s.begin(joinAsLearner, []string{node})
	s.await(s.faultLimit(), learner.isDecided)
	// By default etcd has at most one, so further attempts would only wait as long.
	s.require(!isSecond || s.stateOf(learner).effective, "a second learner, which the system did not accept")
	s.awaitEffect(learner)
	s.End(removal) // or the end of the learner would remove the node again
	s.AwaitHealed(removal)
	return learner
}
