package histories

import (
	"math/rand/v2"
	"testing"
)

func TestFaultIntervalsSeparateStepsThatOverlap(t *testing.T) {
	var events []Event
	for _, f := range []Fault{
		{ID: 2, Phase: Inject}, {ID: 1, Phase: Missed}, {ID: 2, Phase: TookEffect, Nodes: []string{"n1"}},
		{ID: 2, Phase: Stuck}, {ID: 2, Phase: Healed},
	} {
		events = append(events, Event{}, Event{Process: Nemesis, Fault: &f})
	}
	steps := FaultIntervals(events)
	if len(steps) != 2 || !steps[0].Began() || steps[1].Began() || len(steps[0].Fault.Nodes) != 1 {
		t.Fatalf("%+v", steps)
	}
	if first, last := steps[0].First(Stuck, Healed), steps[0].Last(Stuck, Healed); first.Position != 7 || last.Position != 9 {
		t.Errorf("healing ended first with %+v, and last with %+v", first, last)
	}
	if healed := steps[1].First(Healed); healed.Happened() || healed.Time != Forever {
		t.Errorf("a step that never began was healed: %+v", healed)
	}
}

func TestPairingAgreesWithOperations(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var events []Event
	var pairing Pairing
	busy := make(map[int]bool)
	returned := make(map[int]int) // by the index of the invocation
	for i := range 501 {
		e := Event{Index: i, Process: random.IntN(8) - 1, Type: Invoke}
		if busy[e.Process] {
			e.Type = OK
		}
		busy[e.Process] = !busy[e.Process]
		events = append(events, e)
		if invoke := pairing.Add(&e); invoke != nil {
			returned[invoke.Index] = i
		}
	}
	for _, invoke := range pairing.Pending() {
		returned[invoke.Index] = -1
	}
	operations := Operations(events)
	if len(operations) != len(returned) {
		t.Errorf("%d pairs for %d operations", len(returned), len(operations))
	}
	for _, op := range operations {
		if returned[op.Invoked] != op.Returned {
			t.Errorf("event %d is completed by %d, want %d", op.Invoked, returned[op.Invoked], op.Returned)
		}
	}
}
