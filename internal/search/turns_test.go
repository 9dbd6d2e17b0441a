package search

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/sources/cells"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A fakeSource proposes a limited number of tests. For each one it appends its name to order.
type fakeSource struct {
	name  string
	left  int
	order *[]string

	// observed and reported count the calls of Observe and Report.
	observed, reported int
}

func (f *fakeSource) Next() (*trial.Test, error) {
	if f.left == 0 {
		return nil, nil
	}
	f.left--
	*f.order = append(*f.order, f.name)
	return new(trial.Test), nil
}

func (f *fakeSource) Observe(*trial.Outcome) sources.Use {
	f.observed++
	return sources.Discard
}

func (f *fakeSource) Report(*results.Exploration) { f.reported++ }

// withoutCluster changes the driver of s so that it needs no cluster, and returns it. Each test ends at once, and its
// source observes the outcome.
func withoutCluster(t *testing.T, s *search) *driver {
	s.driver.cells = cells.New(s.subject)
	s.driver.runTest = func(_, _ context.Context, test trial.Test) (*trial.Outcome, error) {
		o := subjecttest.Ran(t, "")
		o.Test = test
		return o, nil
	}
	return s.driver
}

func TestEachSourceStartsATestWhenItsTurnIsDueAndItHasOne(t *testing.T) {
	var order []string
	preferred := &fakeSource{name: "preferred", left: 2, order: &order}
	fallback := &fakeSource{name: "fallback", left: 4, order: &order}
	extra := &fakeSource{name: "extra", left: 9, order: &order}
	p := phase{
		continues: func(int) bool { return true },
		main:      []turn{{source: preferred, isDue: oneIn(2)}, {source: fallback, isDue: always}},
		extra:     []turn{{source: extra, isDue: afterRounds(func() int { return 3 })}},
	}
	d := withoutCluster(t, calibrated(t, plans.Default()))
	// The phase is given twice, to show that a source reports only once even if several phases have it.
	if err := d.run(t.Context(), t.Context(), p, p); err != nil {
		t.Fatal(err)
	}
	// Each line is a round. The preferred source is due in every second one, and the extra source in every third.
	want := []string{
		"fallback",
		"preferred",
		"fallback", "extra",
		"preferred",
		"fallback",
		"fallback", "extra", // The preferred source is due, but has no test left.
	}
	if !slices.Equal(order, want) {
		t.Errorf("the sources had the turns %q, want %q", order, want)
	}
	if extra.observed != 2 {
		t.Errorf("the extra source has observed %d tests, want 2", extra.observed)
	}
	if extra.reported != 1 {
		t.Errorf("the extra source has reported %d times, want once", extra.reported)
	}
}

func TestNoScriptBeginsThatTheBudgetWouldEnd(t *testing.T) {
	// One election takes the whole budget. That matters only in real time, because simulated time costs no budget.
	for cluster, wantsTests := range map[string]bool{"local": false, "virtual": true} {
		t.Run(cluster, func(t *testing.T) {
			plan := plans.Default()
			plan.Cluster = cluster
			s := calibrated(t, plan)
			s.subject.System.Election = s.subject.Budget
			var order []string
			source := &fakeSource{left: 1, order: &order}
			p := phase{
				continues: func(int) bool { return true },
				main:      []turn{{source: source, isDue: always, elections: ruleElections}},
			}
			if err := withoutCluster(t, s).run(t.Context(), t.Context(), p); err != nil {
				t.Fatal(err)
			}
			if hasTests := len(order) > 0; hasTests != wantsTests {
				t.Errorf("on the cluster %s a test has begun: %t, want %t", cluster, hasTests, wantsTests)
			}
		})
	}
}

func TestTheDrawnTestsBetweenTheRulesBecomeRarer(t *testing.T) {
	d := calibrated(t, plans.Default()).driver
	var rounds []int
	for round := range 50 {
		if d.isDrawnTestDue(round, len(rounds)) {
			rounds = append(rounds, round)
		}
	}
	// The distance grows by firstRulesPerDrawnTest until it reaches maxRulesPerDrawnTest, which the budget of an hour
	// allows.
	if want := []int{0, 3, 9, 18, 30, 42}; !slices.Equal(rounds, want) {
		t.Errorf("drawn tests follow the rules %v, want %v", rounds, want)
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
			if err := d.run(t.Context(), budget, d.rulesAlone()); err != nil {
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

func TestTheShareOfTheRulesGrowsWithTheBudgetWithoutAJump(t *testing.T) {
	s := calibrated(t, plans.Default())
	last := 1
	for s.subject.Budget = time.Second; s.subject.Budget <= time.Minute; s.subject.Budget += time.Second {
		share := s.driver.rulesPerDrawnTest()
		if share < last || share > last+1 {
			t.Errorf("%s: %d rules for each drawn test, want %d or one more", s.subject.Budget, share, last)
		}
		last = share
	}
}
