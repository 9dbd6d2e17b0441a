package coverage

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// coveredRun has two partitions, of which one leaves the leader in a minority, and a kill of
// the leader.
func coveredRun() []histories.Event {
	at := func(seconds int) time.Duration { return time.Duration(seconds) * time.Second }
	fault := func(t int, id int, name string, phase histories.Phase, side string, nodes ...string) histories.Event {
		return histories.Event{Time: at(t), Process: histories.Nemesis, Type: histories.Info, Fault: &histories.Fault{
			ID: id, Name: name, Phase: phase, Nodes: nodes, Leader: "n1", Side: side, Proof: []string{"seen"}, Params: map[string]string{"kind": "halves"},
		}}
	}
	op := func(t, process int, what histories.Type) histories.Event {
		return histories.Event{Time: at(t), Process: process, Type: what, F: "read"}
	}
	return []histories.Event{
		op(0, 0, histories.Invoke), op(0, 1, histories.Invoke),
		fault(1, 1, "partition", histories.TookEffect, "minority", "n1", "n2"),
		op(2, 0, histories.OK), op(2, 0, histories.Invoke),
		fault(4, 1, "partition", histories.Heal, "minority", "n1", "n2"),
		op(5, 0, histories.OK), op(5, 1, histories.Info),
		fault(6, 2, "partition", histories.TookEffect, "majority", "n4"),
		fault(8, 2, "partition", histories.Heal, "majority", "n4"),
		fault(9, 3, "kill", histories.TookEffect, "", "n1"),
		fault(9, 3, "kill", histories.Heal, "", "n1"),
	}
}

func TestWhatARunCoveredIsMeasured(t *testing.T) {
	got := (&Coverage{}).Check(context.Background(), &checkers.Run{History: coveredRun()})
	want := []checkers.FaultCoverage{
		{Name: "partition", Landed: 2, OnLeader: 1, LeaderInMinority: 1, LeaderInMajority: 1, InForce: 5 * time.Second, InFlight: 2, During: 3},
		{Name: "kill", Landed: 1, OnLeader: 1},
	}
	if got.Verdict != checkers.Valid || !cmp.Equal(checkers.Find[*checkers.CoverageEvidence](got).Faults, want) {
		t.Errorf("%+v: %s", got, cmp.Diff(want, checkers.Find[*checkers.CoverageEvidence](got).Faults))
	}
	if !strings.HasPrefix(got.Summary, "partition 2× (5.0 s until") || !strings.Contains(got.Summary, "kill 1×") {
		t.Errorf("summary %q", got.Summary)
	}
}

func TestAFaultThatTurnsOutToHaveNoEffectIsNotCounted(t *testing.T) {
	missed := histories.Event{Time: time.Minute, Process: histories.Nemesis, Fault: &histories.Fault{
		ID: 3, Name: "kill", Phase: histories.Missed, NoEffect: true,
	}}
	got := (&Coverage{}).Check(t.Context(), &checkers.Run{History: append(coveredRun(), missed)})
	if strings.Contains(got.Summary, "kill") {
		t.Errorf("summary %q", got.Summary)
	}
}

func TestADemandThatIsNotMetMakesTheRunUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		demand Demand
		want   string // what is said to be missing; empty where nothing is
	}{
		"any fault":                {Demand{Times: 3}, ""},
		"one more":                 {Demand{Times: 4}, "3 times of 4"},
		"a partition":              {Demand{Faults: []string{"partition"}}, ""},
		"a clock":                  {Demand{Faults: []string{"clock"}}, "0 times of 1"},
		"leader in the minority":   {Demand{Faults: []string{"partition"}, Leader: "minority"}, ""},
		"twice in the minority":    {Demand{Faults: []string{"partition"}, Leader: "minority", Times: 2}, "1 time of 2"},
		"the leader hit":           {Demand{Leader: "hit", Times: 2}, ""},
		"the leader hit more":      {Demand{Leader: "hit", Times: 3}, "2 times of 3"},
		"another kind":             {Demand{Params: map[string]string{"kind": "ring"}}, "0 times of 1"},
		"long enough":              {Demand{InForce: 5 * time.Second}, ""},
		"longer":                   {Demand{InForce: 6 * time.Second}, "active for 5.0 s of 6.0 s"},
		"operations in flight":     {Demand{Operations: 2}, ""},
		"more operations":          {Demand{Operations: 3}, "2 operations in flight of 3"},
		"without proof it did not": {Demand{Faults: []string{"pause"}}, "0 times of 1"},
	} {
		events := append(coveredRun(), histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{ID: 9, Name: "pause", Phase: histories.TookEffect}})
		c.demand.What = name
		got := (&Coverage{Demands: []Demand{c.demand}}).Check(context.Background(), &checkers.Run{History: events})
		if c.want == "" && got.Verdict != checkers.Valid || c.want != "" && (got.Verdict != checkers.Unknown || !strings.Contains(got.Summary, name+": "+c.want)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAFaultThatBreaksAnAssumptionIsTold(t *testing.T) {
	run := &checkers.Run{Breaches: []checkers.BrokenAssumption{{Node: "n2", Faults: "amnesia", Why: "memory is kept"}}}
	if got := (&Coverage{}).Check(context.Background(), run); len(checkers.Find[*checkers.CoverageEvidence](got).Beyond) != 1 || checkers.Find[*checkers.CoverageEvidence](got).Beyond[0] != "amnesia on n2: memory is kept" {
		t.Errorf("%+v", checkers.Find[*checkers.CoverageEvidence](got))
	}
}

func TestAFaultHasTheNamesThatTheUserGave(t *testing.T) {
	for _, test := range []struct{ name, entries, want string }{
		{"clock", "clock-pause clock-pause", "clock-pause"},
		{"clock", "clock-pause clock", "clock (for clock-pause and clock)"},
		{"pause", "stale-leader", "pause (for stale-leader)"},
		{"pause", "pause", "pause"},
		{"term", "all", "SIGTERM"},
	} {
		run := new(checkers.Run)
		for i, entry := range strings.Fields(test.entries) {
			run.History = append(run.History, histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{
				ID: i + 1, Name: test.name, Drawn: entry, Phase: histories.TookEffect, Proof: []string{"seen"},
			}})
		}
		evidence := checkers.Find[*checkers.CoverageEvidence](new(Coverage).Check(t.Context(), run))
		if got := evidence.Faults[0].Title(); got != test.want {
			t.Errorf("%s for %s has the title %q, want %q", test.name, test.entries, got, test.want)
		}
	}
}

func TestOverlappingFaultsCountTheirTimeAndOperationsOnce(t *testing.T) {
	events := make([]histories.Event, 7)
	for i := range events {
		events[i] = histories.Event{Time: time.Duration(i) * time.Second, Process: histories.Nemesis}
	}
	events[0].Process = 1
	events[0].Type = histories.Invoke
	cut := &histories.Fault{Name: "partition"}
	spans := []faultSpan{{fault: cut, from: 1, to: 3}, {fault: cut, from: 2, to: 4}, {fault: cut, from: 5, to: 6}}
	inForce, operations := extentOf("partition", spans, events)
	if inForce != 4*time.Second || operations != 1 {
		t.Errorf("the faults last %s with %d operations, want 4s and 1", inForce, operations)
	}
}
