package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/baseline"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

func TestAFailureIsNewOrAnOpenBugOnlyIfTheReleaseShowsIt(t *testing.T) {
	judged := func(verdict checkers.Verdict, met ...known.Count) *trial.Outcome {
		results := []checkers.Result{{Checker: "linearizable", Verdict: verdict}}
		return &trial.Outcome{Judgement: &harness.Judgement{Results: results, Known: met}, Run: new(reports.Run)}
	}
	passed, excused := judged(checkers.Valid), judged(checkers.Valid, known.Count{Count: 1})
	variants := func(all, inCopy, inRelease int) baseline.Evidence {
		return baseline.Evidence{Repeated: 1, Variants: all, InCopy: inCopy, InRelease: inRelease}
	}
	shared := baseline.Evidence{Repeated: 1, Shared: 1}
	for _, c := range []struct {
		origin
		want                   string
		isViolation, isOpenBug bool
	}{
		{origin{Evidence: shared}, "fails the same test in the same way, so this bug is not new", true, false},
		{origin{Evidence: shared, excused: 1}, "whose hook is lost", false, true},
		{origin{Evidence: variants(7, 7, 0), same: passed}, "so this bug is new", true, false},
		{origin{Evidence: variants(7, 7, 0), same: excused}, "so this bug is new", true, false},
		{origin{Evidence: variants(20, 2, 1), same: passed}, "probably not new", true, false},
		{origin{Evidence: variants(9, 4, 3), same: passed, excused: 3}, "is not new: it is", false, true},
		{origin{Evidence: variants(20, 9, 3), same: passed, excused: 3}, "undecided", false, false},
		{origin{Evidence: variants(20, 1, 1), same: passed, excused: 1}, "undecided", false, false},
		{origin{Evidence: variants(20, 1, 0), same: excused}, "too few failures, so it is undecided", false, false},
		{origin{Evidence: variants(0, 0, 0), same: judged(checkers.Unknown)}, "no time for variants", false, false},
		{origin{Evidence: variants(20, 0, 0), same: judged(checkers.Invalid)}, "in another way", false, false},
	} {
		got := c.String()
		if !strings.Contains(got, c.want) || c.origin.isViolation() != c.isViolation || c.origin.isOpenBug() != c.isOpenBug {
			t.Errorf("%q, want %q, as a violation: %t, as an open bug: %t", got, c.want, c.isViolation, c.isOpenBug)
		}
	}
}

func TestOnlyAnEntryWhoseHookIsLostIsUnrecognized(t *testing.T) {
	entries := known.List{{Cause: "misplaced"}, {Cause: "panicked"}, {Cause: "placed"}, {Kind: known.Outage}}
	counts := lists.Map(entries, func(e known.Entry) known.Count { return known.Count{Entry: e} })
	panicked := histories.Event{Process: histories.Observer, F: known.LossEvent, Key: "panicked"}
	o := &trial.Outcome{
		Judgement: &harness.Judgement{Known: counts},
		Facts:     harness.Facts{Program: &rundir.Program{LostChecks: []string{"misplaced", "membership (I15)"}}},
		Run:       &reports.Run{History: []histories.Event{panicked}},
	}
	if got := o.UnrecognizedEntries(); !slices.Equal(got, entries[:2]) {
		t.Errorf("%v", got)
	}
}
