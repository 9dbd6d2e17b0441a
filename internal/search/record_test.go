package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestASearchKeepsAndNamesTheFirstRunOfEachKindOfWarning(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	// These runs are kept as examples.
	s.ledger.record(subjecttest.Ran(t, ""))
	s.ledger.record(subjecttest.Ran(t, ""))
	for _, c := range []struct {
		kind   string
		isKept bool
	}{
		{kind: "members", isKept: true},
		{kind: "members", isKept: false},
		{kind: "stall", isKept: true},
	} {
		o := subjecttest.Ran(t, "")
		o.Judgement.Warnings = []rundir.Warning{{Kind: c.kind, Text: "something is alarming"}}
		s.ledger.record(o)
		isNamed := strings.Contains(strings.Join(s.ledger.result.Notes, "\n"), o.Report())
		if files.Exists(o.Run.Dir) != c.isKept || isNamed != c.isKept {
			t.Errorf("%+v: the run exists: %t, and the notes are %q, want it kept and named: %t",
				c, files.Exists(o.Run.Dir), s.ledger.result.Notes, c.isKept)
		}
	}
}

func TestUndecidedTestsWithAKnownFindingDoNotHideOneWithout(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	for _, findings := range []int{1, 1, 0} {
		o := subjecttest.Ran(t, "")
		o.Judgement.Results = append(o.Judgement.Results, checkers.Result{Checker: "sessions", Verdict: checkers.Unknown})
		o.Judgement.Known = []known.Count{{Entry: known.Entry{Kind: known.Outage}, Count: findings}}
		s.ledger.record(o)
	}
	groups := s.ledger.result.Undecided
	if len(groups) != 2 || groups[0].Reason != "sessions after a known finding" || groups[1].Reason != "sessions" {
		t.Errorf("the groups are %+v, want one with a known finding and one without", groups)
	}
}
