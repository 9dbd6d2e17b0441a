package rules

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// unjudgedRivals describes two nodes that have claimed to lead the same term, if the rule exists to prevent that. It
// looks only at loose statuses, which may read the role and the term at different moments. Those prove no second
// leader, so no checker judges them. But the rule must not count as held, because a node that has voted twice often
// leaves no other sign.
func (r Rule) unjudgedRivals(history []histories.Event) *evidence.Move {
	if !slices.Contains(slices.Concat(rulesOf[evidence.TwoLeaders], rulesOf[evidence.ForgottenVote]), r.Name) {
		return nil
	}
	leaders := make(map[uint64]string)
	for i := range history {
		node, status := history[i].Node, history[i].Status
		if status == nil || !status.Loose {
			continue
		}
		hasRealTerm := !status.AppliedTerm && status.Term != 0
		if status.Role != "leader" || !hasRealTerm {
			continue
		}
		if first, has := leaders[status.Term]; has && first != node {
			text := fmt.Sprintf("%s and %s both claimed to lead term %d, which is a violation if `status` has "+
				"`consistent: true`", first, node, status.Term)
			return &evidence.Move{At: history[i].Time, Key: evidence.ScriptForbidden, Node: node, Text: text}
		}
		leaders[status.Term] = node
	}
	return nil
}
