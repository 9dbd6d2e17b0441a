package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A witness votes and stores the log, but never leads. A quorum in which only a witness has the last write cannot
// serve, and that is no bug, so a script must not wait for it.

func (s *Player) isWitness(node string) bool { return slices.Contains(s.cluster.NeverLead, node) }

// placeWitnesses gives the witnesses the last parts among some followers, which scripts elect least often. After an
// attempt that has missed they get the first ones, unless the last ones are only further members of groups.
func (s *Player) placeWitnesses(followers []string) []string {
	witnesses := lists.Filter(followers, s.isWitness)
	others := schedule.Without(followers, witnesses)
	if s.misses%2 == 1 && !s.hasGroups() {
		return append(witnesses, others...)
	}
	return append(others, witnesses...)
}

// noteAcknowledgement notes the last acknowledged write, and the nodes that can have it.
func (s *Player) noteAcknowledgement(r *request) {
	s.attempt.latest = *r
	s.attempt.absent = lists.Filter(s.cluster.Nodes, func(node string) bool {
		isDown := func(f *Fault) bool { return f.end != nil && f.endsProcess() && slices.Contains(f.nodes, node) }
		isCut := slices.Contains(s.attempt.cuts, faultspec.Pair{From: r.node, To: node})
		return isCut || slices.ContainsFunc(s.attempt.faults, isDown)
	})
}

func (f *Fault) endsProcess() bool {
	return schedule.Planned{Fault: f.kind.fault}.About().Effect.Process == histories.ProcessEnded
}

// expectCandidate ends the attempt if only witnesses among some nodes can win an election.
func (s *Player) expectCandidate(nodes ...string) {
	complete := schedule.Without(s.membersOf(nodes...), s.attempt.absent)
	witnesses := lists.Filter(complete, s.isWitness)
	if len(witnesses) == 0 || len(witnesses) < len(complete) || !s.isActive() {
		return
	}
	s.tellAs(evidence.ScriptWitness, "only %s could win an election", lists.And(witnesses))
	s.Expect(false, "only %s could win an election, but `never-lead` rules that out", lists.And(witnesses))
	if s.misses > 0 { // the witnesses have had both parts
		s.giveUp(refused)
	}
}
