package evidence

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// HistoryOfGroup returns the events and the voters of one Raft group. A system with one group has them all.
func HistoryOfGroup(group string, history []histories.Event, nodes []string) ([]histories.Event, []string) {
	split := histories.SplitGroups(history)
	if len(split.Names()) == 0 {
		return history, nodes
	}
	if voters, _ := split.Voters(group); len(voters) > 0 {
		nodes = voters
	}
	return split.Events(group), nodes
}

// ResultsOfGroup returns results without the findings of other groups.
func ResultsOfGroup(group string, results []checkers.Result) (own []checkers.Result) {
	isOwn := func(other string) bool {
		return other == "" || histories.GroupName(other) == histories.GroupName(group)
	}
	for _, result := range results {
		switch e := result.Evidence.(type) {
		case *checkers.InvariantsEvidence:
			part := *e
			part.Report.Violations = lists.Filter(e.Report.Violations, func(v invariants.Violation) bool {
				return isOwn(v.Group)
			})
			result.Evidence = &part
		case *checkers.LeadersEvidence:
			part := *e
			part.Conflicts = lists.Filter(e.Conflicts, func(c checkers.LeaderConflict) bool { return isOwn(c.Group) })
			result.Evidence = &part
		default:
			if result.Verdict != checkers.Valid && !isOwn(result.Group) {
				continue
			}
		}
		own = append(own, result)
	}
	return own
}
