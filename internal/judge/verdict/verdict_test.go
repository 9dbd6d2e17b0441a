package verdict

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestAViolationOutranksAHarnessFailureWhichOutranksUnknown(t *testing.T) {
	for _, c := range []struct {
		verdict checkers.Verdict
		failed  bool
		want    rundir.Status
	}{
		{checkers.Valid, false, rundir.StatusValid},
		{checkers.Unknown, false, rundir.StatusUnknown},
		{checkers.Invalid, false, rundir.StatusInvalid},
		{checkers.Valid, true, rundir.StatusFailed},
		{checkers.Unknown, true, rundir.StatusFailed},
		{checkers.Invalid, true, rundir.StatusInvalid},
	} {
		if got := statusOf(c.verdict, c.failed); got != c.want {
			t.Errorf("%s, harness failed %t: %s, want %s", c.verdict, c.failed, got, c.want)
		}
	}
}

func TestAValidRunSaysWhatItCouldNotCheck(t *testing.T) {
	checked := checkers.Result{Checker: "linearizability", Verdict: checkers.Valid}
	incomplete := []checkers.Result{
		checked,
		{Checker: "sessions", Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedRevisions},
		{Checker: "raft-invariants", Verdict: checkers.Valid, Needs: "traces of mine"},
		{Checker: "revisions", Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedRevisions},
		{Checker: "mine", Verdict: checkers.Valid, Summary: checkers.NotChecked + "no input"},
	}
	for want, results := range map[string][]checkers.Result{
		"": {checked, {Checker: "quorum-serves", Verdict: checkers.Valid, Skip: true, Needs: checkers.NeedLongerFaults}},
		"not checked: sessions, revisions, which would need " + checkers.NeedRevisions.Advice() +
			"; part of raft-invariants, which would need traces of mine; mine": incomplete,
	} {
		j := &rundir.Judgement{Results: results}
		if Conclude(j); j.Status != rundir.StatusValid || strings.Join(j.Notes, "\n") != want {
			t.Errorf("%s with the notes %q, want %q", j.Verdict, j.Notes, want)
		}
	}
}
