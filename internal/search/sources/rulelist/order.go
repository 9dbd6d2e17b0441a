package rulelist

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

// ownRules returns the rules that this search, or this shard of it, is to test. The calibration may still show that
// none of them can run, because the system does not replace its leader.
func (s *Source) ownRules() (own []rules.Rule) {
	if s.subject.OnlyRules != nil {
		return s.subject.OnlyRules
	}
	if !s.subject.AllowsScripts() {
		return nil
	}
	for i := s.subject.Shard - 1; i < len(rules.All); i += s.subject.Shards {
		own = append(own, rules.All[i])
	}
	return own
}

// listedRule is a rule with its line of the checklist.
type listedRule struct {
	rules.Rule
	line *results.Rule
}

// isUrgent reports whether a rule moves to the front of those that still wait when the calibration ends.
func (r listedRule) isUrgent() bool { return r.Urgent || slices.Contains(firstRules, r.Name) }

// playedRounds returns how many rounds the script of a rule plays, including their repeats. A count of 0 means one.
func playedRounds(rule rules.Rule) int { return max(rule.Rounds, 1) * max(rule.Repeats, 1) }

// newChecklist returns a checklist in which no rule has run yet, and its rules in the order in which they are to run.
// Each of those points to its line in the checklist. See runningOrder for runsAll.
func newChecklist(own []rules.Rule, runsAll bool) (results.Checklist, []listedRule) {
	lines := lists.Map(own, func(rule rules.Rule) results.Rule {
		return results.Rule{
			Name:      rule.Name,
			Topic:     rule.Topic,
			Section:   rule.Section,
			Statement: rule.Statement,
			Situation: rule.Situation,
			Result:    results.RuleNotReached,
			Why:       "the search ended first",
			NotTried:  true,
		}
	})
	ordered := lists.Map(runningOrder(own, runsAll), func(i int) listedRule {
		return listedRule{Rule: own[i], line: &lines[i]}
	})
	return lines, ordered
}

// firstRules begin a search, because a slow system has time for only a few, and those must include crashes.
var firstRules = []string{"log-survives-power-loss", "leader-is-replaced", "log-survives-restart"}

// promotedRules do not wait for their topics, but get the first turn among the rules that need the calibration. They
// take long, public reports have bugs in their situations, and no drawn test is likely to reach those.
var promotedRules = []string{
	"crash-in-term-write", "vote-survives-timeout", "snapshot-under-load", "one-change-at-a-time",
	"replaced-write-not-denied",
}

// runningOrder returns the indexes of own in the order in which the rules run: firstRules, then the rules that need no
// calibration, then the rest. Within the last two groups the topics take turns, so that a short search has some of
// each. runsAll says that the search is meant to run all its rules, because it tests nothing else. The last group then
// begins with its longest scripts, so that no processor is idle while the last ones end. Otherwise it begins with
// promotedRules.
func runningOrder(own []rules.Rule, runsAll bool) (order []int) {
	// The rules are sorted by group, then by their rounds with the longest first, and then by the turn of their topic.
	type priority struct{ group, rounds, turn int }
	const (
		firstGroup = iota // These are the rules in firstRules.
		earlyGroup        // These rules need no calibration.
		lateGroup         // These rules need the calibration.
	)
	var priorities []priority
	turnsOfTopic := make(map[string]int)
	// A topic begins one turn later for each of its rules in promotedRules, because those take long. This applies to
	// every search, also to one that does not have or promote them, so that the order of the topics is always the same.
	for _, name := range promotedRules {
		// TestTheRulesWithASpecialPlaceExist ensures that the lookup succeeds.
		rule, _ := rules.Named(name)
		turnsOfTopic[rule.Topic]++
	}
	for i, rule := range own {
		p := priority{group: firstGroup, turn: turnsOfTopic[rule.Topic]}
		// The first case that applies decides, so a rule is promoted only if it is not early and runsAll is false.
		switch {
		case slices.Contains(firstRules, rule.Name):
			p.turn = slices.Index(firstRules, rule.Name)
		case rule.Early:
			p.group = earlyGroup
		case runsAll:
			p.group = lateGroup
			p.rounds = playedRounds(rule)
		case slices.Contains(promotedRules, rule.Name):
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
