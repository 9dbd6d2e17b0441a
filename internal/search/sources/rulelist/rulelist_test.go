package rulelist

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

func newSource(of *subject.Subject) *Source {
	return New(of, func(string, ...any) {}, func(rules.Rule, reports.RuleResult) {})
}

func TestTheShardsDivideTheRules(t *testing.T) {
	of := subjecttest.Calibrated(harness.DefaultPlan(), true)
	of.Shards = 3
	total := 0
	for of.Shard = 1; of.Shard <= of.Shards; of.Shard++ {
		total += len(newSource(of).waiting)
	}
	if total != len(rules.All) {
		t.Errorf("the shards have %d rules, want %d", total, len(rules.All))
	}
}

func TestASearchHasNoRulesIfTheUserHasChosenItsTests(t *testing.T) {
	for _, set := range []string{"workload", "nemesis", "schedule"} {
		t.Run(set, func(t *testing.T) {
			of := subjecttest.Calibrated(harness.DefaultPlan(), true)
			of.Set = plankey.SetOf(func(key string) bool { return key == set })
			if got := len(newSource(of).waiting); got > 0 {
				t.Errorf("a search with --%s has %d rules, want none", set, got)
			}
		})
	}
}

func TestARuleThatHasNotBegunIsUntriedOnlyIfItApplies(t *testing.T) {
	s := newSource(subjecttest.Calibrated(harness.DefaultPlan(), false))
	s.EndCalibration(true, true)
	var result reports.Exploration
	s.Report(&result)
	for name, want := range map[string]bool{"log-is-repaired": true, "log-survives-restart": false} {
		t.Run(name, func(t *testing.T) {
			line := result.Rules[slices.IndexFunc(result.Rules, func(line reports.Rule) bool { return line.Name == name })]
			if line.NotTried != want {
				t.Errorf("without data, %s is untried: %t, want %t", name, line.NotTried, want)
			}
		})
	}
}

func TestASearchBeginsWithAPowerFailureAndRunsEachRuleOnce(t *testing.T) {
	order := runningOrder(rules.All, true)
	if first := rules.All[order[0]].Name; first != "log-survives-power-loss" {
		t.Errorf("the first rule is %s, want log-survives-power-loss", first)
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(order))); len(distinct) != len(rules.All) {
		t.Errorf("%d rules run, want %d", len(distinct), len(rules.All))
	}
}

func TestASearchThatHasTimeForHalfOfTheRulesHasSeveralOfEachTopic(t *testing.T) {
	begun := make(map[string]int)
	for _, i := range runningOrder(rules.All, false)[:len(rules.All)/2] {
		begun[rules.All[i].Topic]++
	}
	for _, rule := range rules.All {
		if begun[rule.Topic] < 2 {
			t.Errorf("got %d rules of the topic %s, want at least 2", begun[rule.Topic], rule.Topic)
		}
	}
}

func TestARuleHoldsOnlyIfItsRunIsValidAndHasNotMissedItsSituation(t *testing.T) {
	s := newSource(subjecttest.Calibrated(harness.DefaultPlan(), true))
	for _, c := range []struct {
		name    string
		verdict checkers.Verdict
		reach   rules.Reach
		want    reports.RuleResult
	}{
		{"reached", checkers.Valid, rules.Reach{}, reports.RuleHeld},
		{"undecided", checkers.Unknown, rules.Reach{}, reports.RuleNotReached},
		{"missed", checkers.Valid, rules.Reach{Why: "too late"}, reports.RuleNotReached},
		{"unfit", checkers.Valid, rules.Reach{Why: "no status", Unfit: true}, reports.RuleNotApplicable},
		{"unobserved", checkers.Valid, rules.Reach{Unobserved: "no key is visible"}, reports.RuleHeld},
		{"failed elsewhere", checkers.Invalid, rules.Reach{Why: "too late"}, reports.RuleNotReached},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, _ := s.resultOf(subjecttest.Ran(t, "", checkers.Result{Verdict: c.verdict}), c.reach); got != c.want {
				t.Errorf("the result is %s, want %s", got, c.want)
			}
		})
	}
}

func TestAMissingSnapshotBlamesVaryOnlyIfTheTestHadNoThreshold(t *testing.T) {
	s := newSource(&subject.Subject{Plan: harness.Plan{SystemFile: "mine.yaml"}, Shard: 1, Shards: 1})
	for setting, want := range map[string]string{
		"compact-after=8": "although the test had compact-after=8; log a line",
		"tick=1ms":        "`vary` has no threshold",
	} {
		t.Run(setting, func(t *testing.T) {
			o := &trial.Outcome{Judgement: new(harness.Judgement), Run: new(reports.Run)}
			o.Plan.Settings = []string{setting}
			if _, why := s.resultOf(o, rules.Reach{Why: "no snapshot", NoSnapshot: true}); !strings.Contains(why, want) {
				t.Errorf("with %s the reason is %q, want it to contain %q", setting, why, want)
			}
		})
	}
}
