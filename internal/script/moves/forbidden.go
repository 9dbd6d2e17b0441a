package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// A history can be linearizable although a node has broken a rule: a leader may commit with half of the voters, as long
// as elections still need more. So the moves of this file record what a script sees of that, and its rule then does not
// hold.

// forbid records that something has happened which the rule forbids. The text says what.
func (s *Player) forbid(happened bool, format string, args ...any) {
	if happened {
		s.tellAs(evidence.ScriptForbidden, format, args...)
	}
}

// HighestTerm returns the highest term of some nodes.
func (s *Player) HighestTerm(nodes ...string) uint64 { return slices.Max(lists.Map(nodes, s.Term)) }

// ForbidLeaders is [Player.forbid] for the election of one of some nodes that have reached no majority since a term.
func (s *Player) ForbidLeaders(term uint64, nodes ...string) {
	for _, node := range nodes {
		status := s.Status(node)
		s.forbid(s.hasTerms && status.Role == "leader" && status.Term > term,
			"%s was elected in term %d, although it could reach no majority", node, status.Term)
	}
}

// ForbidLowerTerm is [Player.forbid] for a node whose term is below one in which it has voted or stored an entry.
func (s *Player) ForbidLowerTerm(node string, used, now uint64) {
	s.forbid(s.hasTerms && now < used, "%s is in term %d, although it had answered in term %d", node, now, used)
}

// ForbidCommits is [Player.forbid] for the acknowledgement of some writes while no node reaches a majority, so that no
// client can have taken them elsewhere. It is a violation if the nodes beyond the cut are seen to lack them, and if
// every node is known to vote.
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
	s.cluster.Record(histories.Event{
		F: evidence.ScriptEvent, Key: evidence.ScriptViolated, Node: w.requests[0].node,
		Error: describeAcknowledgement(w) + "; " + lacks.text,
	})
}

// checkTail is called before the links change, and at the end of a script. Until then a [Player.Tail] stays open.
func (s *Player) checkTail() {
	s.forbidAcknowledgement(s.acknowledgedOf(s.attempt.tail))
	s.attempt.tail = Writes{}
}

func (s *Player) forbidAcknowledgement(w Writes) {
	if w.Count() > 0 {
		s.forbid(true, "%s", describeAcknowledgement(w))
	}
}

func describeAcknowledgement(w Writes) string {
	return w.requests[0].node + " acknowledged " + describeKeys(w.keys()) + ", although it could reach no majority"
}

// acknowledgedOf returns those of some writes that have succeeded at the node to which they were sent.
func (s *Player) acknowledgedOf(w Writes) Writes {
	s.locked(func() {
		w.requests = lists.Filter(w.requests, func(r *request) bool {
			return r.succeeded() && r.result.Node == r.node && r.result.Attempts <= 1
		})
	})
	return w
}
