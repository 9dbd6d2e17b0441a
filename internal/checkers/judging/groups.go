package judging

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
)

// EachGroup applies a check of one Raft group to every group that has an event for it, and returns the worst result.
// The check gets the run as if the system had only that group, on the group's own members. If no group has such an
// event, it gets the whole run and the group "".
func EachGroup(
	run *checkers.Run, needs func(histories.Event) bool,
	checkGroup func(run *checkers.Run, split *histories.Split, group string) checkers.Result,
) checkers.Result {
	split := histories.SplitGroups(run.History)
	var worst checkers.Result
	var findings []checkers.Finding // The findings of all groups are kept, so that a known one hides no other.
	counts := make(map[int]int)     // The groups are counted by the severity of their results.
	checked := 0
	for _, group := range split.Names() {
		own := *run
		own.History = split.Events(group)
		if !slices.ContainsFunc(own.History, needs) {
			continue
		}
		own.Nodes = Among(run.Nodes, split.Members(group))
		result := checkGroup(&own, split, group)
		result.Group = group
		result = excuses.ApplyExcuses(&own, result)
		for _, f := range result.Findings() {
			f.Group = group
			f.Text = checkers.InGroup(group) + f.Text
			findings = append(findings, f)
		}
		counts[severity(result)]++
		checked++
		if checked == 1 || severity(result) > severity(worst) {
			worst = result
		}
	}
	switch others := counts[severity(worst)] - 1; {
	case checked == 0:
		return checkGroup(run, split, "")
	case worst.Verdict != checkers.Valid:
		worst.Summary = checkers.InGroup(worst.Group) + worst.Summary + checkers.AndMore(others, "group")
	case worst.Skipped():
		worst.Group = ""
	default:
		worst.Summary = fmt.Sprintf("holds in %s; %s%s", words.Plural(others+1, "group"), checkers.InGroup(worst.Group),
			worst.Summary)
	}
	return worst.WithFindings(findings...)
}

// severity orders the results of groups. A violation that a fault excuses must not hide one that none does.
func severity(r checkers.Result) int {
	return slices.Index([]bool{
		r.Skipped(), r.Verdict == checkers.Valid, r.Verdict == checkers.Unknown,
		r.EffectiveVerdict() == checkers.Unknown, true,
	}, true)
}

// Among returns the nodes of a run that are in a list, or all of them if none is.
func Among(nodes, list []string) []string {
	if found := lists.Filter(nodes, func(node string) bool { return slices.Contains(list, node) }); len(found) > 0 {
		return found
	}
	return nodes
}

// AllowedValues returns a function that says how many leaders or votes a term may have in the lines of logs, and how
// many entries an index. A line that does not name its group, or the group's incarnation, may be of any of them.
// So more than one is allowed only if the history has recorded several groups, or the system has declared them.
func AllowedValues(run *checkers.Run, declared int) func(group string) int {
	counts := make(map[string]int)
	for _, group := range histories.SplitGroups(run.History).Names() {
		counts[""]++
		counts[histories.GroupName(group)]++
	}
	counts[""] = max(counts[""], declared, run.Groups)
	return func(group string) int { return max(1, counts[group]) }
}

// nameGroup completes a violation of the clients' operations with their group and its leaders, if they are of one.
func nameGroup(run *checkers.Run, r *checkers.Result) {
	var split *histories.Split
	violations := checkers.ViolationsOf(r)
	for i := range violations {
		v := &violations[i]
		if len(v.Core) == 0 || v.Core[0].Group == "" ||
			slices.ContainsFunc(v.Core, func(op histories.Operation) bool { return op.Group != v.Core[0].Group }) {
			continue
		}
		if split == nil {
			split = histories.SplitGroups(run.History)
		}
		if i == 0 {
			r.Group = cmp.Or(r.Group, v.Core[0].Group)
		}
		if own := split.Events(v.Core[0].Group); v.Situation != nil {
			v.Situation.Leaders = checkers.SituationOf(&checkers.Run{History: own}, v.Situation.From, v.Situation.To).Leaders
		}
	}
}
