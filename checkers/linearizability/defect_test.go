package linearizability

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// A model that accepts every step stands for a fast method with a bug: the two disagree in the same way.
func TestAViolationThatPorcupineDisputesIsADefect(t *testing.T) {
	for _, c := range []struct {
		object Object
		method Method
		events []histories.Event
	}{
		{Register, ByValues, eventsOf(t, "0 write 1; 0 ok; 0 write 2; 0 ok; 1 read; 1 ok 1")},
		{Set, ByOrder, eventsOf(t, "0 add 5; 0 ok; 0 read; 0 ok []")},
		{Counter, BySums, twos(41)},
	} {
		if r := judged(t, &Checker{Object: c.object}, c.events); r.Verdict != checkers.Invalid || r.Defect != "" {
			t.Errorf("%s with its own model: %s, defect %q", c.method, r.Verdict, r.Defect)
		}
		lenient := &Checker{Object: c.object, Model: c.object.Model()}
		lenient.Model.Step = func(state, _, _ any) (bool, any) { return true, state }
		fromFile, err := lenient.CheckFile(t.Context(), &checkers.Run{}, checktest.WrittenFile(t, c.events))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range []checkers.Result{judged(t, lenient, c.events), fromFile} {
			if r.Verdict != checkers.Unknown || !strings.Contains(r.Defect, string(c.method)) {
				t.Errorf("%s: %s, defect %q: %s", c.method, r.Verdict, r.Defect, r.Summary)
			}
		}
	}
}

// A core that is not illegal by itself would turn a true violation into a defect.
func TestPorcupineDisputesNoViolationOfTheBuiltInObjects(t *testing.T) {
	invalid := 0
	for seed := range checktest.SoakCount(t, 600/share) {
		random := rand.New(rand.NewPCG(uint64(seed), 43))
		r := replicas{
			object: []Object{Register, Set, Register, List, Counter, Queue, Text}[seed%7], operations: 3 + random.IntN(30),
			processes: 1 + random.IntN(4), keys: 1, values: 3 * random.IntN(2), lag: random.IntN(2), indeterminate: true,
		}
		events := r.run(random)
		for range 3 {
			e, other := &events[random.IntN(len(events))], events[random.IntN(len(events))]
			switch _, single := other.Value.Int(); {
			case e.Type == histories.Invoke:
				e.Stale = e.F == "read" && r.object == Register
			case e.Refused && single, e.Type == histories.OK && other.Type == histories.OK && e.F == other.F:
				e.Value = other.Value
			case e.Type == histories.OK && random.IntN(3) == 0:
				e.Type = histories.Fail
			}
		}
		result := judged(t, &Checker{Object: r.object}, events)
		if result.Defect != "" {
			t.Errorf("seed %d: %s\n%s", seed, result.Defect, dump(histories.Operations(events)))
		}
		if result.Verdict == checkers.Invalid {
			invalid++
		}
	}
	if invalid == 0 {
		t.Error("no history is violated")
	}
}
