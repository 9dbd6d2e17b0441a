package search

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// unstarted returns a test whose cluster did not start.
func unstarted(t *testing.T, nodes int) *trial.Outcome {
	o := subjecttest.Ran(t, "")
	o.Plan.Nodes = nodes
	o.Culprit = trial.SizeCulprit
	o.Judgement = &harness.Judgement{Failures: []rundir.Problem{{Kind: rundir.NodeFailed}}}
	return o
}

// concluded records the tests among a majority of valid ones, and returns the status and the headline of the search.
func concluded(t *testing.T, s *search, tests ...*trial.Outcome) (harness.Status, string) {
	s.ledger.record(subjecttest.Ran(t, ""))
	for _, o := range tests {
		s.ledger.record(o)
		s.ledger.record(subjecttest.Ran(t, ""))
	}
	s.conclusion().conclude(false)
	return harness.Status(s.ledger.result.Status), s.ledger.result.Headline
}

func TestASizeThatDoesNotStartIsAvoidedUnlessTheMachineWasOverloaded(t *testing.T) {
	for _, wasOverloaded := range []bool{false, true} {
		t.Run(fmt.Sprintf("wasOverloaded=%v", wasOverloaded), func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			o := unstarted(t, 1)
			o.WasOverloaded = wasOverloaded
			status, headline := concluded(t, s, o)
			if isAvoided := s.subject.System.MinNodes == 2; isAvoided == wasOverloaded {
				t.Errorf("overloaded %t: the size is avoided: %t, want %t", wasOverloaded, isAvoided, !wasOverloaded)
			}
			if status != harness.StatusValid || strings.Count(headline, "of 1 node,") != 1 {
				t.Errorf("overloaded %t: got %s and %q, want a valid search that names the size once",
					wasOverloaded, status, headline)
			}
		})
	}
	if _, headline := concluded(t, calibrated(t, harness.DefaultPlan())); strings.Contains(headline, "left out") {
		t.Errorf("the headline is %q, want nothing left out", headline)
	}
}

func TestAValueIsBlamedOnlyIfTheClusterStartsWithoutIt(t *testing.T) {
	usual := startValues{sizeAndSettings: "3 nodes"}
	large := startValues{sizeAndSettings: "7 nodes"}
	withGroups := startValues{sizeAndSettings: "7 nodes", groups: 4}
	for _, c := range []struct {
		starts []startValues
		want   string
	}{
		{[]startValues{withGroups, large, usual}, "clusters of 7 nodes, with which no test was decided"},
		{[]startValues{large, usual}, "4 or more Raft groups, which did not start"},
		{[]startValues{usual}, "clusters of 7 nodes or more, which did not start"},
		{nil, "clusters of 7 nodes, with which no test was decided"},
	} {
		t.Run(c.want, func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			s.ledger.reach.starts = map[startValues]bool{withGroups: false, large: false, usual: false}
			for _, values := range c.starts {
				s.ledger.reach.starts[values] = true
			}
			o := unstarted(t, 7)
			o.Culprit = trial.NoCulprit
			o.Plan.Groups = 4
			if err := s.runner.findCulprit(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			if _, headline := concluded(t, s, o); !strings.Contains(headline, c.want) {
				t.Errorf("if %v start, the headline is %q, want %q", c.starts, headline, c.want)
			}
		})
	}
}

func TestAPromisedValueIsNeverAvoided(t *testing.T) {
	withSetting := func() *trial.Outcome {
		o := subjecttest.Ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
		o.Plan.Settings = []string{"batch=0"}
		return o
	}
	withSize := func() *trial.Outcome { return unstarted(t, 1) }
	for says, undecided := range map[string]func() *trial.Outcome{"batch=0": withSetting, "1 node": withSize} {
		t.Run(says, func(t *testing.T) {
			for tests, want := range map[int]harness.Status{1: harness.StatusValid, maxUndecided: harness.StatusUnknown} {
				s := calibrated(t, harness.DefaultPlan())
				s.subject.System.Sizes = []int{1, 3, 5}
				var all []*trial.Outcome
				for range tests {
					all = append(all, undecided())
				}
				status, headline := concluded(t, s, all...)
				if status != want || !strings.Contains(headline, says) || s.subject.System.MinNodes > 0 {
					t.Errorf("%d tests with %s give %s and %q, want %s and the value named", tests, says, status, headline, want)
				}
			}
		})
	}
}

func TestAFailedStartTestIsAFailure(t *testing.T) {
	o := unstarted(t, 1)
	o.Role = trial.StartTest
	o.AccuseOfNoStart()
	s := calibrated(t, harness.DefaultPlan())
	status, _ := concluded(t, s, o)
	if status != harness.StatusInvalid || !strings.HasSuffix(s.ledger.result.Failures[0].Title, "1 node") {
		t.Errorf("the result is %+v, want a failure that names 1 node", s.ledger.result)
	}
}

func TestValuesAreMadeSmallerOnlyIfTheHarnessWorked(t *testing.T) {
	for _, problems := range [][]rundir.Problem{nil, {{Kind: rundir.HarnessFailed}}} {
		t.Run(fmt.Sprintf("problems=%d", len(problems)), func(t *testing.T) {
			s := calibrated(t, harness.DefaultPlan())
			s.subject.System.MaxValueSize = 1 << 20
			o := subjecttest.Ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
			o.Plan.ValueSize = 1 << 20
			o.Judgement.Failures = problems
			_, headline := concluded(t, s, o)
			want := problems == nil
			isLowered := s.subject.System.MaxValueSize < 1<<20
			if isLowered != want || strings.Contains(headline, "values above") != want {
				t.Errorf("after %v, values have up to %d bytes and the headline is %q, want smaller values: %t",
					problems, s.subject.System.MaxValueSize, headline, want)
			}
		})
	}
}
