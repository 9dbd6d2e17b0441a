package search

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

func TestRulesAreSelectedByNameOrTopic(t *testing.T) {
	if selected, err := selectRules([]string{"transfers", "late-vote", "failed-transfer-ends"}); len(selected) != 3 {
		t.Errorf("%d rules, %v", len(selected), err)
	}
	if _, err := selectRules([]string{"late-voet"}); err == nil || !strings.Contains(err.Error(), `"late-vote"`) {
		t.Errorf("got %v, want a suggestion", err)
	}
}

func TestASearchHasTheRulesUnlessTheUserHasChosenItsTests(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	s.Shards = 3
	shared := 0
	for s.Shard = 1; s.Shard <= s.Shards; s.Shard++ {
		shared += len(s.ownRules())
	}
	if shared != len(rules.All) {
		t.Errorf("the shards have %d of %d rules", shared, len(rules.All))
	}
	for _, set := range []string{"workload", "nemesis", "schedule"} {
		s.set = plankey.SetOf(func(key string) bool { return key == set })
		if len(s.ownRules()) > 0 {
			t.Errorf("a search with --%s has rules", set)
		}
	}
}

func TestASearchBeginsWithAPowerFailureAndRunsEachRuleOnce(t *testing.T) {
	order := runningOrder(rules.All, true)
	if first := rules.All[order[0]].Name; first != "log-survives-power-loss" {
		t.Errorf("it begins with %s", first)
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(order))); len(distinct) != len(rules.All) {
		t.Errorf("%d of %d rules run", len(distinct), len(rules.All))
	}
}

func TestASearchThatHasTimeForHalfOfTheRulesHasSeveralOfEachTopic(t *testing.T) {
	begun := make(map[string]int)
	for _, i := range runningOrder(rules.All, false)[:len(rules.All)/2] {
		begun[rules.All[i].Topic]++
	}
	for _, rule := range rules.All {
		if begun[rule.Topic] < 2 {
			t.Errorf("it has %d of the topic %s", begun[rule.Topic], rule.Topic)
		}
	}
}

func TestARuleSaysWhatTheSystemLacks(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), false)
	s.system.Sizes = []int{3, 5}
	for name, want := range map[string]string{
		"log-is-repaired": "", "log-survives-restart": "`data`", "half-commits-nothing": "4 or 6 nodes",
		"follower-read": "linearizable reads",
	} {
		rule, _ := rules.Named(name)
		if _, lack := s.scriptTest(rule, 1); !strings.Contains(lack.Why, want) || lack.Works != (want == "") {
			t.Errorf("%s: %+v, want %q", name, lack, want)
		}
	}
}

func TestAScriptOfThreeNodesRunsOnTheSmallestClusterThatItCanDivide(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	rule, _ := rules.Named("log-survives-restart")
	for want, sizes := range map[int][]int{3: {3, 5}, 5: {4, 5, 7}, 7: {7}, 4: {2, 4}, 0: {2, 8}} {
		s.system.Sizes = sizes
		if test, _ := s.scriptTest(rule, 1); test.plan.Nodes != want {
			t.Errorf("of %v it gets %d nodes", sizes, test.plan.Nodes)
		}
	}
}

func TestARuleHoldsOnlyIfItsRunIsDecidedAndHasReachedItsSituation(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	for _, c := range []struct {
		verdict checkers.Verdict
		reach   rules.Reach
		want    reports.RuleResult
	}{
		{checkers.Valid, rules.Reach{}, reports.RuleHeld},
		{checkers.Unknown, rules.Reach{}, reports.RuleNotReached},
		{checkers.Valid, rules.Reach{Why: "too late"}, reports.RuleNotReached},
		{checkers.Valid, rules.Reach{Why: "no status", Unfit: true}, reports.RuleNotApplicable},
		{checkers.Valid, rules.Reach{Unobserved: "no key is visible"}, reports.RuleHeld},
		{checkers.Invalid, rules.Reach{Why: "too late"}, reports.RuleNotReached},
	} {
		if got, _ := s.resultOf(ran(t, "", checkers.Result{Verdict: c.verdict}), c.reach); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestABugViolatesOneRuleAndBlocksTheOthers(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	s.onlyRules = rules.All
	for _, f := range []scriptFailure{
		{Failure: rules.Failure{Rule: "blocked", InSituation: true, Symptom: "lost", Circumstances: []string{"kill"}}},
		{Failure: rules.Failure{Rule: "outside", Symptom: "exit"}, reach: rules.Reach{Why: "no snapshot"}},
		{Failure: rules.Failure{Rule: "simple", InSituation: true, Symptom: "lost"}},
	} {
		s.scriptFailures = append(s.scriptFailures, f)
		s.result.Failures = append(s.result.Failures, reports.Failure{Rule: f.Rule, Tests: 1, Report: f.Rule + ".html"})
		s.result.Rules = append(s.result.Rules, reports.Rule{Name: f.Rule})
	}
	s.concludeRules()
	if f := s.result.Failures; len(f) != 2 || f[0].Rule != "simple" || f[0].Tests != 2 || f[1].Rule != "outside" {
		t.Errorf("the failures are %+v", f)
	}
	blocked, outside, simple := s.result.Rules[0], s.result.Rules[1], s.result.Rules[2]
	if blocked.Result != reports.RuleNotReached || blocked.BlockedBy != "simple" || blocked.Report != "blocked.html" {
		t.Errorf("%+v", blocked)
	}
	if outside.Result != reports.RuleNotReached || !strings.Contains(outside.Why, "no snapshot") {
		t.Errorf("%+v", outside)
	}
	if simple.Result != reports.RuleViolated {
		t.Errorf("%+v", simple)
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
		if got := ran(t, "", c.result).standsWithAnyLimits(); got != c.stands {
			t.Errorf("%+v stands: %t", c.result, got)
		}
	}
}

func TestFewReachedRulesAreUnknown(t *testing.T) {
	for held, want := range map[int]harness.Status{2: harness.StatusUnknown, 3: harness.StatusValid} {
		s := calibratedWith(t, harness.DefaultPlan(), true)
		s.onlyRules = rules.All
		s.result.OnlyRules = true
		s.tally.Add(tally.Passed, held)
		s.result.Rules = append(slices.Repeat(reports.Checklist{{Result: reports.RuleHeld}}, held),
			reports.Rule{Result: reports.RuleNotReached}, reports.Rule{Result: reports.RuleNotApplicable},
			reports.Rule{Result: reports.RuleNotReached, Lack: faultspec.SystemLacks})
		s.concludeRules()
		if got := s.tally.Verdict(); got.Status != want {
			t.Errorf("with %d held: %+v", held, got)
		}
	}
}

func TestAChecklistWhoseRulesAreOnlySetAsidePassesAndSaysSo(t *testing.T) {
	const habit = "values vanish, also without faults"
	for why, want := range map[string]harness.Status{
		aside.Prefix + habit: harness.StatusValid, "it needs `data`": harness.StatusUnknown,
	} {
		s := calibratedWith(t, harness.DefaultPlan(), true)
		s.onlyRules = rules.All
		s.tally.Add(tally.Passed, 1)
		s.tally.Heed(tally.Test{SetAside: []string{habit}})
		s.result.Rules = reports.Checklist{{
			Name: "log-is-repaired", Result: reports.RuleNotApplicable, Why: why, Lack: faultspec.SystemLacks,
		}}
		s.concludeRules()
		s.tally.Conclude(&s.result)
		s.summarizeRules()
		isNamed := strings.Contains(s.result.Headline, habit)
		if s.result.Status != int(want) || isNamed != (want == harness.StatusValid) {
			t.Errorf("%s: %d: %s", why, s.result.Status, s.result.Headline)
		}
	}
}

func TestAScriptGetsTheSettingsThatSuitIt(t *testing.T) {
	system := explore.System{Election: time.Second, Settings: []explore.Setting{
		{Name: "election-timeout", Values: []string{"1s", "300ms", "50ms"}, Pace: []float64{1, 0.3, 0.05}},
		{Name: "snapshot-every", Values: []string{"0", "100", "10", "1"}},
		{Name: "batch", Values: []string{"64", "1"}},
	}}
	settings, election := scriptSettings(rules.Rule{Snapshots: true}, system)
	if !slices.Equal(settings, []string{"election-timeout=300ms", "snapshot-every=10"}) || election != 300*time.Millisecond {
		t.Errorf("%q with elections of %s", settings, election)
	}
}

func TestAMissingSnapshotBlamesVaryOnlyIfTheTestHadNoThreshold(t *testing.T) {
	s := &search{Options: Options{Plan: harness.Plan{SystemFile: "mine.yaml"}}}
	for setting, want := range map[string]string{
		"compact-after=8": "although the test had compact-after=8; log a line", "tick=1ms": "`vary` has no threshold",
	} {
		o := &outcome{test: test{plan: harness.Plan{Settings: []string{setting}}}, judgement: new(harness.Judgement), run: new(reports.Run)}
		if _, why := s.resultOf(o, rules.Reach{Why: "no snapshot", NoSnapshot: true}); !strings.Contains(why, want) {
			t.Errorf("with %s: %s", setting, why)
		}
	}
}

func TestARuleHasOnlyTheFurtherRoundsThatTheSystemPromisesToSurvive(t *testing.T) {
	rule, _ := rules.Named("follower-catches-up")
	for _, c := range []struct {
		isDurable      bool
		survives, want string
	}{{false, "", ""}, {true, "", "idle-restart"}, {true, "empty-node", "idle-restart idle-wipe"}} {
		s := calibratedWith(t, harness.DefaultPlan(), c.isDurable)
		s.system.Survives = strings.Fields(c.survives)
		scripted, support := s.scriptTest(rule, 1)
		if !support.Works {
			t.Fatal(support.Why)
		}
		may := scripted.faults.Script.May
		if rounds := rule.With(may).Rounds; strings.Join(may, " ") != c.want || rounds != 1+len(may) {
			t.Errorf("%+v: %d rounds with %q", c, rounds, may)
		}
	}
}
