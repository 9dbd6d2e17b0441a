package rulelist

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/reports"
)

// ownRules returns the rules that this search, or this shard of it, tests if the system replaces its leader.
func (s *Source) ownRules() (own []rules.Rule) {
	if s.subject.OnlyRules != nil || !s.subject.AllowsScripts() {
		return s.subject.OnlyRules
	}
	for i := s.subject.Shard - 1; i < len(rules.All); i += s.subject.Shards {
		own = append(own, rules.All[i])
	}
	return own
}

// orderlyStopRule is the only rule whose script stops a node in an orderly way.
const orderlyStopRule = "open-request-not-denied"

// item is a rule with its line of the checklist.
type item struct {
	rules.Rule
	line *reports.Rule
}

// isUrgent reports whether a rule must begin right after the calibration at the latest. Besides firstRules, these are
// the rules with further rounds, which take long and which no drawn test reaches, and orderlyStopRule.
func (it item) isUrgent() bool {
	return slices.Contains(firstRules, it.Name) || len(it.Sequels) > 0 || it.Name == orderlyStopRule
}

// newChecklist returns the lines of rules that have not run, and their items in the order in which they are to run.
func newChecklist(own []rules.Rule, runsAll bool) (reports.Checklist, []item) {
	lines := lists.Map(own, func(rule rules.Rule) reports.Rule {
		return reports.Rule{
			Name:      rule.Name,
			Topic:     rule.Topic,
			Section:   rule.Section,
			Statement: rule.Statement,
			Situation: rule.Situation,
			Result:    reports.RuleNotReached,
			Why:       "the search ended first",
			NotTried:  true,
		}
	})
	return lines, lists.Map(runningOrder(own, runsAll), func(i int) item { return item{own[i], &lines[i]} })
}

// firstRules begin a search, because a slow system has time for only a few, and those must include crashes.
var firstRules = []string{"log-survives-power-loss", "leader-is-replaced", "log-survives-restart"}

// firstLateRules do not wait for their turns. They are long, public reports have bugs in their situations, and no drawn
// test is likely to reach those.
var firstLateRules = []string{
	"crash-in-term-write", "vote-survives-timeout", "snapshot-under-load", "one-change-at-a-time",
	"replaced-write-not-denied",
}

// runningOrder returns the positions of rules in the order in which they run. The topics take turns, so that a short
// search has some of each. If all rules run in any case, the longest of the scripts that need the calibration come
// first, so that no processor is idle while the last ones end.
func runningOrder(all []rules.Rule, runsAll bool) (order []int) {
	// The rules are sorted by group, then by their rounds with the longest first, and then by the turn of their topic.
	type priority struct{ group, rounds, turn int }
	const (
		firstGroup = iota // These are the rules in firstRules.
		earlyGroup        // These rules need no calibration.
		lateGroup         // These rules need the calibration.
	)
	var priorities []priority
	turnsOfTopic := make(map[string]int)
	// A rule in firstLateRules runs before its turn, so the other rules of its topic wait one turn longer.
	for _, name := range firstLateRules {
		// firstLateRules has only names of built-in rules, so the lookup cannot fail.
		rule, _ := rules.Named(name)
		turnsOfTopic[rule.Topic]++
	}
	for i, rule := range all {
		p := priority{group: firstGroup, turn: turnsOfTopic[rule.Topic]}
		switch {
		case slices.Contains(firstRules, rule.Name):
			p.turn = slices.Index(firstRules, rule.Name)
		case rule.Early:
			p.group = earlyGroup
		case runsAll:
			p.group = lateGroup
			p.rounds = max(rule.Rounds, 1) * max(rule.Repeats, 1)
		case slices.Contains(firstLateRules, rule.Name):
			p.group = lateGroup
			p.turn = 0
		default:
			p.group = lateGroup
		}
		order = append(order, i)
		priorities = append(priorities, p)
		turnsOfTopic[rule.Topic]++
	}
	slices.SortStableFunc(order, func(i, j int) int {
		a, b := priorities[i], priorities[j]
		return cmp.Or(a.group-b.group, b.rounds-a.rounds, a.turn-b.turn)
	})
	return order
}
