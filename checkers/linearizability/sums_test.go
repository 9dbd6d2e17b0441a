package linearizability

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
)

// twos is the history of a counter to which one client adds 2 after 2 and reads the sum, while 60 additions of others
// are indeterminate. None of these took effect. The last read returns off more than the sum.
func twos(off int64) []histories.Event {
	var l log
	for process := range 60 {
		l.add(histories.Event{Process: 1 + process, F: "add", Value: histories.Int(2)})
		l.add(histories.Event{Process: 1 + process, F: "add", Type: histories.Info})
	}
	for i := range int64(60) {
		l.add(histories.Event{F: "add", Value: histories.Int(2)})
		l.add(histories.Event{F: "add", Value: histories.Int(2), Type: histories.OK})
		l.add(histories.Event{F: "read"})
		sum := 2 * (i + 1)
		if i == 59 {
			sum += off
		}
		l.add(histories.Event{F: "read", Value: histories.Int(sum), Type: histories.OK})
	}
	return l.events
}

func TestCountersWithManyIndeterminateAdditionsAreDecided(t *testing.T) {
	for off, want := range map[int64]checkers.Verdict{
		0: checkers.Valid, 40: checkers.Valid, 41: checkers.Invalid, 200: checkers.Invalid, -2: checkers.Invalid,
	} {
		result := judged(t, &Checker{Object: Counter}, twos(off))
		e := checkers.Find[*checkers.LinearizabilityEvidence](result)
		if result.Verdict != want || e.Methods[string(BySums)] != 1 {
			t.Errorf("%d too much: %s by %v: %s", off, result.Verdict, e.Methods, result.Summary)
		}
		if want == checkers.Invalid && !strings.Contains(result.Summary, "has no place in any order") {
			t.Errorf("%d too much: %s", off, result.Summary)
		}
	}
}

// Only one sum in a thousand can be made of these additions, and the read is none of them.
func TestACounterWhoseSumsAreTooManyToSearchIsNotValid(t *testing.T) {
	random := rand.New(rand.NewPCG(8, 8))
	var l log
	total := int64(0)
	for process := range 70 {
		amount := 1000 * (1 + random.Int64N(1<<30))
		total += amount
		l.add(histories.Event{Process: 1 + process, F: "add", Value: histories.Int(amount)})
		l.add(histories.Event{Process: 1 + process, F: "add", Type: histories.Info})
	}
	l.add(histories.Event{F: "read"})
	l.add(histories.Event{F: "read", Value: histories.Int(total/2 + 1), Type: histories.OK})
	for promised, want := range map[consistency.Model]checkers.Verdict{
		consistency.Linearizable: checkers.Unknown, consistency.Regular: checkers.Valid,
	} {
		got := (&Checker{Object: Counter, Promised: promised}).Check(t.Context(), &checkers.Run{History: l.events})
		if got.Verdict != want {
			t.Errorf("%s: %s, want %s: %s", promised, got.Verdict, want, got.Summary)
		}
	}
}
