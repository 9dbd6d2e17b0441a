package service

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestLivenessIsJudgedIfOnlyTheSystemStallsHealing(t *testing.T) {
	stalled := func(pending ...string) histories.Fault { return histories.Fault{Stalled: true, Pending: pending} }
	for name, c := range map[string]struct {
		stuck           []histories.Fault
		silent, accused string
		want            checkers.Verdict
	}{
		"all run":                   {[]histories.Fault{stalled()}, "n2", "n2", checkers.Invalid},
		"all answer at last":        {[]histories.Fault{stalled()}, "", "", checkers.Valid},
		"an agent failed too":       {[]histories.Fault{stalled(), {}}, "n2", "", checkers.Unknown},
		"a removed node is silent":  {[]histories.Fault{stalled("n4")}, "n4", "", checkers.Unknown},
		"a majority is silent":      {[]histories.Fault{stalled("n4")}, "n1 n2 n3 n4", "n1 n2 n3", checkers.Invalid},
		"half of the nodes are out": {[]histories.Fault{stalled("n3"), stalled("n4")}, "n1 n2 n3 n4", "", checkers.Unknown},
	} {
		run := &checkers.Run{Nodes: []string{"n1", "n2", "n3", "n4"}}
		for i, fault := range c.stuck {
			fault.ID, fault.Name, fault.Phase = i+1, "remove", histories.Stuck
			run.History = append(run.History, histories.Event{Process: histories.Nemesis, Fault: &fault})
		}
		for i, node := range run.Nodes {
			read := histories.Event{Process: i, Node: node, Type: histories.Invoke, Final: true, Time: time.Second}
			run.History = append(run.History, read)
			if read.Type = histories.OK; !strings.Contains(c.silent, node) {
				run.History = append(run.History, read)
			}
		}
		run.History = append(run.History, histories.Event{Process: histories.Observer, Time: time.Minute})
		got := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), run)
		silent := got.Evidence.(*checkers.LivenessEvidence).Silent
		if got.Verdict != c.want || c.want == checkers.Invalid && !slices.Equal(silent, strings.Fields(c.accused)) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}
