package search

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"testing/synctest"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A fakeSource offers a limited number of tests, one at a time, each of which takes one election time.
type fakeSource struct {
	left      int
	isRunning bool
	// observed and reported count the calls of Observe and Report.
	observed, reported int
}

func (f *fakeSource) Offers() []sources.Offer {
	if f.left == 0 || f.isRunning {
		return nil
	}
	return []sources.Offer{{Worth: 1, Elections: 1, Make: func() (*trial.Test, error) {
		f.left--
		f.isRunning = true
		return new(trial.Test), nil
	}}}
}

func (f *fakeSource) Observe(*trial.Outcome) sources.Use {
	f.isRunning = false
	f.observed++
	return sources.Discard
}

func (f *fakeSource) Report(*results.Exploration) { f.reported++ }

// withoutCluster changes the driver of s so that it needs no cluster, and returns it. Each test ends at once.
func withoutCluster(t *testing.T, s *search) *driver {
	s.driver.runTest = func(_, _ context.Context, test trial.Test) (*trial.Outcome, error) {
		o := subjecttest.Ran(t, "")
		o.Test = test
		return o, nil
	}
	return s.driver
}

func TestASearchEndsOnlyWhenNoOutcomeCanGiveASourceAnotherTest(t *testing.T) {
	for wanted, want := range map[int]int{0: 5, 3: 3} {
		s := calibrated(t, plans.Default())
		s.subject.Tests = wanted
		d, source := withoutCluster(t, s), &fakeSource{left: 5}
		d.testers.least = 2
		d.run(t.Context(), t.Context(), source)
		if err := d.finish(source); err != nil || source.observed != want || source.reported != 1 {
			t.Errorf("with --tests %d the source is %+v, want %d outcomes and one report: %v", wanted, source, want, err)
		}
	}
}

func TestASearchTriesAllRulesIfItsBudgetJustSufficesAndOtherTestsIfItDoesNot(t *testing.T) {
	for budget, wantsAllRules := range map[time.Duration]bool{70 * time.Second: true, 20 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			tested := subjecttest.Calibrated(new(cutShort), plans.Default(), true /* isDurable */)
			tested.Budget, tested.Timing = budget, subject.TimingOf(plans.Virtual)
			s := newSearchOf(Options{Parallel: 1}, tested)
			s.driver.rules.EndCalibration(true /* isListed */, true /* hasServed */)
			ofRules, others := 0, 0
			s.driver.runTest = func(_, _ context.Context, test trial.Test) (*trial.Outcome, error) {
				if rule, _ := rules.Named(test.Rule()); rule.Topic != "" {
					ofRules++
				} else {
					others++
				}
				time.Sleep(time.Second)
				o := subjecttest.Ran(t, "", checkers.Result{Verdict: checkers.Unknown})
				o.Test, o.Took = test, time.Second
				return o, nil
			}
			ctx, expire := context.WithTimeout(t.Context(), budget)
			defer expire()
			err := s.runSources(t.Context(), ctx)
			if hasAllRules := len(s.driver.rules.Offers()) == 0; err != nil || hasAllRules != wantsAllRules || !hasAllRules && others < ofRules {
				t.Errorf("in %s, %d rules and %d other tests have run: %v", budget, ofRules, others, err)
			}
		})
	}
}

func TestNoScriptBeginsThatTheBudgetWouldEnd(t *testing.T) {
	// One election takes more than the budget. That matters only in real time, because simulated time costs no budget.
	for cluster, want := range map[string]int{"local": 0, "virtual": 1} {
		plan := plans.Default()
		plan.Cluster = cluster
		s := calibrated(t, plan)
		s.subject.System.Election = 2 * s.subject.Budget
		d, source := withoutCluster(t, s), &fakeSource{left: 1}
		d.run(t.Context(), t.Context(), source)
		if err := d.finish(); err != nil || source.observed != want {
			t.Errorf("on the cluster %s %d tests have run, want %d: %v", cluster, source.observed, want, err)
		}
	}
}

func TestTheRulesThatTheBudgetHasLeftAreListed(t *testing.T) {
	for _, c := range []struct {
		isOver   bool
		wantNote string
	}{
		{isOver: true, wantNote: "the budget was too short for 2 rules: " + rules.All[0].Name + " " + rules.All[1].Name},
		{isOver: false, wantNote: ""},
	} {
		t.Run(fmt.Sprintf("isOver=%v", c.isOver), func(t *testing.T) {
			const isDurable = true
			tested := subjecttest.Calibrated(harness.Runner{}, plans.Default(), isDurable)
			tested.OnlyRules = rules.All[:2]
			var out strings.Builder
			s := newSearchOf(Options{Parallel: 1, Out: &out}, tested)
			budget, expire := context.WithCancel(t.Context())
			defer expire()
			if c.isOver {
				tested.Budget = 0
				expire()
			}
			const isListed, hasServed = true, true
			s.driver.rules.EndCalibration(isListed, hasServed)
			s.estimateRules()
			d := withoutCluster(t, s)
			d.run(t.Context(), budget, d.rules)
			if err := d.finish(d.rules); err != nil {
				t.Fatal(err)
			}
			s.conclusion().noteRulesLeft()
			isAboutBudget := func(note string) bool { return strings.Contains(note, "budget") }
			if got := strings.Join(lists.Filter(s.ledger.result.Notes, isAboutBudget), ""); got != c.wantNote {
				t.Errorf("the notes are %q, want %q", got, c.wantNote)
			}
			estimate := strings.Join(strings.Fields(out.String()), " ")
			if !strings.Contains(estimate, "will take about") {
				t.Errorf("the estimate is %q, want a time in it", estimate)
			}
			if strings.Contains(estimate, "the budget may end") != c.isOver {
				t.Errorf("the estimate is %q, want a warning about the budget: %t", estimate, c.isOver)
			}
		})
	}
}
