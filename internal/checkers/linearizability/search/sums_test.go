package search

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

// plainSums is the model of sums: its state is the text of the numbers, or "unknown".
func plainSums(object Sums, size int) porcupine.Model {
	return porcupine.Model{
		Init: func() any {
			if object.First == nil {
				return "unknown"
			}
			return fmt.Sprint(object.First)
		},
		Step: func(state, input, _ any) (bool, any) {
			op := input.(SumOp)
			if state == "unknown" {
				if op.Before == nil {
					return true, state
				}
				state = fmt.Sprint(op.Before)
			}
			numbers := make([]int64, size)
			for i, word := range splitNumbers(state.(string)) {
				numbers[i] = word
			}
			if op.Before != nil && !slices.Equal(numbers, op.Before) {
				return false, state
			}
			after, enough := slices.Clone(numbers), true
			for _, change := range op.Changes {
				after[change.Number] += change.By
				enough = enough && (!object.Floor || change.By >= 0 || after[change.Number] >= 0)
			}
			if !enough {
				return op.Return == Never, state
			}
			return true, fmt.Sprint(after)
		},
	}
}

func splitNumbers(state string) (numbers []int64) {
	var n int64
	for rest := state[1 : len(state)-1]; rest != ""; {
		if _, err := fmt.Sscan(rest, &n); err != nil {
			panic(err)
		}
		numbers = append(numbers, n)
		rest = rest[len(fmt.Sprint(n)):]
		if rest != "" {
			rest = rest[1:]
		}
	}
	return numbers
}

// drawSums plays operations on a right object, and changes some results and times.
func drawSums(r *rand.Rand, object Sums, size, count int) (ops []SumOp) {
	numbers := make([]int64, size)
	copy(numbers, object.First)
	if object.First == nil {
		for i := range numbers {
			numbers[i] = r.Int64N(4)
		}
	}
	for i := range count {
		op := SumOp{Call: int64(3*i) - r.Int64N(12), Return: int64(3*i) + r.Int64N(12)}
		if r.IntN(2) == 0 {
			op.Before = slices.Clone(numbers)
			if r.IntN(4) == 0 {
				op.Before[r.IntN(size)] += r.Int64N(7) - 3
			}
		} else {
			by := 1 + r.Int64N(3)
			op.Changes = []Change{{r.IntN(size), -by}}
			if size > 1 {
				op.Changes = append(op.Changes, Change{(op.Changes[0].Number + 1) % size, by})
			} else if r.IntN(3) > 0 {
				op.Changes[0].By = by
			}
			enough := true
			for _, change := range op.Changes {
				enough = enough && (!object.Floor || numbers[change.Number]+change.By >= 0)
			}
			if !object.Floor && r.IntN(4) == 0 {
				op.Before = slices.Clone(numbers)
			} else if r.IntN(4) == 0 {
				op.Return = Never
			}
			if !enough && op.Return != Never {
				continue // it was refused
			}
			if enough && (op.Return != Never || r.IntN(2) == 0) {
				for _, change := range op.Changes {
					numbers[change.Number] += change.By
				}
			}
		}
		ops = append(ops, op)
	}
	return ops
}

func TestSumsAreDecidedAsPorcupineDoes(t *testing.T) {
	t.Parallel()
	legal, illegal, open := 0, 0, 0
	for seed := range checktest.SoakCount(t, 5_000) {
		r := rand.New(rand.NewPCG(uint64(seed), 3))
		size := 1 + r.IntN(3)
		object := Sums{Floor: r.IntN(2) == 0}
		if r.IntN(3) > 0 {
			object.First = make([]int64, size)
			object.First[0] = r.Int64N(5)
		}
		ops := drawSums(r, object, size, 1+r.IntN(9))
		var history []porcupine.Operation
		for _, op := range ops {
			history = append(history, porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
		}
		model := plainSums(object, size)
		want := Illegal
		if porcupine.CheckOperations(model, history) {
			want = Linearizable
		}
		got := CheckSums(t.Context(), object, ops)
		if got.Outcome == Unknown && object.Floor {
			open++
			continue
		}
		if got.Outcome != want {
			t.Fatalf("seed %d: %s (%s), Porcupine says %s: %+v\n%s", seed, got.Outcome, got.Reason, want, object, showSums(ops))
		}
		if want == Illegal {
			illegal++
			continue
		}
		legal++
		if err := Replay(model, history, got.Order); err != nil {
			t.Fatalf("seed %d: %v: %v\n%s", seed, got.Order, err, showSums(ops))
		}
	}
	if legal < illegal/4 || illegal < legal/4 || open > illegal/4 {
		t.Errorf("%d histories were legal, %d illegal, and %d undecided", legal, illegal, open)
	}
}

// TestLongHistoriesOfSumsAreDecided has banks and counters in which a tenth of all additions is indeterminate.
func TestLongHistoriesOfSumsAreDecided(t *testing.T) {
	t.Parallel()
	for name, object := range map[string]Sums{
		"bank": {Floor: true}, "counter": {First: []int64{0}},
	} {
		for _, stale := range []bool{false, true} {
			ops := longSums(rand.New(rand.NewPCG(1, 1)), object, 1000)
			want := Linearizable
			if stale { // one read returns what another one returned long before
				results := slices.DeleteFunc(slices.Clone(ops), func(op SumOp) bool { return op.Before == nil })
				middle := results[len(results)/4]
				at := slices.IndexFunc(ops, func(op SumOp) bool { return op.Before != nil && op.Call == middle.Call })
				ops[at].Before, want = results[len(results)/4-12].Before, Illegal
			}
			if got := CheckSums(t.Context(), object, ops); got.Outcome != want {
				t.Errorf("%s, stale %v: %s (%s) after %d steps", name, stale, got.Outcome, got.Reason, got.Steps)
			}
		}
	}
}

// longSums plays five clients of a right object: eight accounts, or one number that grows.
func longSums(r *rand.Rand, object Sums, count int) (ops []SumOp) {
	numbers := make([]int64, 8)
	if object.First != nil {
		numbers = numbers[:1]
	}
	for i := range numbers {
		numbers[i] = int64(10 * (len(numbers) - 1))
	}
	if object.First != nil {
		numbers[0] = 0
	}
	for i := range count {
		// It takes effect at the moment 10*i, and up to five operations overlap.
		op := SumOp{Call: int64(10*i) - r.Int64N(25), Return: int64(10*i) + r.Int64N(25)}
		by := 1 + r.Int64N(5)
		switch from := r.IntN(len(numbers)); {
		case r.IntN(2) == 0:
			op.Before = slices.Clone(numbers)
		case len(numbers) == 1:
			op.Changes = []Change{{By: by}}
		case numbers[from] < by:
			continue // it was refused
		default:
			op.Changes = []Change{{from, -by}, {(from + 1 + r.IntN(len(numbers)-1)) % len(numbers), by}}
		}
		lost := op.Before == nil && r.IntN(10) == 0
		if lost {
			op.Return = Never
		}
		if !lost || r.IntN(2) == 0 {
			addTo(numbers, &op, 1)
		}
		ops = append(ops, op)
	}
	return ops
}

func showSums(ops []SumOp) (text string) {
	for i, op := range ops {
		text += fmt.Sprintf("%d: %+v\n", i, op)
	}
	return text
}
