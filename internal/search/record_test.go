package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestASearchKeepsAndNamesTheFirstRunOfEachKindOfWarning(t *testing.T) {
	s := calibrated(t, plans.Default())
	// A first run is kept as an example whatever its warnings are, so tests without warnings come first.
	s.ledger.record(subjecttest.Ran(t, ""))
	s.ledger.record(subjecttest.Ran(t, ""))
	// The cases are consecutive tests of one search.
	for i, c := range []struct {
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
		if got := files.Exists(o.Run.Dir); got != c.isKept {
			t.Errorf("test %d (%s): the run is kept: %t, want %t", i, c.kind, got, c.isKept)
		}
		if isNamed != c.isKept {
			t.Errorf("test %d (%s): the notes are %q, want its report in them: %t", i, c.kind, s.ledger.result.Notes, c.isKept)
		}
	}
}

func TestUndecidedTestsWithAKnownFindingDoNotHideOneWithout(t *testing.T) {
	s := calibrated(t, plans.Default())
	// The same checker leaves three tests undecided. The first two have met a known finding, and the last one has not.
	for _, findings := range []int{1, 1, 0} {
		o := subjecttest.Ran(t, "")
		o.Judgement.Results = append(o.Judgement.Results, checkers.Result{Checker: "sessions", Verdict: checkers.Unknown})
		o.Judgement.Known = []known.Count{{Kind: known.Outage, Count: findings}}
		s.ledger.record(o)
	}
	var got []string
	for _, group := range s.ledger.result.Undecided {
		got = append(got, group.Reason)
	}
	if want := []string{"sessions after a known finding", "sessions"}; !slices.Equal(got, want) {
		t.Errorf("the reasons are %q, want %q", got, want)
	}
}
