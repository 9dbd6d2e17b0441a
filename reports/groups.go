package reports

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/causes"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// A failure of a system with several Raft groups is explained as if the system had only the group that failed.

// shownGroup returns the group whose leaders explain a result, which may be nil. For a node that does not serve, that
// is the group of its last operation.
func (r *Run) shownGroup(result *checkers.Result) string {
	if result == nil {
		return ""
	}
	f := r.firstFinding(result)
	if f.Stall != nil && !f.Stall.IsDuringFaults && f.Group == "" {
		for i := range slices.Backward(r.History) {
			if event := &r.History[i]; event.Type == histories.Invoke && event.Node == f.Nodes[0] {
				return event.Group
			}
		}
	}
	return cmp.Or(f.Group, result.Group)
}

// inGroup returns the run with the history, the members and the findings of one group. A system with one group, and the
// group "", leave the run as it is.
func (r *Run) inGroup(group string) *causes.Run {
	own := causes.InGroup(group, r.checked(), r.Results, r.timeline(), r.Keys)
	own.Shared = r.Shared
	return own
}

// groupHistory returns the events of one group, or all events if group is empty.
func groupHistory(group string, events []histories.Event) []histories.Event {
	if group != "" {
		events, _ = evidence.HistoryOfGroup(group, events, nil)
	}
	return events
}

// groupsInWords says how many groups a run has, and how many of them the workload has used. It is empty for one group.
func (r *Run) groupsInWords() string {
	groups := groupsOf(r, "")
	if len(groups) < 2 {
		return ""
	}
	busy := lists.Filter(groups, func(g groupView) bool { return !g.isIdle })
	return plural(len(groups), "Raft group") + ", " + grouped(len(busy)) + " with operations of the workload"
}

// ofGroup returns the end of a sentence about a group, if there are several.
func ofGroup(group string) string {
	if group == "" {
		return ""
	}
	return " of group " + short(group, 40)
}

// leadersOfGroups lists the leaders of a system with several groups by group, those with two leaders first.
func leadersOfGroups(e *checkers.LeadersEvidence) checkers.Table {
	const most = 100
	broken := lists.Set(lists.Map(e.Conflicts, func(c checkers.LeaderConflict) string { return c.Group }))
	t := checkers.Table{Columns: []string{"group", "term", "leader", "source"}}
	for _, claim := range slices.SortedStableFunc(slices.Values(e.Terms), func(a, b checkers.Leadership) int {
		return cmp.Or(lists.TrueFirst(broken[a.Group], broken[b.Group]), histories.CompareGroups(a.Group, b.Group))
	}) {
		t.Rows = append(t.Rows, append([]string{cmp.Or(claim.Group, "–")}, rowOf(claim)...))
	}
	truncate(&t, most, "verdict.json")
	return t
}
