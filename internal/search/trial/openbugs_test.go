package trial

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func violating(i invariants.Invariant, events ...invariants.Event) checkers.Result {
	report := invariants.Report{Violations: []invariants.Violation{{Invariant: i, Events: events}}}
	evidence := &checkers.InvariantsEvidence{Report: report}
	return checkers.Result{Checker: "raft-invariants", Verdict: checkers.Invalid, Evidence: evidence}
}

func withLostHook(cause string, judged ...checkers.Result) *Outcome {
	counts := lists.Map(shipped.OfLibraries(), func(e known.Entry) known.Count { return known.Count{Entry: e} })
	return &Outcome{
		Judgement: &rundir.Judgement{Results: judged, Known: counts}, Run: new(results.Run),
		Facts: rundir.Facts{Program: &rundir.Program{LostChecks: []string{cause}}},
	}
}

func TestALostHookCastsDoubtOnlyOnWhatItsBugCanCause(t *testing.T) {
	const (
		lateSnapshot = "hashicorp-raft-late-snapshot"
		stuck        = "hashicorp-raft-612"
		verify       = "hashicorp-raft-verify-leader"
		oldAddress   = "hashicorp-raft-old-address"
	)
	boot := invariants.Event{Kind: invariants.Boot, Node: "n1"}
	var (
		twoLeaders = violating(invariants.ElectionSafety, boot)
		twoVotes   = violating(invariants.OneVote, boot)
		lostVote   = violating(invariants.Durability, boot, invariants.Event{Kind: invariants.VotePersist, Candidate: "n2"})
		lostEntry  = violating(invariants.Durability, boot, invariants.Event{Kind: invariants.AckSend, Index: 3})
		outage     = checkers.Result{Checker: "liveness", Verdict: checkers.Invalid, Timed: true}
		staleRead  = checkers.Result{Checker: "set", Verdict: checkers.Invalid, Evidence: &checkers.FindingsEvidence{
			Violations: []checkers.Violation{{Kind: "stale read"}},
		}}
	)
	for name, c := range map[string]struct {
		lost      string
		judged    []checkers.Result
		isDoubted bool
	}{
		"a late snapshot can lose an entry":          {lateSnapshot, []checkers.Result{lostEntry}, true},
		"it can stop the cluster too":                {lateSnapshot, []checkers.Result{lostEntry, outage}, true},
		"it loses no vote":                           {lateSnapshot, []checkers.Result{lostVote}, false},
		"it causes no second vote":                   {lateSnapshot, []checkers.Result{twoVotes}, false},
		"it does not hide two leaders behind a read": {lateSnapshot, []checkers.Result{staleRead, twoLeaders}, false},
		"a stuck pipeline is an outage":              {stuck, []checkers.Result{outage}, true},
		"it gives no wrong answer":                   {stuck, []checkers.Result{staleRead}, false},
		"VerifyLeader allows a stale read":           {verify, []checkers.Result{staleRead}, true},
		"it damages no log":                          {verify, []checkers.Result{lostEntry}, false},
		"a miscounted vote can elect two leaders":    {oldAddress, []checkers.Result{twoLeaders}, true},
	} {
		o := withLostHook(c.lost, c.judged...)
		if got := o.SuspectedEntries(); (len(got) == 1) != c.isDoubted {
			t.Errorf("%s: the suspected entries are %v", name, got)
		}
		if want := slices.ContainsFunc(c.judged, func(r checkers.Result) bool {
			return r.Evidence == twoLeaders.Evidence
		}); o.HasTwoLeaders() != want {
			t.Errorf("%s: HasTwoLeaders is %t", name, !want)
		}
	}
}

func TestEveryOpenBugOfALibrarySaysWhatItCanCause(t *testing.T) {
	for _, cause := range shipped.OfLibraries().Causes() {
		if openbugs.HarmOf(cause) == 0 {
			t.Error(cause)
		}
	}
}
