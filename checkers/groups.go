package checkers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// eachGroup applies a check of one Raft group to every group that has an event for it, and returns the worst result.
// The check gets the run as if the system had only that group, on the group's own members. If no group has such an
// event, it gets the whole run and the group "".
func eachGroup(
	run *Run, needs func(histories.Event) bool, check func(run *Run, split *histories.Split, group string) Result,
) Result {
	split := histories.SplitGroups(run.History)
	var worst Result
	var findings []Finding      // of all groups, so that a known one hides no other
	counts := make(map[int]int) // of the groups, by the severity of their results
	checked := 0
	for _, group := range split.Names() {
		own := *run
		own.History = split.Events(group)
		if !slices.ContainsFunc(own.History, needs) {
			continue
		}
		own.Nodes = among(run.Nodes, split.Members(group))
		result := check(&own, split, group)
		result.Group = group
		result = ApplyExcuses(&own, result)
		for _, f := range result.Findings() {
			f.Group = group
			f.Text = inGroup(group) + f.Text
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
		return check(run, split, "")
	case worst.Verdict != Valid:
		worst.Summary = inGroup(worst.Group) + worst.Summary + andMore(others, "group")
	case worst.Skipped():
		worst.Group = ""
	default:
		worst.Summary = fmt.Sprintf("holds in %s; %s%s", plural(others+1, "group"), inGroup(worst.Group), worst.Summary)
	}
	return worst.WithFindings(findings...)
}

// severity orders the results of groups. A violation that a fault excuses must not hide one that none does.
func severity(r Result) int {
	return slices.Index([]bool{
		r.Skipped(), r.Verdict == Valid, r.Verdict == Unknown, r.EffectiveVerdict() == Unknown, true,
	}, true)
}

// among returns the nodes of a run that are in a list, or all of them if none is.
func among(nodes, list []string) []string {
	if found := lists.Filter(nodes, func(node string) bool { return slices.Contains(list, node) }); len(found) > 0 {
		return found
	}
	return nodes
}

// inGroup returns the beginning of a summary about a group.
func inGroup(group string) string {
	if group == "" {
		return ""
	}
	return fmt.Sprintf("in group %.80s: ", group)
}

// allowedValues returns a function that says how many leaders or votes a term may have in the lines of logs, and how
// many entries an index. A line that does not name its group, or the group's incarnation, may be of any of them.
// So more than one is allowed only if the history has recorded several groups, or the system has declared them.
func allowedValues(run *Run, declared int) func(group string) int {
	counts := make(map[string]int)
	for _, group := range histories.SplitGroups(run.History).Names() {
		counts[""]++
		counts[histories.GroupName(group)]++
	}
	counts[""] = max(counts[""], declared, run.Groups)
	return func(group string) int { return max(1, counts[group]) }
}

// nameGroup completes a violation of the clients' operations with their group and its leaders, if they are of one.
func nameGroup(run *Run, r *Result) {
	var split *histories.Split
	violations := violationsOf(r)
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
			v.Situation.Leaders = SituationOf(&Run{History: own}, v.Situation.From, v.Situation.To).Leaders
		}
	}
}

// untilReplicasMove returns the run until a fault first changes the replicas of a group. A new replica begins with the
// first term, and the polls need not notice that it has replaced another one on the same node.
func untilReplicasMove(run *Run, group string) *Run {
	end := slices.IndexFunc(run.History, func(e histories.Event) bool {
		return e.Fault != nil && e.Fault.Group == histories.GroupName(group) && run.Faults[e.Fault.Name].MovesReplicas
	})
	if end < 0 {
		return run
	}
	before := *run
	before.History = run.History[:end]
	return &before
}
