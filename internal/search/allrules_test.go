package search

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestOnlyASearchThatMayRunScriptsOutlastsItsBudgetForThem(t *testing.T) {
	withFaults := plans.Default()
	withFaults.Nemesis = []string{"kill"}
	for name, c := range map[string]struct {
		options Options
		want    bool
	}{
		"no budget":         {Options{Plan: plans.Default(), TriesAllRules: true}, true},
		"a budget":          {Options{Plan: plans.Default()}, false},
		"a number of tests": {Options{Plan: plans.Default(), TriesAllRules: true, Tests: 5}, false},
		"chosen faults":     {Options{Plan: withFaults, TriesAllRules: true}, false},
	} {
		c.options.Budget = time.Minute
		if limit := newSearch(harness.Runner{}, c.options).subject.Limit(); (limit > time.Minute) != c.want {
			t.Errorf("%s: the limit is %s", name, limit)
		}
	}
}

func TestASearchWithoutABudgetTriesAllRulesFirstAndLeavesTimeForOtherTests(t *testing.T) {
	for perRule, wantLeft := range map[time.Duration]time.Duration{0: time.Minute, time.Minute: 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			tested := subjecttest.Calibrated(harness.Runner{}, plans.Default(), true /* isDurable */)
			tested.Budget = time.Minute
			var out strings.Builder
			s := newSearchOf(Options{Parallel: 1, TriesAllRules: true, Out: &out}, tested)
			s.driver.rules.EndCalibration(true /* isListed */, true /* hasServed */)
			var played []string
			s.driver.runTest = func(_, _ context.Context, test trial.Test) (*trial.Outcome, error) {
				played = append(played, test.Rule())
				time.Sleep(perRule)
				o := subjecttest.Ran(t, "")
				o.Test, o.Interrupted = test, true
				return o, nil
			}
			if err := s.runAllRules(t.Context(), t.Context()); err != nil {
				t.Fatal(err)
			}
			applicable := lists.Filter(rules.All, func(r rules.Rule) bool { return tested.WhyUntestable(r) == "" })
			want := lists.Map(applicable, func(r rules.Rule) string { return r.Name })
			if len(want) == 0 || !slices.Equal(slices.Sorted(slices.Values(played)), slices.Sorted(slices.Values(want))) {
				t.Errorf("the tests were %q, want the rules %q", played, want)
			}
			if tested.Left() != wantLeft {
				t.Errorf("after rules of %s, %s are left, want %s", perRule, tested.Left(), wantLeft)
			}
			if !strings.Contains(out.String(), "rules will take about") {
				t.Errorf("the output has no estimate: %s", &out)
			}
		})
	}
}

func TestWhichChecklistsKeepASearchFromBeingValid(t *testing.T) {
	held := slices.Repeat(results.Checklist{{Result: results.RuleHeld}}, 3)
	missed := results.Rule{Name: "late-vote", Result: results.RuleNotReached}
	untried := results.Rule{Result: results.RuleNotReached, NotTried: true}
	for name, c := range map[string]struct {
		lines            results.Checklist
		hasBudget        bool
		named, undecided []string
		// want is a part of the reason, or empty if the search may be valid.
		want string
	}{
		"all have held":           {lines: held},
		"none applies":            {lines: results.Checklist{{Result: results.RuleNotApplicable}}},
		"one was not tried":       {lines: append(held[:3:3], untried), want: "before 1 rule had been tried"},
		"the user's budget ended": {lines: results.Checklist{untried}, hasBudget: true},
		"one of four was missed":  {lines: append(held[:3:3], missed), named: []string{"elections"}},
		"one of three was missed": {lines: append(held[:2:2], missed), want: "Too few rules"},
		"a named one was missed":  {lines: append(held[:3:3], missed), named: []string{"late-vote"}, want: "late-vote"},
		"one stayed undecided":    {lines: append(held[:3:3], missed), undecided: []string{"late-vote"}, want: "No attempt has decided late-vote"},
	} {
		s := calibrated(t, plans.Default())
		s.subject.TriesAllRules = !c.hasBudget
		s.ledger.result.Rules = c.lines
		end := s.conclusion()
		end.namedRules = c.named
		end.undecidedRules = c.undecided
		end.concludeRules()
		if got := s.ledger.tally.Obstacle(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the obstacle is %q, want %q", name, got, c.want)
		}
	}
}
