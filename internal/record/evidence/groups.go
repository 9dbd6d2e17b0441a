package evidence

import (
	"github.com/capsize-raft/capsize/checkers"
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
		all := checkers.Reported(nil, result)
		kept := lists.Filter(all, func(f checkers.Finding) bool { return isOwn(f.Group) })
		switch {
		case len(kept) > 0 && len(kept) < len(all):
			own = append(own, result.About(kept[0], kept[1:]...))
		case len(kept) > 0, len(all) == 0 && (result.Verdict == checkers.Valid || isOwn(result.Group)):
			own = append(own, result)
		}
	}
	return own
}
