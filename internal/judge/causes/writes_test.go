package causes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// missed returns a run in which n1 acknowledges a write of 7 at 5 s, which a read on n2 misses at 10 s.
func missed(history ...histories.Event) *Run {
	violations := stale("n2")
	violations[0].Core[0] = histories.Operation{
		F: "write", Node: "n1", Type: histories.OK, Input: histories.Int(7), Call: 4 * time.Second, Return: 5 * time.Second,
	}
	return &Run{
		Nodes: []string{"n1", "n2", "n3"}, Violations: violations, History: history,
		Faults: histories.FaultEffects{
			"kill":          {Process: histories.ProcessEnded, Silences: true},
			"power-failure": {Process: histories.ProcessEnded, Silences: true},
		},
		TimeOf: func(v invariants.Violation) time.Duration { return v.At },
	}
}

// readOfSeven is a later read that returns the value of that write.
var readOfSeven = []histories.Event{
	{Time: 11 * time.Second, Type: histories.Invoke, F: "read", Node: "n3"},
	{Time: 11 * time.Second, Type: histories.OK, F: "read", Node: "n3", Value: histories.Int(7)},
}

func fault(second time.Duration, name, lost string, nodes ...string) histories.Event {
	f := &histories.Fault{Name: name, Phase: histories.TookEffect, Nodes: nodes}
	if lost != "" {
		f.Params = map[string]string{"lost": lost}
	}
	return histories.Event{Time: second * time.Second, Process: histories.Nemesis, Fault: f}
}

func TestAMissingFsyncIsSuggestedIfAWriteVanishesInAPowerFailure(t *testing.T) {
	failure := fault(6, "power-failure", "", "n1", "n2", "n3")
	with := func(r *Run, e checkers.Evidence) *Run {
		r.Results = invalid(e)
		return r
	}
	termFell := func(second time.Duration, traced ...string) checkers.Evidence {
		return &checkers.InvariantsEvidence{Nodes: traced, Report: invariants.Report{Violations: []invariants.Violation{
			{Invariant: invariants.TermMonotone, Node: "n1", At: second * time.Second},
		}}}
	}
	probe := histories.Event{
		Time: time.Minute, Process: histories.Observer, F: histories.Probed, Key: histories.WriteKept, Error: "missing",
	}
	for name, c := range map[string]struct {
		run  *Run
		sure string // empty: the cause is another one
	}{
		"all nodes lost power":      {missed(failure), "likely"},
		"one node lost power":       {missed(fault(6, "kill-at", "", "n1")), "possible"},
		"the terms were lost too":   {with(missed(failure), termFell(7)), "likely"},
		"two leaders afterwards":    {with(missed(failure), &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{}}}), "likely"},
		"the first write is gone":   {&Run{Nodes: []string{"n1"}, History: []histories.Event{failure, probe}}, "likely"},
		"only a kill":               {missed(fault(6, "kill", "", "n1", "n2", "n3")), ""},
		"a kill that loses nothing": {missed(fault(6, "kill-at", "none", "n1")), ""},
		"before the write":          {missed(fault(2, "power-failure", "", "n1", "n2", "n3")), ""},
		"after the read":            {missed(fault(12, "power-failure", "", "n1", "n2", "n3")), ""},
		"the value is read later":   {missed(append([]histories.Event{failure}, readOfSeven...)...), ""},
		"a term fell before":        {with(missed(failure), termFell(3)), ""},
		"the traces know more":      {with(missed(failure), termFell(7, "n1")), ""},
	} {
		got := c.run.Likely()
		if strings.Contains(got.Text, "fsync were missing") != (c.sure != "") || !strings.HasPrefix(degreeOf(got), c.sure) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	for second, suggested := range map[time.Duration]bool{7: true, 3: false} {
		r := with(missed(failure), termFell(second))
		r.Violations = nil
		if got := r.Likely(); (got.Place.Aspects&UnsyncedVote != 0) != suggested {
			t.Errorf("a term that falls at %d s: %+v", second, got)
		}
	}
}

// n1 may have stepped down long before its next poll, and have passed the write on.
func TestALateStatusDoesNotMakeANodeADeposedLeader(t *testing.T) {
	got := missed(status(1, "n1", "leader", 1), status(3, "n2", "leader", 2)).Likely()
	if got.Node == "n1" || strings.Contains(got.Text, "term 1") {
		t.Errorf("the cause is %+v", got)
	}
}

func TestACauseGivesAdviceOnlyIfTheEvidencePointsThere(t *testing.T) {
	different := invalid(&checkers.AgreementEvidence{Differences: []checkers.Difference{
		{Part: "keys", Held: map[string][]string{"a": {"n1"}, "b": {"n2"}}},
	}})
	traced := append(slices.Clone(different), checkers.Result{
		Verdict: checkers.Valid, Evidence: &checkers.InvariantsEvidence{Nodes: []string{"n1", "n2"}},
	})
	oneLeader := []histories.Event{status(1, "n1", "leader", 1)}
	twoLeaders := []histories.Event{status(1, "n1", "leader", 1), status(7, "n2", "leader", 2)}
	for name, c := range map[string]struct {
		run  *Run
		text string
		part Part
	}{
		"different states under one leader":    {&Run{Results: different, History: oneLeader}, "diverged", Determinism},
		"different states with correct traces": {&Run{Results: traced, History: twoLeaders}, "diverged", Determinism},
		"different states after an election":   {&Run{Results: different, History: twoLeaders}, "diverged", 0},
		"different states without a status":    {&Run{Results: different}, "diverged", 0},
	} {
		got := c.run.Likely()
		if !strings.Contains(got.Text, c.text) || got.Place.Part != c.part {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAFailedWriteThatTookEffectNamesEachNodeThatReceivedIt(t *testing.T) {
	for first, want := range map[error]string{
		&histories.NotLeader{Answer: "307"}: "likely: turned away by n2 (not the leader: 307)",
		histories.ErrNotSent:                "proven: the write of 7 ended with a definite failure on n3",
	} {
		failure := histories.Event{Index: 1, Type: histories.Fail, F: "write", Node: "n3"}
		failure.SetEarlier([]histories.Attempt{histories.AttemptOf("n2", first)})
		run := Run{
			History:    []histories.Event{{F: "write", Node: "n2", Value: histories.Int(7)}, failure},
			Violations: []checkers.Violation{{Core: []histories.Operation{{F: "read", Node: "n3", Output: histories.Int(7)}}}},
		}
		certainty, text, _ := strings.Cut(want, ": ")
		if c := run.Likely(); !strings.HasPrefix(degreeOf(c), certainty) || !strings.Contains(c.Text, text) {
			t.Errorf("after %v: %+v", first, c)
		}
	}
}
