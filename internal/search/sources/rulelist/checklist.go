package rulelist

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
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

// playedRounds returns how many rounds the script of a rule plays, including their repeats. A count of 0 means one.
func playedRounds(rule rules.Rule) int { return max(rule.Rounds, 1) * max(rule.Repeats, 1) }

// newChecklist returns a checklist in which no rule has run yet, and its rules, which point to their lines.
func newChecklist(own []rules.Rule) (results.Checklist, []listedRule) {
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
	listed := make([]listedRule, len(own))
	for i, rule := range own {
		listed[i] = listedRule{Rule: rule, line: &lines[i]}
	}
	return lines, listed
}

// firstRules are worth most, because a slow system has time for only a few tests, and those must include crashes.
var firstRules = []string{"log-survives-power-loss", "leader-is-replaced", "log-survives-restart"}

// likelyRules have situations in which public reports have bugs, and which no drawn test is likely to reach.
var likelyRules = []string{
	"crash-in-term-write", "vote-survives-timeout", "snapshot-under-load", "one-change-at-a-time",
	"replaced-write-not-denied", "crash-during-snapshot",
}

// worthOf returns the worth of a rule.
func worthOf(rule rules.Rule) float64 {
	switch {
	case slices.Contains(firstRules, rule.Name):
		return 3 * sources.LikelyWorth
	case rule.Urgent || slices.Contains(likelyRules, rule.Name):
		return 2 * sources.LikelyWorth
	}
	return sources.LikelyWorth
}
