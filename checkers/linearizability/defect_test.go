package linearizability

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/internal/written"
	"github.com/capsize-raft/capsize/histories"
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
		fromFile, err := lenient.CheckFile(t.Context(), &checkers.Run{}, written.File(t, c.events))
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
