package bank

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// elsewhere is a history of a bank with eight accounts, of which the first held all. The right one does
// a transfer, or looks at all accounts, at one moment.
func imported(random *rand.Rand, length int, wrong bool) (events []histories.Event) {
	type call struct {
		histories.Event
		done bool
	}
	held := [8]int64{100}
	open := make([]*call, 5)
	processes := 0
	for len(events) < length {
		c := random.IntN(len(open))
		r := open[c]
		switch {
		case r == nil || r.Type != histories.Invoke:
			process := processes
			if r != nil && r.Type != histories.Info {
				process = r.Process
			} else {
				processes++
			}
			r = &call{Process: process, F: Read}
			if from := random.Int64N(8); random.IntN(2) == 0 {
				r.F, r.Value = Transfer, histories.Ints(from, (from+1+random.Int64N(7))%8, 1+random.Int64N(5))
			}
			open[c] = r
		case !r.done && r.F == Read:
			r.Value, r.done = histories.Ints(append([]int64(nil), held[:]...)...), true
			continue
		case !r.done:
			r.done = true
			if list, _ := r.Value.Ints(); held[list[0]] >= list[2] {
				held[list[0]] -= list[2]
				if !wrong || random.IntN(10) > 0 {
					held[list[1]] += list[2]
				}
				continue
			}
			r.Type = histories.Fail
		case random.IntN(100) == 0:
			r.Type, r.Value = histories.Info, histories.Nil
		default:
			r.Type = histories.OK
		}
		r.Index, r.Time = len(events), time.Duration(len(events))
		events = append(events, r.Event)
	}
	return events
}

func TestAnImportedBankIsChecked(t *testing.T) {
	for seed := range uint64(40) {
		wrong := seed%2 == 1
		run := &checkers.Run{History: imported(rand.New(rand.NewPCG(seed, 1)), 600, wrong)}
		if err := histories.Validate(run.History); err != nil {
			t.Fatal(err)
		}
		for _, c := range CheckersOf(run.History, checkers.Limits{Timeout: 20 * time.Second}) {
			want := map[bool]checkers.Verdict{true: checkers.Invalid, false: checkers.Valid}[wrong]
			if result := c.Check(t.Context(), run); result.Verdict != want {
				t.Errorf("seed %d: %s: %s: %s, want %s", seed, c.Name(), result.Verdict, result.Summary, want)
			}
		}
	}
}

// CheckersOf returns the checkers for an imported history: see [Imported].
func CheckersOf(events []histories.Event, limits checkers.Limits) []checkers.Checker {
	return (&Imported{Events: events}).Checkers(limits)
}
