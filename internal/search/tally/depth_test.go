package tally

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheVerdictOfAThinSearchSaysHowDeepItWent(t *testing.T) {
	for want, c := range map[string]struct{ held, missed, untried, leftOut int }{
		"": {held: 17, missed: 2, untried: 1},
		", but only 3 of 20 applicable rules were tested; --budget 4m should try them all": {held: 3, untried: 17},
		", but only 3 of 20 applicable rules were tested; checker rules says why":          {held: 3, missed: 17},
		", but 0 of 20 applicable rules were tested; checker rules tries them":             {leftOut: 20},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			e := reports.Exploration{Budget: 30 * time.Second, RulesLeftOut: c.leftOut, Rules: slices.Concat(
				reports.Checklist{{Result: reports.RuleNotApplicable}},
				slices.Repeat(reports.Checklist{{Result: reports.RuleHeld}}, c.held),
				slices.Repeat(reports.Checklist{{Result: reports.RuleNotReached}}, c.missed),
				slices.Repeat(reports.Checklist{{Result: reports.RuleNotReached, NotTried: true}}, c.untried),
			)}
			var counted Tally
			counted.Add(Passed, 10)
			counted.Conclude(&e)
			if e.Status != 0 || e.Headline != "No violation in 10 tests with 0 faults"+want {
				t.Errorf("got the status %d and %q, want a valid search whose headline ends with %q",
					e.Status, e.Headline, want)
			}
		})
	}
}

func TestEachKindOfWarningReachesTheSummaryOfAllWorkers(t *testing.T) {
	var worker Tally
	worker.Heed(Test{Caveats: []string{"not compared"}, Warnings: []rundir.Warning{
		{Kind: "slow", Text: "a"}, {Kind: "slow", Text: "b"}, {Kind: "states", Text: "c"},
	}})
	var part reports.Exploration
	worker.Conclude(&part)
	all := reports.Exploration{Notes: part.Notes}
	sum := Of(&part)
	sum.Conclude(&all)
	if len(all.FirstWarnings) != 2 || all.FirstWarnings[1].Text != "c" {
		t.Errorf("the first warnings are %v, want a and c", all.FirstWarnings)
	}
	if len(all.Caveats) != 1 || len(all.Notes) != 1 {
		t.Errorf("the caveats are %q and the notes %q, want the caveat once in each", all.Caveats, all.Notes)
	}
}
