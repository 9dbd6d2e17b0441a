package tally

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheVerdictOfAThinSearchSaysHowDeepItWent(t *testing.T) {
	for _, c := range []struct {
		name                           string
		held, missed, untried, leftOut int
		wantClause                     string
	}{
		{name: "most rules held", held: 17, missed: 2, untried: 1},
		{
			// A test has taken 3s, so the untried rules need 17*testsPerRule*3s beside the 30s of this search.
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
			e := reports.Exploration{Budget: 30 * time.Second, RulesLeftOut: c.leftOut, Rules: slices.Concat(
				reports.Checklist{{Result: reports.RuleNotApplicable}},
				slices.Repeat(reports.Checklist{{Result: reports.RuleHeld}}, c.held),
				slices.Repeat(reports.Checklist{{Result: reports.RuleNotReached}}, c.missed),
				slices.Repeat(reports.Checklist{{Result: reports.RuleNotReached, NotTried: true}}, c.untried),
			)}
			var counted Tally
			counted.Add(Passed, 10)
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

func TestEachCaveatAndKindOfWarningOfAWorkerReachesTheSummaryOnce(t *testing.T) {
	var worker Tally
	worker.Heed(Test{Caveats: []string{"not compared"}, Warnings: []rundir.Warning{
		{Kind: "slow", Text: "a"}, {Kind: "slow", Text: "b"}, {Kind: "states", Text: "c"},
	}})
	var part reports.Exploration
	worker.Conclude(&part)
	all := reports.Exploration{Notes: part.Notes}
	sum := Of(&part)
	sum.Conclude(&all)
	wantWarnings := []rundir.Warning{{Kind: "slow", Text: "a"}, {Kind: "states", Text: "c"}}
	if !slices.Equal(all.FirstWarnings, wantWarnings) {
		t.Errorf("the first warnings are %v, want %v", all.FirstWarnings, wantWarnings)
	}
	wantCaveats := []string{"not compared"}
	if !slices.Equal(all.Caveats, wantCaveats) {
		t.Errorf("the caveats are %q, want %q", all.Caveats, wantCaveats)
	}
	if !slices.Equal(all.Notes, wantCaveats) {
		t.Errorf("the notes are %q, want %q", all.Notes, wantCaveats)
	}
}
