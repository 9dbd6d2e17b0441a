package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// unstarted returns a test whose cluster did not start.
func unstarted(t *testing.T, nodes int) *outcome {
	o := ran(t, "")
	o.plan.Nodes = nodes
	o.culprit = sizeCulprit
	o.judgement = &harness.Judgement{Failures: []rundir.Problem{{Kind: rundir.NodeFailed}}}
	return o
}

// concluded records some tests and as many valid ones, and one more.
func concluded(t *testing.T, s *search, tests ...*outcome) (harness.Status, string) {
	s.record(ran(t, ""))
	for _, o := range tests {
		s.record(o)
		s.record(ran(t, ""))
	}
	s.conclude(false)
	return harness.Status(s.result.Status), s.result.Headline
}

func TestASizeThatDoesNotStartIsAvoidedUnlessTheMachineWasOverloaded(t *testing.T) {
	for _, stalled := range []bool{false, true} {
		s, o := calibrated(t, harness.DefaultPlan()), unstarted(t, 1)
		o.wasOverloaded = stalled
		status, headline := concluded(t, s, o)
		if (s.system.MinNodes == 2) == stalled || status != harness.StatusValid || strings.Count(headline, "of 1 node,") != 1 {
			t.Errorf("stalled %t: at least %d nodes: %s", stalled, s.system.MinNodes, headline)
		}
	}
	if _, headline := concluded(t, calibrated(t, harness.DefaultPlan())); strings.Contains(headline, "left out") {
		t.Error(headline)
	}
}

func TestAValueIsBlamedOnlyIfTheClusterStartsWithoutIt(t *testing.T) {
	for _, c := range []struct {
		starts []startValues
		want   string
	}{
		{[]startValues{{"7 nodes", 4}, {"7 nodes", 0}, {"3 nodes", 0}}, "clusters of 7 nodes, with which no test was decided"},
		{[]startValues{{"7 nodes", 0}, {"3 nodes", 0}}, "4 or more Raft groups, which did not start"},
		{[]startValues{{"3 nodes", 0}}, "clusters of 7 nodes or more, which did not start"},
		{nil, "clusters of 7 nodes, with which no test was decided"},
	} {
		s := calibrated(t, harness.DefaultPlan())
		s.reach.starts = map[startValues]bool{{"7 nodes", 4}: false, {"7 nodes", 0}: false, {"3 nodes", 0}: false}
		for _, values := range c.starts {
			s.reach.starts[values] = true
		}
		o := unstarted(t, 7)
		o.culprit = noCulprit
		o.plan.Groups = 4
		if err := s.findCulprit(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if _, headline := concluded(t, s, o); !strings.Contains(headline, c.want) {
			t.Errorf("if %v start: %s", c.starts, headline)
		}
	}
}

func TestAPromisedValueIsNeverAvoided(t *testing.T) {
	withSetting := func() *outcome {
		o := ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
		o.plan.Settings = []string{"batch=0"}
		return o
	}
	withSize := func() *outcome { return unstarted(t, 1) }
	for says, undecided := range map[string]func() *outcome{"batch=0": withSetting, "1 node": withSize} {
		for tests, want := range map[int]harness.Status{1: harness.StatusValid, maxUndecided: harness.StatusUnknown} {
			s := calibrated(t, harness.DefaultPlan())
			s.system.Sizes = []int{1, 3, 5}
			var all []*outcome
			for range tests {
				all = append(all, undecided())
			}
			status, headline := concluded(t, s, all...)
			if status != want || !strings.Contains(headline, says) || s.system.MinNodes > 0 {
				t.Errorf("%d tests with %s: %s: %s", tests, says, status, headline)
			}
		}
	}
}

func TestAFailedStartTestIsAFailure(t *testing.T) {
	o := unstarted(t, 1)
	o.role = startTest
	o.accuseOfNoStart()
	s := calibrated(t, harness.DefaultPlan())
	if status, _ := concluded(t, s, o); status != harness.StatusInvalid || !strings.HasSuffix(s.result.Failures[0].Title, "1 node") {
		t.Errorf("%+v", s.result)
	}
}

func TestValuesAreMadeSmallerOnlyIfTheHarnessWorked(t *testing.T) {
	for _, problems := range [][]rundir.Problem{nil, {{Kind: rundir.HarnessFailed}}} {
		s := calibrated(t, harness.DefaultPlan())
		s.system.MaxValueSize = 1 << 20
		o := ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
		o.plan.ValueSize = 1 << 20
		o.judgement.Failures = problems
		_, headline := concluded(t, s, o)
		if want := problems == nil; s.system.MaxValueSize < 1<<20 != want || strings.Contains(headline, "values above") != want {
			t.Errorf("%v: up to %d bytes: %s", problems, s.system.MaxValueSize, headline)
		}
	}
}

func TestASearchDrawsEachDeclaredSizeAndNoOther(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.system.Sizes = []int{1, 4, 9}
	seen := make(map[int]bool)
	for range 16 {
		next, err := s.draw()
		if err != nil {
			t.Fatal(err)
		}
		seen[next.plan.Nodes] = true
	}
	if len(seen) != 3 || !seen[1] || !seen[4] || !seen[9] {
		t.Error(seen)
	}
}
