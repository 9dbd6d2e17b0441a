package moves

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// A history can be linearizable although a node has broken a rule. For example, a leader may commit with half of the
// voters and lose nothing, as long as elections still need more. The moves whose names begin with Forbid therefore
// record such behaviour when a script sees it, and the checker of scripts reports it. This file has their common parts.

// NeedMajorities ends a script unless commits and elections need a majority of the nodes.
func (s *core) NeedMajorities() {
	s.require(s.cluster.OtherQuorums == "", "quorums that are majorities of the nodes, but "+s.cluster.OtherQuorums)
}

// forbid records that a node has done something which the rule forbids, as the formatted text describes. key is
// [evidence.ScriptViolated] if that is proven, and [evidence.ScriptForbidden] if the setup may explain it. It does
// nothing if the attempt has ended, or if the script is varied, because the variation may have made it legal.
func (s *core) forbid(key, node, format string, args ...any) {
	if s.isActive() && !s.isVaried() {
		s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: key, Node: node, Error: fmt.Sprintf(format, args...)})
	}
}

// expectMinority ends the attempt unless a minority of the nodes is certain to be no quorum for the node. A move calls
// it before [core.forbid], which records nothing once the attempt has ended. A system whose quorums are not majorities
// is therefore never accused.
func (s *core) expectMinority(node string) {
	s.NeedMajorities()
	if s.isActive() && s.cluster.CountsAllVotes != nil {
		s.Expect(s.cluster.CountsAllVotes(s.ctx, node), "%s may have had a quorum, because it does not list all votes", node)
	}
}

// forbidAcknowledgement records an unproven finding for writes that were acknowledged without a majority. It
// attributes all of them to the node of the first one, and does nothing if w is empty.
func (s *core) forbidAcknowledgement(w Writes) {
	if w.Count() > 0 {
		node := w.requests[0].node
		s.expectMinority(node)
		s.forbid(evidence.ScriptForbidden, node, "%s", describeAcknowledgement(w))
	}
}

// describeAcknowledgement returns the text of a finding about w, which must not be empty.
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
