package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

func TestRulesAreSelectedByNameOrTopic(t *testing.T) {
	// The topic has two rules. One of them is also selected by its name, and must not be returned twice.
	selected, err := SelectRules([]string{"transfers", "late-vote", "failed-transfer-ends"})
	if err != nil {
		t.Fatal(err)
	}
	if len(selected) != 3 {
		t.Errorf("%d rules are selected, want 3: late-vote and the two of the topic", len(selected))
	}
}

func TestAMisspelledRuleGetsASuggestion(t *testing.T) {
	const want = `"late-vote"`
	if _, err := SelectRules([]string{"late-voet"}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want one that suggests %s", err, want)
	}
	if _, err := SelectRules([]string{"mine.yaml"}); err == nil || !strings.Contains(err.Error(), "--system") {
		t.Errorf("the error for a system file is %v, want one that suggests --system", err)
	}
}

func TestABugViolatesOneRuleAndBlocksTheOthers(t *testing.T) {
	s := calibrated(t, plans.Default())
	s.subject.OnlyRules = rules.All
	// "blocked" has the symptom of "simple", but in more circumstances. "outside" has failed outside of its situation.
	for _, f := range []scriptFailure{
		{Rule: "blocked", InSituation: true, Symptom: "lost", Circumstances: []string{"kill"}},
		{Rule: "outside", Symptom: "exit", reach: rules.Reach{Why: "no snapshot"}},
		{Rule: "simple", InSituation: true, Symptom: "lost"},
	} {
		s.ledger.scriptFailures = append(s.ledger.scriptFailures, f)
		failure := results.Failure{Rule: f.Rule, Tests: 1, Report: f.Rule + ".html"}
		s.ledger.result.Failures = append(s.ledger.result.Failures, failure)
		s.ledger.result.Rules = append(s.ledger.result.Rules, results.Rule{Name: f.Rule})
	}
	s.conclusion().concludeRules()
	var failures []string
	for _, f := range s.ledger.result.Failures {
		failures = append(failures, fmt.Sprintf("%s: %d", f.Rule, f.Tests))
	}
	if want := []string{"simple: 2", "outside: 1"}; !slices.Equal(failures, want) {
		t.Errorf("the failures and their numbers of tests are %q, want %q", failures, want)
	}
	blocked, outside, simple := s.ledger.result.Rules[0], s.ledger.result.Rules[1], s.ledger.result.Rules[2]
	for _, line := range []results.Rule{blocked, outside} {
		if line.Result != results.RuleNotReached {
			t.Errorf("the result of %s is %q, want %q", line.Name, line.Result, results.RuleNotReached)
		}
	}
	if want := "simple"; blocked.BlockedBy != want {
		t.Errorf("the rule is blocked by %q, want %q", blocked.BlockedBy, want)
	}
	if want := "blocked.html"; blocked.Report != want {
		t.Errorf("the report of the blocked rule is %q, want %q", blocked.Report, want)
	}
	if want := "no snapshot"; !strings.Contains(outside.Why, want) {
		t.Errorf("the reason of outside is %q, want %q in it", outside.Why, want)
	}
	if simple.Result != results.RuleViolated {
		t.Errorf("the result of simple is %q, want %q", simple.Result, results.RuleViolated)
	}
}

func TestAnEarlyScriptRunsAgainIfItsLimitsMayExplainItsResult(t *testing.T) {
	for _, c := range []struct {
		result checkers.Result
		// stands is true if the script need not run again.
		stands bool
	}{
		{checkers.Result{Verdict: checkers.Valid}, true},
		{checkers.Result{Verdict: checkers.Invalid}, true},
		{checkers.Result{Verdict: checkers.Invalid, Timed: true}, false},
		{checkers.Result{Verdict: checkers.Unknown}, false},
	} {
		t.Run(fmt.Sprintf("Verdict=%v,Timed=%v", c.result.Verdict, c.result.Timed), func(t *testing.T) {
			if got := standsWithAnyLimits(subjecttest.Ran(t, "", c.result)); got != c.stands {
				t.Errorf("%+v stands: %t, want %t", c.result, got, c.stands)
			}
		})
	}
}

func TestFewReachedRulesAreUnknown(t *testing.T) {
	// Three rules must hold for each one that was not reached. Of the three other lines, only the first counts as not
	// reached, because the second does not apply, and the system lacks something for the third.
	for held, want := range map[int]rundir.Status{2: rundir.StatusUnknown, 3: rundir.StatusValid} {
		t.Run(fmt.Sprintf("held=%v", held), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.OnlyRules = rules.All
			s.ledger.result.OnlyRules = true
			s.ledger.tally.Add(tally.Passed, held)
			s.ledger.result.Rules = append(slices.Repeat(results.Checklist{{Result: results.RuleHeld}}, held),
				results.Rule{Result: results.RuleNotReached}, results.Rule{Result: results.RuleNotApplicable},
				results.Rule{Result: results.RuleNotReached, Lack: faultspec.SystemLacks})
			s.conclusion().concludeRules()
			if got := s.ledger.tally.Verdict(); got.Status != want {
				t.Errorf("with %d held the verdict is %+v, want %s", held, got, want)
			}
		})
	}
}

func TestAChecklistWhoseRulesAreOnlySetAsidePassesAndSaysSo(t *testing.T) {
	const habit = "values vanish, also without faults"
	for why, want := range map[string]rundir.Status{
		aside.Prefix + habit: rundir.StatusValid, "it needs `data`": rundir.StatusUnknown,
	} {
		t.Run(why, func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.OnlyRules = rules.All
			s.ledger.tally.Add(tally.Passed, 1)
			s.ledger.tally.Heed(tally.Test{SetAside: []string{habit}})
			s.ledger.result.Rules = results.Checklist{{
				Name:       "log-is-repaired",
				Result:     results.RuleNotApplicable,
				Why:        why,
				Lack:       faultspec.SystemLacks,
				IsSetAside: want == rundir.StatusValid,
			}}
			s.conclusion().concludeRules()
			s.ledger.tally.Conclude(&s.ledger.result)
			s.conclusion().summarizeRules()
			if got := rundir.Status(s.ledger.result.Status); got != want {
				t.Errorf("the status is %s, want %s", got, want)
			}
			wantsNamed := want == rundir.StatusValid
			if got := s.ledger.result.Headline; strings.Contains(got, habit) != wantsNamed {
				t.Errorf("the headline is %q, want %q in it: %t", got, habit, wantsNamed)
			}
		})
	}
}
