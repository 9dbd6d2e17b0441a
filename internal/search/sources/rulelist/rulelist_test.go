package rulelist

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func newSource(subj *subject.Subject) *Source {
	return New(subj, func(string, ...any) {}, func(rules.Rule, results.RuleResult) {})
}

// testsOf yields the tests of a calibrated source in the order of a scheduler, until it has no more.
func testsOf(s *Source) iter.Seq[*trial.Test] {
	s.EndCalibration(true /* isListed */, true /* hasServed */)
	scheduler := sources.NewScheduler(s.subject.Rotation)
	return func(yield func(*trial.Test) bool) {
		for {
			// The source has no errors.
			choice, _ := scheduler.Choose([]sources.Source{s}, func(sources.Offer) bool { return true })
			if choice == nil || !yield(choice.Test) {
				return
			}
		}
	}
}

func TestTheShardsDivideTheRules(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Shards = 3
	total := 0
	for shard := 1; shard <= subj.Shards; shard++ {
		subj.Shard = shard
		total += len(newSource(subj).waiting)
	}
	if total != len(rules.All) {
		t.Errorf("the shards have %d rules, want %d", total, len(rules.All))
	}
}

func TestASearchHasNoRulesIfTheUserHasChosenItsTests(t *testing.T) {
	for _, set := range []string{"workload", "nemesis", "schedule"} {
		t.Run(set, func(t *testing.T) {
			subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
			subj.Set = plankey.SetOf(func(key string) bool { return key == set })
			if got := len(newSource(subj).waiting); got > 0 {
				t.Errorf("a search with --%s has %d rules, want none", set, got)
			}
		})
	}
}

func TestARuleThatHasNotBegunIsUntriedOnlyIfItApplies(t *testing.T) {
	s := newSource(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), false /* isDurable */))
	s.EndCalibration(true /* isListed */, true /* hasServed */)
	var result results.Exploration
	s.Report(&result)
	for _, c := range []struct {
		rule         string
		wantNotTried bool
	}{
		// This rule needs only partitions, so it applies to a system that loses its data in a restart.
		{rule: "log-is-repaired", wantNotTried: true},
		// This rule restarts the nodes, so it does not apply.
		{rule: "log-survives-restart", wantNotTried: false},
	} {
		t.Run(c.rule, func(t *testing.T) {
			i := slices.IndexFunc(result.Rules, func(line results.Rule) bool { return line.Name == c.rule })
			if i < 0 {
				t.Fatal("the checklist has no line for the rule, want one")
			}
			if got := result.Rules[i].NotTried; got != c.wantNotTried {
				t.Errorf("NotTried = %t, want %t", got, c.wantNotTried)
			}
		})
	}
}

func TestTheRulesWithASpecialPlaceExist(t *testing.T) {
	for _, name := range slices.Concat(firstRules, likelyRules) {
		if _, exists := rules.Named(name); !exists {
			t.Errorf("no rule is named %q, want only the names of built-in rules", name)
		}
	}
}

func TestASearchRunsEachRuleOnceAndItsFirstHalfHasEachTopicAndCrashes(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	played := lists.Map(slices.Collect(testsOf(newSource(subj))), (*trial.Test).Rule)
	firstHalf := played[:len(played)/2]
	for _, rule := range rules.All {
		runs := len(lists.Filter(played, func(name string) bool { return name == rule.Name }))
		if applies := subj.WhyUntestable(rule) == ""; runs > 1 || applies != (runs == 1) {
			t.Errorf("the rule %s runs %d times, and applies: %t", rule.Name, runs, applies)
		}
		isOfTopic := func(other rules.Rule) bool {
			return other.Topic == rule.Topic && slices.Contains(firstHalf, other.Name)
		}
		if runs > 0 && !slices.ContainsFunc(rules.All, isOfTopic) {
			t.Errorf("the first half has no rule of the topic %s: %q", rule.Topic, firstHalf)
		}
	}
	if !slices.Contains(played[:5], "log-survives-power-loss") {
		t.Errorf("the first rules have no power failure: %q", played[:5])
	}
}

func TestOnlyRulesThatNeedNoMeasuredTimeAreOfferedDuringTheCalibration(t *testing.T) {
	offers := newSource(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)).Offers()
	early := lists.Filter(rules.All, func(rule rules.Rule) bool { return rule.Early })
	if len(offers) != len(early) || len(early) == len(rules.All) {
		t.Errorf("%d rules are offered, want the %d early ones", len(offers), len(early))
	}
}

func TestARuleHoldsOnlyIfItsRunIsValidAndHasNotMissedItsSituation(t *testing.T) {
	s := newSource(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	for _, c := range []struct {
		name    string
		verdict checkers.Verdict
		reach   rules.Reach
		want    results.RuleResult
	}{
		{"reached", checkers.Valid, rules.Reach{}, results.RuleHeld},
		{"undecided", checkers.Unknown, rules.Reach{}, results.RuleNotReached},
		{"missed", checkers.Valid, rules.Reach{Why: "too late"}, results.RuleNotReached},
		{"unfit", checkers.Valid, rules.Reach{Why: "no status", Unfit: true}, results.RuleNotApplicable},
		{"unobserved", checkers.Valid, rules.Reach{Unobserved: "no key is visible"}, results.RuleHeld},
		{"failed elsewhere", checkers.Invalid, rules.Reach{Why: "too late"}, results.RuleNotReached},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := subjecttest.Ran(t, "" /* kind */, checkers.Result{Verdict: c.verdict})
			if got, _ := s.resultOf(o, c.reach); got != c.want {
				t.Errorf("the result is %s, want %s", got, c.want)
			}
		})
	}
}

func TestAMissingSnapshotBlamesVaryOnlyIfTheTestHadNoThreshold(t *testing.T) {
	// Only a user with a system file gets advice about it.
	s := newSource(&subject.Subject{Plan: plans.Plan{SystemFile: "mine.yaml"}, Shard: 1, Shards: 1})
	// The name compact-after matches trial.SnapshotSetting, so it counts as a threshold for snapshots. tick does not.
	for setting, want := range map[string]string{
		"compact-after=8": "although the test had compact-after=8; log a line",
		"tick=1ms":        "`vary` has no threshold",
	} {
		t.Run(setting, func(t *testing.T) {
			o := &trial.Outcome{Judgement: new(rundir.Judgement), Run: new(results.Run)}
			o.Plan.Settings = []string{setting}
			if _, why := s.resultOf(o, rules.Reach{Why: "no snapshot", NoSnapshot: true}); !strings.Contains(why, want) {
				t.Errorf("with %s the reason is %q, want it to contain %q", setting, why, want)
			}
		})
	}
}

func TestASeriesOfShortSearchesContinuesWithOtherRules(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Rotation = new(results.Rotation)
	var tried []string
	for range 2 {
		subj.Rotation = subj.Rotation.Next()
		s := newSource(subj)
		for _, next := range slices.Collect(testsOf(s))[:3] {
			if slices.Contains(tried, next.Rule()) {
				t.Fatalf("%s is repeated after only %q", next.Rule(), tried)
			}
			tried = append(tried, next.Rule())
			o := subjecttest.Ran(t, "")
			o.Test = *next
			s.Observe(o)
		}
	}
}

func TestARuleWhoseRunIsUndecidedIsPlayedAgainWithOtherSeeds(t *testing.T) {
	for undecided, wantRuns := range map[int]int{0: 1, 1: 2, maxWithoutVerdict: maxWithoutVerdict} {
		subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
		rule, _ := rules.Named("log-is-repaired")
		subj.OnlyRules = []rules.Rule{rule}
		s := newSource(subj)
		seeds := make(map[uint64]bool)
		for next := range testsOf(s) {
			result := checkers.Result{Verdict: checkers.Valid}
			if len(seeds) < undecided {
				result.Verdict = checkers.Unknown
			}
			seeds[next.Plan.Seed] = true
			o := subjecttest.Ran(t, "", result)
			o.Test = *next
			o.Run.History = []histories.Event{
				{Process: histories.Observer, F: evidence.ScriptEvent, Key: evidence.ScriptReached},
			}
			s.Observe(o)
		}
		hasHeld := s.lines[0].Result == results.RuleHeld
		if len(seeds) != wantRuns || hasHeld != (undecided < maxWithoutVerdict) || hasHeld != (len(s.Undecided()) == 0) {
			t.Errorf("with %d undecided runs, %d seeds have run, and the rule is %s", undecided, len(seeds), s.lines[0].Result)
		}
	}
}

func TestAScriptThatRunsOutOfPatienceGetsMore(t *testing.T) {
	for outcome, wantRuns := range map[string]int{evidence.ScriptMissed: maxAttempts, evidence.ScriptUnfit: 1} {
		subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
		rule, _ := rules.Named("log-is-repaired")
		subj.OnlyRules = []rules.Rule{rule}
		s := newSource(subj)
		var patience []time.Duration
		for next := range testsOf(s) {
			patience = append(patience, next.Faults.Script.Election)
			o := subjecttest.Ran(t, "", checkers.Result{Verdict: checkers.Valid})
			o.Test = *next
			o.Run.History = []histories.Event{{Process: histories.Observer, F: evidence.ScriptEvent, Key: outcome, Error: "no"}}
			s.Observe(o)
		}
		isRetried := wantRuns > 1
		if len(patience) != wantRuns || (len(s.Undecided()) > 0) != isRetried || isRetried && patience[1] <= patience[0] {
			t.Errorf("%s: the elections are %v, and %q are undecided", outcome, patience, s.Undecided())
		}
	}
}
