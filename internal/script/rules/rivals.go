package rules

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// unjudgedRivals returns a forbidden move if two nodes have claimed to lead the same term and the rule exists to
// prevent that. Otherwise it returns nil.
//
// It looks only at loose statuses, whose role and term may have been read at different moments. Such statuses do not
// prove a second leader, so no checker judges them. They still keep the rule from counting as held, because a node
// that has voted twice often leaves no other sign.
func (r Rule) unjudgedRivals(history []histories.Event) *evidence.Move {
	rulesOfVotes := slices.Concat(rulesAgainst[evidence.TwoLeaders], rulesAgainst[evidence.ForgottenVote])
	if !slices.Contains(rulesOfVotes, r.Name) {
		return nil
	}
	leaderOfTerm := make(map[uint64]string)
	for i := range history {
		node, status := history[i].Node, history[i].Status
		if status == nil || !status.Loose {
			continue
		}
		hasRealTerm := !status.AppliedTerm && status.Term != 0
		if status.Role != "leader" || !hasRealTerm {
			continue
		}
		if first, has := leaderOfTerm[status.Term]; has && first != node {
			text := fmt.Sprintf("%s and %s both claimed to lead term %d, which is a violation if `status` has "+
				"`consistent: true`", first, node, status.Term)
			return &evidence.Move{At: history[i].Time, Key: evidence.ScriptForbidden, Node: node, Text: text}
		}
		leaderOfTerm[status.Term] = node
	}
	return nil
}
