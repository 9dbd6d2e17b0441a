package moves

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// A history can be linearizable although a node has broken a rule: a leader may commit with half of the voters, as long
// as elections still need more. So the moves whose names begin with Forbid record what a script sees of that, which
// becomes a finding of the checker of scripts.

// NeedMajorities ends a script unless commits and elections need a majority of the nodes.
func (s *core) NeedMajorities() {
	s.require(s.cluster.OtherQuorums == "", "quorums that are majorities of the nodes, but "+s.cluster.OtherQuorums)
}

// forbid records that a node has done something which the rule forbids. The text says what.
func (s *core) forbid(key, node, format string, args ...any) {
	if s.isActive() {
		s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: key, Node: node, Error: fmt.Sprintf(format, args...)})
	}
}

// expectMinority ends the attempt if the minority in which a node has succeeded may be a quorum of this system.
func (s *core) expectMinority(node string) {
	s.NeedMajorities()
	if s.isActive() && s.cluster.CountsAllVotes != nil {
		s.Expect(s.cluster.CountsAllVotes(s.ctx, node), "%s may have had a quorum, because it does not list all votes", node)
	}
}

func (s *core) forbidAcknowledgement(w Writes) {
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
func (s *core) acknowledgedOf(w Writes) Writes {
	s.locked(func() {
		w.requests = lists.Filter(w.requests, func(r *request) bool {
			return r.succeeded() && r.result.Node == r.node && r.result.Attempts <= 1
		})
	})
	return w
}
