package search

import (
	"fmt"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// unstarted returns a test whose cluster did not start because of its number of nodes.
func unstarted(t *testing.T, nodes int) *trial.Outcome {
	t.Helper()
	o := subjecttest.Ran(t, "")
	o.Plan.Nodes = nodes
	o.Culprit = trial.SizeCulprit
	o.Judgement = &rundir.Judgement{Failures: []rundir.Problem{{Kind: rundir.NodeFailed}}}
	return o
}

// concluded records the tests, and returns the status and the headline of the search. It adds a majority of valid
// tests, so that the search is not unknown merely because most of its tests are undecided.
func concluded(t *testing.T, s *search, tests ...*trial.Outcome) (rundir.Status, string) {
	t.Helper()
	s.ledger.record(subjecttest.Ran(t, ""))
	for _, o := range tests {
		s.ledger.record(o)
		s.ledger.record(subjecttest.Ran(t, ""))
	}
	s.conclusion().conclude(false)
	return rundir.Status(s.ledger.result.Status), s.ledger.result.Headline
}

func TestASizeThatDoesNotStartIsAvoidedUnlessTheMachineWasOverloaded(t *testing.T) {
	for _, wasOverloaded := range []bool{false, true} {
		t.Run(fmt.Sprintf("wasOverloaded=%v", wasOverloaded), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			o := unstarted(t, 1)
			o.WasOverloaded = wasOverloaded
			status, headline := concluded(t, s, o)
			if isAvoided := s.subject.System.MinNodes == 2; isAvoided == wasOverloaded {
				t.Errorf("overloaded %t: the size is avoided: %t, want %t", wasOverloaded, isAvoided, !wasOverloaded)
			}
			if status != rundir.StatusValid {
				t.Errorf("the status is %s, want %s", status, rundir.StatusValid)
			}
			if got := strings.Count(headline, "of 1 node,"); got != 1 {
				t.Errorf("the headline %q names the size %d times, want once", headline, got)
			}
		})
	}
}

func TestNothingIsLeftOutIfEveryTestPasses(t *testing.T) {
	if _, headline := concluded(t, calibrated(t, plans.Default())); strings.Contains(headline, "left out") {
		t.Errorf("the headline is %q, want nothing left out", headline)
	}
}

func TestAValueIsBlamedOnlyIfTheClusterStartsWithoutIt(t *testing.T) {
	usual := startValues{sizeAndSettings: "3 nodes"}
	large := startValues{sizeAndSettings: "7 nodes"}
	withGroups := startValues{sizeAndSettings: "7 nodes", groups: 4}
	for _, c := range []struct {
		name   string
		starts []startValues
		want   string
	}{
		{"all start", []startValues{withGroups, large, usual}, "clusters of 7 nodes, with which no test was decided"},
		{"the groups fail", []startValues{large, usual}, "4 or more Raft groups, which did not start"},
		{"the size fails", []startValues{usual}, "clusters of 7 nodes or more, which did not start"},
		{"none starts", nil, "clusters of 7 nodes, with which no test was decided"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := calibrated(t, plans.Default())
			// It is already known for all values whether they start, so findCulprit needs no cluster.
			s.ledger.reach.starts = map[startValues]bool{withGroups: false, large: false, usual: false}
			for _, values := range c.starts {
				s.ledger.reach.starts[values] = true
			}
			o := unstarted(t, 7)
			o.Culprit = trial.NoCulprit
			o.Plan.Groups = 4
			s.driver.findCulprit(t.Context(), o, func() {})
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
	for _, c := range []struct {
		value     string
		undecided func() *trial.Outcome
		tests     int
		want      rundir.Status
	}{
		{value: "batch=0", undecided: withSetting, tests: 1, want: rundir.StatusValid},
		{value: "batch=0", undecided: withSetting, tests: maxUndecided, want: rundir.StatusUnknown},
		{value: "1 node", undecided: withSize, tests: 1, want: rundir.StatusValid},
		{value: "1 node", undecided: withSize, tests: maxUndecided, want: rundir.StatusUnknown},
	} {
		t.Run(fmt.Sprintf("%s,tests=%d", c.value, c.tests), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.System.Sizes = []int{1, 3, 5}
			var all []*trial.Outcome
			for range c.tests {
				all = append(all, c.undecided())
			}
			status, headline := concluded(t, s, all...)
			if status != c.want {
				t.Errorf("the status is %s, want %s", status, c.want)
			}
			if !strings.Contains(headline, c.value) {
				t.Errorf("the headline is %q, want %q in it", headline, c.value)
			}
			if got := s.subject.System.MinNodes; got != 0 {
				t.Errorf("MinNodes is %d, want 0", got)
			}
		})
	}
}

func TestAFailedStartTestIsAFailure(t *testing.T) {
	o := unstarted(t, 1)
	o.Role = trial.StartTest
	o.AccuseOfNoStart()
	s := calibrated(t, plans.Default())
	status, _ := concluded(t, s, o)
	if status != rundir.StatusInvalid {
		t.Fatalf("the status is %s, want %s", status, rundir.StatusInvalid)
	}
	if got, want := s.ledger.result.Failures[0].Title, "1 node"; !strings.HasSuffix(got, want) {
		t.Errorf("the title is %q, want it to end in %q", got, want)
	}
}

func TestValuesAreMadeSmallerOnlyIfTheHarnessWorked(t *testing.T) {
	const size = 1 << 20
	for _, problems := range [][]rundir.Problem{nil, {{Kind: rundir.HarnessFailed}}} {
		t.Run(fmt.Sprintf("problems=%d", len(problems)), func(t *testing.T) {
			s := calibrated(t, plans.Default())
			s.subject.System.MaxValueSize = size
			o := subjecttest.Ran(t, "", checkers.Result{Checker: "statistics", Verdict: checkers.Unknown})
			o.Plan.ValueSize = size
			o.Judgement.Failures = problems
			_, headline := concluded(t, s, o)
			want := problems == nil
			if got := s.subject.System.MaxValueSize; (got < size) != want {
				t.Errorf("values have up to %d bytes, want less than %d: %t", got, size, want)
			}
			if strings.Contains(headline, "values above") != want {
				t.Errorf("the headline is %q, want it to name the large values: %t", headline, want)
			}
		})
	}
}
