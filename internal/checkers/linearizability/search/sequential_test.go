package search

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// bruteSequential tries all orders that agree with the order of each client.
func bruteSequential(model porcupine.Model, operations []porcupine.Operation) bool {
	used := make([]bool, len(operations))
	var from func(state any) bool
	from = func(state any) bool {
		complete := true
		for i, op := range operations {
			if used[i] {
				continue
			}
			complete = complete && op.Return == Never
			first := true
			for j, other := range operations {
				first = first && (used[j] || other.ClientId != op.ClientId || other.Call >= op.Call)
			}
			if ok, next := model.Step(state, op.Input, op.Output); first && ok {
				used[i] = true
				if from(next) {
					return true
				}
				used[i] = false
			}
		}
		return complete
	}
	return from(model.Init())
}

func TestSequentialOrdersAgreeWithBruteForce(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	answers := make(map[Outcome]int)
	sequentialOnly := 0
	for i := range 6000 {
		o := objects()[i%len(objects())]
		operations := history(random, o, 2+random.IntN(6))
		slices.SortStableFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
		clients := make(map[int]int) // a client continues as another one after a lost call
		for at := range operations {
			op := &operations[at]
			op.Call = int64(at) // calls of one client differ
			client := op.ClientId
			op.ClientId += 100 * clients[client]
			if op.Return == Never {
				clients[client]++
			}
		}
		want := Illegal
		if bruteSequential(o.model, operations) {
			want = Linearizable
		}
		got := CheckSequential(t.Context(), o.known(i), operations, Limits{})
		if got.Outcome != want {
			t.Fatalf("%d, %s: %s, want %s\n%+v", i, o.name, got.Outcome, want, operations)
		}
		answers[want]++
		if want == Linearizable && !brute(o.model, operations) {
			sequentialOnly++
		}
	}
	if answers[Illegal] < 100 || answers[Linearizable] < 100 || sequentialOnly < 20 {
		t.Errorf("%v, of which %d are sequential but not linearizable: this proves little", answers, sequentialOnly)
	}
}

func TestASequentialSearchEndsAtItsLimits(t *testing.T) {
	o := objects()[0]
	var operations []porcupine.Operation
	for i := range 60 { // ten clients, and a read that nothing explains
		operations = append(operations, porcupine.Operation{ClientId: i % 10, Input: call{f: "write", a: i}, Call: int64(i), Return: int64(i)})
	}
	operations = append(operations, porcupine.Operation{ClientId: 99, Input: call{f: "read"}, Output: "7777", Call: 99, Return: 99})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if got := CheckSequential(ctx, o.known(0), operations, Limits{}); got.Outcome != Unknown || got.Reason == "" {
		t.Errorf("%+v", got)
	}
	if got := CheckSequential(t.Context(), o.known(0), operations, Limits{Steps: 50_000}); got.Outcome != Unknown || got.Steps > 50_000 {
		t.Errorf("%+v", got)
	}
	if got := CheckSequential(t.Context(), o.known(0), operations, Limits{Memory: 1 << 20}); got.Outcome != Unknown || got.Reason == "" {
		t.Errorf("%+v", got)
	}
}
