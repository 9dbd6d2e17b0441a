package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

func TestRulesAreSelectedByNameOrTopic(t *testing.T) {
	if selected, err := selectRules([]string{"transfers", "late-vote", "failed-transfer-ends"}); len(selected) != 3 {
		t.Errorf("got %d rules and the error %v, want 3 rules", len(selected), err)
	}
	if _, err := selectRules([]string{"late-voet"}); err == nil || !strings.Contains(err.Error(), `"late-vote"`) {
		t.Errorf("got %v, want a suggestion", err)
	}
}

func TestABugViolatesOneRuleAndBlocksTheOthers(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.subject.OnlyRules = rules.All
	for _, f := range []scriptFailure{
		{Failure: rules.Failure{Rule: "blocked", InSituation: true, Symptom: "lost", Circumstances: []string{"kill"}}},
		{Failure: rules.Failure{Rule: "outside", Symptom: "exit"}, reach: rules.Reach{Why: "no snapshot"}},
		{Failure: rules.Failure{Rule: "simple", InSituation: true, Symptom: "lost"}},
	} {
		s.ledger.scriptFailures = append(s.ledger.scriptFailures, f)
		failure := reports.Failure{Rule: f.Rule, Tests: 1, Report: f.Rule + ".html"}
		s.ledger.result.Failures = append(s.ledger.result.Failures, failure)
		s.ledger.result.Rules = append(s.ledger.result.Rules, reports.Rule{Name: f.Rule})
	}
	s.conclusion().concludeRules()
	f := s.ledger.result.Failures
	if len(f) != 2 || f[0].Rule != "simple" || f[0].Tests != 2 || f[1].Rule != "outside" {
		t.Errorf("the failures are %+v, want simple with 2 tests, and then outside", f)
	}
	blocked, outside, simple := s.ledger.result.Rules[0], s.ledger.result.Rules[1], s.ledger.result.Rules[2]
	if blocked.Result != reports.RuleNotReached || blocked.BlockedBy != "simple" || blocked.Report != "blocked.html" {
		t.Errorf("got %+v, want it blocked by simple, with its own report", blocked)
	}
	if outside.Result != reports.RuleNotReached || !strings.Contains(outside.Why, "no snapshot") {
		t.Errorf("got %+v, want it not reached for lack of a snapshot", outside)
	}
	if simple.Result != reports.RuleViolated {
		t.Errorf("got %+v, want it violated", simple)
	}
}

func TestAnEarlyScriptRunsAgainIfItsLimitsMayExplainItsResult(t *testing.T) {
	for _, c := range []struct {
		result checkers.Result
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
	for held, want := range map[int]harness.Status{2: harness.StatusUnknown, 3: harness.StatusValid} {
		t.Run(fmt.Sprintf("held=%v", held), func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			s.subject.OnlyRules = rules.All
			s.ledger.result.OnlyRules = true
			s.ledger.tally.Add(tally.Passed, held)
			s.ledger.result.Rules = append(slices.Repeat(reports.Checklist{{Result: reports.RuleHeld}}, held),
				reports.Rule{Result: reports.RuleNotReached}, reports.Rule{Result: reports.RuleNotApplicable},
				reports.Rule{Result: reports.RuleNotReached, Lack: faultspec.SystemLacks})
			s.conclusion().concludeRules()
			if got := s.ledger.tally.Verdict(); got.Status != want {
				t.Errorf("with %d held the verdict is %+v, want %s", held, got, want)
			}
		})
	}
}

func TestAChecklistWhoseRulesAreOnlySetAsidePassesAndSaysSo(t *testing.T) {
	const habit = "values vanish, also without faults"
	for why, want := range map[string]harness.Status{
		aside.Prefix + habit: harness.StatusValid, "it needs `data`": harness.StatusUnknown,
	} {
		t.Run(why, func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			s.subject.OnlyRules = rules.All
			s.ledger.tally.Add(tally.Passed, 1)
			s.ledger.tally.Heed(tally.Test{SetAside: []string{habit}})
			s.ledger.result.Rules = reports.Checklist{{
				Name:   "log-is-repaired",
				Result: reports.RuleNotApplicable,
				Why:    why,
				Lack:   faultspec.SystemLacks,
			}}
			s.conclusion().concludeRules()
			s.ledger.tally.Conclude(&s.ledger.result)
			s.conclusion().summarizeRules()
			isNamed := strings.Contains(s.ledger.result.Headline, habit)
			if s.ledger.result.Status != int(want) || isNamed != (want == harness.StatusValid) {
				t.Errorf("got the status %d and %q, want %s, and the habit named only if valid",
					s.ledger.result.Status, s.ledger.result.Headline, want)
			}
		})
	}
}
