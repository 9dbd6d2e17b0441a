package statistics

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// traffic is operations of 10 ms, one after the other, that succeed unless fails says otherwise, and
// are not made at all where rests does.
func traffic(fails, rests func(at time.Duration) bool) []histories.Event {
	const step = 10 * time.Millisecond
	var events []histories.Event
	for at := time.Duration(0); at < 10*time.Second; at += step {
		if rests(at) {
			continue
		}
		done := histories.OK
		if fails(at) {
			done = histories.Fail
		}
		node := fmt.Sprint("n", 1+(at/step)%2)
		events = append(events,
			histories.Event{Index: len(events), Time: at, F: "read", Node: node, Type: histories.Invoke},
			histories.Event{Index: len(events) + 1, Time: at + step, F: "read", Node: node, Type: done})
	}
	return events
}

func within(from, to time.Duration) func(time.Duration) bool {
	return func(at time.Duration) bool { return at >= from && at < to }
}

func never(time.Duration) bool { return false }

func TestOutagesAreMeasured(t *testing.T) {
	fault := func(at time.Duration, phase histories.Phase) histories.Event {
		return histories.Event{Time: at, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "kill", Phase: phase, Nodes: []string{"n1"}, Leader: "n1"}}
	}
	events := traffic(within(3*time.Second, 5*time.Second), never)
	run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: append([]histories.Event{}, events...), Faults: checktest.Effects}
	run.History = append(run.History, fault(3*time.Second, histories.TookEffect), fault(4*time.Second, histories.Healed))
	r := (&Availability{}).Check(context.Background(), run)
	e := checkers.Find[*checkers.AvailabilityEvidence](r)
	if r.Verdict != checkers.Valid || len(e.Outages) != 1 || e.Outages[0].From != 3*time.Second || e.Outages[0].To != 5010*time.Millisecond || e.Share < 0.79 || e.Share > 0.81 {
		t.Fatalf("%s: %s: %+v", r.Verdict, r.Summary, e)
	}
	want := checkers.Recovery{ID: 1, Fault: "kill", Leader: true, Landed: 3 * time.Second, AfterHit: 2010 * time.Millisecond, Healed: 4 * time.Second, AfterAll: 1010 * time.Millisecond}
	if len(e.Recoveries) != 1 || e.Recoveries[0] != want {
		t.Errorf("%+v", e.Recoveries)
	}
	if e.Nodes["n1"] > 0.81 || e.Nodes["n2"] > 0.81 || !strings.Contains(r.Summary, "80.") && !strings.Contains(r.Summary, "79.") {
		t.Errorf("%v: %s", e.Nodes, r.Summary)
	}
}

func TestAFaultTakesTheLeaderIfItHitsTheLeaderOrCutsItOff(t *testing.T) {
	for _, c := range []struct {
		fault histories.Fault
		want  bool
	}{
		{histories.Fault{Name: "pause", Leader: "n1", Nodes: []string{"n1"}}, true},
		{histories.Fault{Name: "pause", Leader: "n1", Nodes: []string{"n2"}}, false},
		{histories.Fault{Name: "pause", Nodes: []string{"n2"}}, false},
		{histories.Fault{Name: "disk", Leader: "n1", Nodes: []string{"n1"}}, false},
		{histories.Fault{Name: "partition", Leader: "n1", Nodes: []string{"n1"}, Side: "majority"}, false},
		{histories.Fault{Name: "partition", Leader: "n1", Nodes: []string{"n2"}, Side: "minority"}, true},
	} {
		if got := tookLeader(checktest.Effects.Of(c.fault.Name), &c.fault); got != c.want {
			t.Errorf("%+v: %t", c.fault, got)
		}
	}
}

func TestClientsThatRestMakeNoOutage(t *testing.T) {
	r := (&Availability{}).Check(context.Background(), &checkers.Run{History: traffic(never, within(3*time.Second, 5*time.Second))})
	if e := checkers.Find[*checkers.AvailabilityEvidence](r); len(e.Outages) > 0 || e.Share != 1 {
		t.Errorf("%+v", e)
	}
}

func TestAnOutageThatNeverEndsIsOne(t *testing.T) {
	r := (&Availability{}).Check(context.Background(), &checkers.Run{History: traffic(within(8*time.Second, time.Minute), never)})
	if e := checkers.Find[*checkers.AvailabilityEvidence](r); len(e.Outages) != 1 || e.Outages[0].To != 10*time.Second {
		t.Errorf("%+v", e)
	}
	for name, events := range map[string][]histories.Event{"nothing": nil, "only failures": traffic(within(0, time.Minute), never)} {
		if r := (&Availability{}).Check(context.Background(), &checkers.Run{History: events}); r.Verdict != checkers.Unknown {
			t.Errorf("%s: %s", name, r.Verdict)
		}
	}
}

func TestReadsWithoutALeaderAreNoRecovery(t *testing.T) {
	// Every second operation is a write, and only the writes fail during two seconds.
	isWrite := func(at time.Duration) bool { return at/(10*time.Millisecond)%2 == 0 }
	isLeaderless := within(3*time.Second, 5*time.Second)
	events := traffic(func(at time.Duration) bool { return isWrite(at) && isLeaderless(at) }, never)
	for i := 0; i < len(events); i += 2 {
		if isWrite(events[i].Time) {
			events[i].F = "write"
			events[i+1].F = "write"
		}
	}
	kill := &histories.Fault{ID: 1, Name: "kill", Phase: histories.TookEffect}
	events = append(events, histories.Event{Time: 3 * time.Second, Process: histories.Nemesis, Fault: kill})
	result := new(Availability).Check(t.Context(), &checkers.Run{History: events, Faults: checktest.Effects})
	e := checkers.Find[*checkers.AvailabilityEvidence](result)
	if got := e.Recoveries[0].AfterHit; got != 2010*time.Millisecond {
		t.Errorf("the recovery took %s, want the 2.01s until the first write", got)
	}
	if e.Share != 1 || e.WriteShare < 0.79 || e.WriteShare > 0.81 {
		t.Errorf("the availability is %v, and %v for writes, want 1 and 0.8", e.Share, e.WriteShare)
	}
}

func TestALeaderIsLostOnlyOnce(t *testing.T) {
	events := traffic(never, never)
	pause := func(second time.Duration, id int, phase histories.Phase, leader string) {
		fault := &histories.Fault{ID: id, Name: "pause", Phase: phase, Nodes: []string{leader}, Leader: leader}
		events = append(events, histories.Event{Time: second * time.Second, Process: histories.Nemesis, Fault: fault})
	}
	pause(1, 1, histories.TookEffect, "n1")
	pause(2, 2, histories.TookEffect, "n1")
	pause(3, 3, histories.TookEffect, "n2")
	pause(4, 3, histories.Healed, "n2")
	pause(5, 4, histories.TookEffect, "n2")
	result := new(Availability).Check(t.Context(), &checkers.Run{History: events, Faults: checktest.Effects})
	for i, want := range []bool{true, false, true, true} {
		if got := checkers.Find[*checkers.AvailabilityEvidence](result).Recoveries[i]; got.Leader != want {
			t.Errorf("the recovery %+v must have Leader %t", got, want)
		}
	}
}
