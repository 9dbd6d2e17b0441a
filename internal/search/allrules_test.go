package search

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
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

func TestOnlyASearchWithoutABudgetTriesAllRulesHoweverLongTheyTake(t *testing.T) {
	for _, triesAllRules := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			tested := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
			tested.Budget = time.Minute
			var out strings.Builder
			s := newSearchOf(Options{Parallel: 1, TriesAllRules: triesAllRules, Out: &out}, tested)
			tested.SetLimit(tested.Budget)
			s.driver.rules.EndCalibration(true /* isListed */, true /* hasServed */)
			var played []string
			s.driver.runTest = func(_, _ context.Context, test trial.Test) (*trial.Outcome, error) {
				played = append(played, test.Rule())
				time.Sleep(2 * time.Second)
				o := subjecttest.Ran(t, "", checkers.Result{Verdict: checkers.Unknown})
				o.Test, o.Interrupted = test, true
				return o, nil
			}
			budget, expire := context.WithTimeout(t.Context(), tested.Budget)
			defer expire()
			if err := s.runSources(t.Context(), budget); err != nil {
				t.Fatal(err)
			}
			isLeft := func(r rules.Rule) bool { return tested.WhyUntestable(r) == "" && !slices.Contains(played, r.Name) }
			if slices.ContainsFunc(rules.All, isLeft) == triesAllRules || !slices.Contains(played, "") {
				t.Errorf("the tests were %q, want a drawn one, and all rules: %t", played, triesAllRules)
			}
			if strings.Contains(out.String(), "rules will take about") != triesAllRules {
				t.Errorf("the output is %q, want an estimate in it: %t", &out, triesAllRules)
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
