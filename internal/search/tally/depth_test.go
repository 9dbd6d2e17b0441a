package tally

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheVerdictOfAThinSearchSaysHowDeepItWent(t *testing.T) {
	const (
		budget = 30 * time.Second
		tests  = 10
	)
	for _, c := range []struct {
		name string
		// These divide the 20 applicable rules. The script of a missed rule has run, but has not reached its situation.
		held, missed, untried, leftOut int
		// wantClause is the end of the headline.
		wantClause string
	}{
		{name: "most rules held", held: 17, missed: 2, untried: 1},
		{
			// A test has taken 3s, so the untried rules need 17*testsPerRule*3s = 204s. With the 30s of this search that
			// is 234s, which is rounded up to minutes.
			name: "most rules untried", held: 3, untried: 17,
			wantClause: ", but only 3 of 20 applicable rules were tested; --budget 4m should try them all",
		},
		{
			name: "most rules missed", held: 3, missed: 17,
			wantClause: ", but only 3 of 20 applicable rules were tested; checker rules says why",
		},
		{
			name: "all rules left out", leftOut: 20,
			wantClause: ", but 0 of 20 applicable rules were tested; checker rules tries them",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := results.Exploration{Budget: budget, RulesLeftOut: c.leftOut, Rules: slices.Concat(
				// This rule must not count among the 20.
				results.Checklist{{Result: results.RuleNotApplicable}},
				slices.Repeat(results.Checklist{{Result: results.RuleHeld}}, c.held),
				slices.Repeat(results.Checklist{{Result: results.RuleNotReached}}, c.missed),
				slices.Repeat(results.Checklist{{Result: results.RuleNotReached, NotTried: true}}, c.untried),
			)}
			var counted Tally
			counted.Add(Passed, tests)
			counted.Conclude(&e)
			if got := rundir.Status(e.Status); got != rundir.StatusValid {
				t.Errorf("the status is %s, want %s", got, rundir.StatusValid)
			}
			if want := "No violation in 10 tests with 0 faults" + c.wantClause; e.Headline != want {
				t.Errorf("the headline is %q, want %q", e.Headline, want)
			}
		})
	}
}
