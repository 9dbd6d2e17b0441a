package model

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

const registerModel = `
def init(state):
    state.value = None
def write(state, op):
    state.value = op.value
def read(state, op):
    require(op.answer == state.value, "the register has another value")
`

// registerInGo is the same model for Porcupine.
var registerInGo = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(*histories.Operation)
		if written, isWrite := op.Input.Int(); isWrite {
			return true, written
		}
		read, _ := op.Output.Int()
		return read == state, state
	},
}

// registerHistory returns the history of five clients on one register, whose operations take effect at random moments.
func registerHistory(operations int) (events []histories.Event) {
	random := rand.New(rand.NewPCG(1, 2))
	var open [5]*histories.Event
	value := histories.Nil
	record := func(e histories.Event) {
		e.Index = len(events)
		e.Time = time.Duration(e.Index)
		events = append(events, e)
	}
	for begun := 0; len(events) < 2*operations; {
		client := random.IntN(len(open))
		switch e := open[client]; {
		case e == nil && begun < operations:
			begun++
			e = &histories.Event{Process: client, F: "read"}
			if random.IntN(2) == 0 {
				e.F = "write"
				e.Value = histories.Int(int64(begun))
			}
			open[client] = e
			record(*e)
		case e == nil:
		case e.Type == histories.OK:
			record(*e)
			open[client] = nil
		case e.F == "write":
			value = e.Value
			e.Type = histories.OK
		default:
			e.Value = value
			e.Type = histories.OK
		}
	}
	return events
}

// BenchmarkModel compares a model in Starlark, including its confirmation, with Porcupine alone on a model in Go.
// Porcupine's memory grows with the square of a history, so it does not get the longest one.
func BenchmarkModel(b *testing.B) {
	for _, size := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			run := &checkers.Run{History: registerHistory(size)}
			checker := Checker{Model: compile(b, registerModel)}
			for b.Loop() {
				if r := checker.Check(b.Context(), run); r.Verdict != checkers.Valid {
					b.Fatal(r.Summary)
				}
			}
			if size <= 100_000 {
				ours := b.Elapsed() / time.Duration(b.N)
				b.ReportMetric(float64(timeOfPorcupine(b, run.History))/float64(ours), "times-as-fast")
			}
		})
	}
}

func timeOfPorcupine(b *testing.B, events []histories.Event) time.Duration {
	var history []porcupine.Operation
	for _, op := range histories.Operations(events) {
		history = append(history, porcupine.Operation{Input: &op, Call: int64(op.Call), Return: int64(op.Return)})
	}
	began := time.Now()
	if !porcupine.CheckOperations(registerInGo, history) {
		b.Fatal("Porcupine rejects the history")
	}
	return time.Since(began)
}
