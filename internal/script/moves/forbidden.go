package moves

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// A history can be linearizable although a node has broken a rule: a leader may commit with half of the voters, as long
// as elections still need more. So the moves of this file record what a script sees of that, which becomes a finding
// of the checker of scripts.

// forbid records that a node has done something which the rule forbids. The text says what.
func (s *Player) forbid(key, node, format string, args ...any) {
	if s.isActive() {
		s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: key, Node: node, Error: fmt.Sprintf(format, args...)})
	}
}

// NeedMajorities ends a script unless commits and elections need a majority of the nodes.
func (s *Player) NeedMajorities() {
	s.require(s.cluster.OtherQuorums == "", "quorums that are majorities of the nodes, but "+s.cluster.OtherQuorums)
}

// expectMinority ends the attempt if the minority in which a node has succeeded may be a quorum of this system.
func (s *Player) expectMinority(node string) {
	s.NeedMajorities()
	if s.isActive() && s.cluster.CountsAllVotes != nil {
		s.Expect(s.cluster.CountsAllVotes(s.ctx, node), "%s may have had a quorum, because it does not list all votes", node)
	}
}

// Elections are those that had happened when some nodes lost their majority.
type Elections struct {
	term uint64
	// leader has committed last. Its status may lag, and then shows that election only later.
	leader string
}

// ElectionsOf returns the elections that some nodes have seen so far.
func (s *Player) ElectionsOf(nodes ...string) Elections {
	return Elections{term: slices.Max(lists.Map(nodes, s.Term)), leader: s.groupOf(s.attempt.leader).members[0]}
}

// Term returns the highest term of the elections.
func (e Elections) Term() uint64 { return e.term }

// ForbidLeaders is [Player.forbid] for a further election of one of some nodes, which have reached no majority since.
func (s *Player) ForbidLeaders(earlier Elections, nodes ...string) {
	for _, node := range nodes {
		status := s.Status(node)
		if s.hasTerms && status.Role == "leader" && status.Term > earlier.term && node != earlier.leader {
			s.expectMinority(node)
			s.forbid(evidence.ScriptForbidden, node, "%s was elected in term %d, although it could reach no majority", node,
				status.Term)
		}
	}
}

// ForbidLowerTerm is [Player.forbid] for a node whose term is below one in which it has voted or stored an entry.
func (s *Player) ForbidLowerTerm(node string, used, now uint64) {
	if s.hasTerms && now < used {
		s.forbid(evidence.ScriptForbidden, node, "%s is in term %d, although it had answered in term %d", node, now, used)
	}
}

// ForbidCommits is [Player.forbid] for the acknowledgement of some writes while no node reaches a majority, so that no
// client can have taken them elsewhere. It is proven if the nodes beyond the cut are seen to lack them, and if every
// node is known to vote.
func (s *Player) ForbidCommits(w Writes, beyond ...string) {
	w = s.acknowledgedOf(w)
	if w.Count() == 0 || !s.isActive() {
		return
	}
	lacks := s.Lacks(w, beyond...)
	if !lacks.IsSeen() || !s.cluster.AllVote {
		s.forbidAcknowledgement(w)
		return
	}
	first := w.requests[0]
	s.expectMinority(first.node)
	s.forbid(evidence.ScriptViolated, first.node, "%s; %s", describeAcknowledgement(w), lacks.text)
	if s.cluster.ReviewVoters != nil {
		s.cluster.ReviewVoters(s.ctx, first.node, s.membersOf(beyond...), first.result.Return)
	}
}

// checkTail is called before the links change, and at the end of a script. Until then a [Player.Tail] stays open.
func (s *Player) checkTail() {
	s.forbidAcknowledgement(s.acknowledgedOf(s.attempt.tail))
	s.attempt.tail = Writes{}
}

func (s *Player) forbidAcknowledgement(w Writes) {
	if w.Count() > 0 {
		node := w.requests[0].node
		s.expectMinority(node)
		s.forbid(evidence.ScriptForbidden, node, "%s", describeAcknowledgement(w))
	}
}

func describeAcknowledgement(w Writes) string {
	return w.requests[0].node + " acknowledged " + describeKeys(w.keys()) + ", although it could reach no majority"
}

// acknowledgedOf returns the writes that have succeeded at the node to which they were sent. If the history records
// another node or a further attempt, a node with a majority may have committed the write.
func (s *Player) acknowledgedOf(w Writes) Writes {
	s.locked(func() {
		w.requests = lists.Filter(w.requests, func(r *request) bool {
			return r.succeeded() && r.result.Node == r.node && r.result.Attempts <= 1
		})
	})
	return w
}
