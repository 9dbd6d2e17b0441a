package rules

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestTwoLeadersThatNoCheckerHasJudgedConfirmNoRuleOfVotes(t *testing.T) {
	for _, c := range []struct {
		name, rule string
		// n1 always claims to lead term 2. The reporter then reports status.
		reporter  string
		status    histories.Status
		confirmed bool
	}{
		{
			"a rule against a forgotten vote",
			"vote-survives-power-loss", "n2", histories.Status{Term: 2, Role: "leader"}, false,
		},
		{
			"a rule against two leaders",
			"one-vote-per-term", "n2", histories.Status{Term: 2, Role: "leader"}, false,
		},
		{
			"the same leader",
			"one-vote-per-term", "n1", histories.Status{Term: 2, Role: "leader"}, true,
		},
		{
			"another term",
			"one-vote-per-term", "n2", histories.Status{Term: 3, Role: "leader"}, true,
		},
		{
			"a follower",
			"one-vote-per-term", "n2", histories.Status{Term: 2, Role: "follower"}, true,
		},
		{
			"the term of the last applied entry",
			"one-vote-per-term", "n2", histories.Status{Term: 2, Role: "leader", AppliedTerm: true}, true,
		},
		{
			"a rule that is not about votes",
			"lost-append", "n2", histories.Status{Term: 2, Role: "leader"}, true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.status.Loose = true
			history := append(storyOf("0 confirmed reached"),
				histories.Event{Node: "n1", Status: &histories.Status{Term: 2, Role: "leader", Loose: true}},
				histories.Event{Node: c.reporter, Status: &c.status},
			)
			rule := ruleNamed(t, c.rule)
			reach := rule.ReachIn(history)
			if got := len(reach.Evidence) > 0; got != c.confirmed {
				t.Errorf("with the status %+v the rule is confirmed: %t, want %t", c.status, got, c.confirmed)
			}
			namesRivals := strings.Contains(reach.Why, "n1 and n2 both claimed to lead term 2")
			wantRivals := !c.confirmed
			if namesRivals != wantRivals {
				t.Errorf("the reason is %q, want it to name both leaders: %t", reach.Why, wantRivals)
			}
			if reach.Forbidden != wantRivals {
				t.Errorf("Forbidden is %t, want %t", reach.Forbidden, wantRivals)
			}
		})
	}
}
