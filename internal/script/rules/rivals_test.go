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
			name:      "a rule against a forgotten vote",
			rule:      "vote-survives-power-loss",
			reporter:  "n2",
			status:    histories.Status{Term: 2, Role: "leader"},
			confirmed: false,
		},
		{
			name:      "a rule against two leaders",
			rule:      "one-vote-per-term",
			reporter:  "n2",
			status:    histories.Status{Term: 2, Role: "leader"},
			confirmed: false,
		},
		{
			name:      "the same leader",
			rule:      "one-vote-per-term",
			reporter:  "n1",
			status:    histories.Status{Term: 2, Role: "leader"},
			confirmed: true,
		},
		{
			name:      "another term",
			rule:      "one-vote-per-term",
			reporter:  "n2",
			status:    histories.Status{Term: 3, Role: "leader"},
			confirmed: true,
		},
		{
			name:      "a follower",
			rule:      "one-vote-per-term",
			reporter:  "n2",
			status:    histories.Status{Term: 2, Role: "follower"},
			confirmed: true,
		},
		{
			name:      "the term of the last applied entry",
			rule:      "one-vote-per-term",
			reporter:  "n2",
			status:    histories.Status{Term: 2, Role: "leader", AppliedTerm: true},
			confirmed: true,
		},
		{
			name:      "a rule that is not about votes",
			rule:      "lost-append",
			reporter:  "n2",
			status:    histories.Status{Term: 2, Role: "leader"},
			confirmed: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			// Both statuses are loose, because those are the ones that no checker judges.
			c.status.Loose = true
			history := append(storyOf("0 confirmed reached"),
				histories.Event{Node: "n1", Status: &histories.Status{Term: 2, Role: "leader", Loose: true}},
				histories.Event{Node: c.reporter, Status: &c.status},
			)
			rule := ruleNamed(t, c.rule)
			reach := rule.ReachIn(history)
			if got := len(reach.Evidence) > 0; got != c.confirmed {
				t.Errorf("with the status %+v the evidence is %q, want some: %t", c.status, reach.Evidence, c.confirmed)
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
