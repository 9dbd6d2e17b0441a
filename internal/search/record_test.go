package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestASearchKeepsAndNamesTheFirstRunOfEachKindOfWarning(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	// These runs are kept as examples.
	s.record(ran(t, ""))
	s.record(ran(t, ""))
	for _, c := range []struct {
		kind   string
		isKept bool
	}{{"members", true}, {"members", false}, {"stall", true}} {
		o := ran(t, "")
		o.judgement.Warnings = []rundir.Warning{{Kind: c.kind, Text: "something is alarming"}}
		s.record(o)
		isNamed := strings.Contains(strings.Join(s.result.Notes, "\n"), o.report())
		if files.Exists(o.run.Dir) != c.isKept || isNamed != c.isKept {
			t.Errorf("%+v: the run exists: %t, and the notes are %q", c, files.Exists(o.run.Dir), s.result.Notes)
		}
	}
}

func TestUndecidedTestsWithAKnownFindingDoNotHideOneWithout(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	for _, findings := range []int{1, 1, 0} {
		o := ran(t, "")
		o.judgement.Results = append(o.judgement.Results, checkers.Result{Checker: "sessions", Verdict: checkers.Unknown})
		o.judgement.Known = []known.Count{{Entry: known.Entry{Kind: known.Outage}, Count: findings}}
		s.record(o)
	}
	groups := s.result.Undecided
	if len(groups) != 2 || groups[0].Reason != "sessions after a known finding" || groups[1].Reason != "sessions" {
		t.Errorf("the groups are %+v", groups)
	}
}
