package ordered

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// queueLegal is Porcupine's answer.
func queueLegal(ops []QueueOp) bool {
	return porcupine.CheckOperations(queueModel(), forPorcupine(ops))
}

func forPorcupine(ops []QueueOp) (history []porcupine.Operation) {
	for _, op := range ops {
		history = append(history, porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	return history
}

func queueModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(s, input, _ any) (bool, any) {
			state, op := s.(string), input.(QueueOp)
			oldest, rest, _ := strings.Cut(state, " ")
			switch {
			case op.Kind == Enqueue:
				return true, state + strconv.FormatInt(op.Element, 10) + " "
			case op.Kind == ReadAll:
				return op.Return == Never || state == text(op.Elements), state
			case op.Return == Never:
				return true, rest
			case op.Kind == Empty:
				return state == "", state
			}
			return state != "" && oldest == strconv.FormatInt(op.Element, 10), rest
		},
	}
}

func text(elements []int64) string {
	var b strings.Builder
	for _, element := range elements {
		fmt.Fprintf(&b, "%d ", element)
	}
	return b.String()
}

// drawQueue plays clients of a right queue, some of whose answers are lost, reads it at the end in
// half of the histories, and then changes an answer in half of them.
func drawQueue(r *rand.Rand) []QueueOp {
	clients, now, element := 2+r.IntN(3), int64(0), int64(0)
	var ops []QueueOp
	var state []int64
	open := make([]int, clients) // position, from 1
	done := make([]bool, clients)
	for range 6 + r.IntN(30) {
		now++
		c := r.IntN(clients)
		if open[c] == 0 {
			op := QueueOp{Kind: QueueKind(r.IntN(2)), Call: now, Return: Never}
			if op.Kind == Enqueue {
				element++
				op.Element = element
			}
			ops, done[c] = append(ops, op), false
			open[c] = len(ops)
			continue
		}
		op := &ops[open[c]-1]
		switch {
		case done[c]:
		case op.Kind == Enqueue:
			state = append(state, op.Element)
		case len(state) == 0:
			op.Kind = Empty
		default:
			op.Element, state = state[0], state[1:]
		}
		if done[c] = true; r.IntN(3) > 0 {
			if op.Return = now; r.IntN(20) == 0 {
				op.Return = Never
			}
			open[c] = 0
		}
	}
	for i := range ops {
		if ops[i].Return == Never && ops[i].Kind != Enqueue {
			ops[i].Kind, ops[i].Element = Dequeue, 0 // nobody knows
		}
	}
	if r.IntN(2) == 0 {
		for range 1 + r.IntN(2) {
			ops = append(ops, QueueOp{Kind: ReadAll, Elements: slices.Clone(state), Call: now + 1, Return: now + 2 + int64(r.IntN(3))})
			now++
		}
	}
	if r.IntN(2) == 0 {
		switch op := &ops[r.IntN(len(ops))]; {
		case op.Kind == ReadAll && len(op.Elements) > 0:
			op.Elements = slices.Delete(op.Elements, 0, 1)
		case op.Kind == Dequeue && op.Return != Never && r.IntN(4) == 0:
			op.Kind = Empty
		case op.Kind == Dequeue && op.Return != Never, op.Kind == Empty:
			op.Kind, op.Element = Dequeue, 1+r.Int64N(element+1)
		}
	}
	return ops
}

func TestQueuesAreDecidedAsPorcupineDoes(t *testing.T) {
	count := checktest.SoakCount(t, 20_000)
	outcomes := make(map[Outcome]int)
	for seed := range uint64(count) {
		ops := drawQueue(rand.New(rand.NewPCG(seed, 31)))
		v := CheckQueue(ops)
		outcomes[v.Outcome]++
		order, ordered := OrderQueue(ops)
		if ordered != (v.Outcome == Linearizable) {
			t.Fatalf("seed %d: %+v, and that there is an order is %v", seed, v, ordered)
		}
		if v.Outcome == Undecided {
			continue
		}
		if ordered {
			if err := search.Replay(queueModel(), forPorcupine(ops), order); err != nil {
				t.Fatalf("seed %d: %v: %v\n%+v", seed, order, err, ops)
			}
		}
		if legal := queueLegal(ops); legal != (v.Outcome == Linearizable) {
			t.Fatalf("seed %d: %+v, and by Porcupine legal is %v\n%+v", seed, v, legal, ops)
		}
		if v.Outcome != Violation {
			continue
		}
		var core []QueueOp
		for _, i := range v.Core {
			op := ops[i]
			op.Elements = slices.DeleteFunc(slices.Clone(op.Elements), func(e int64) bool { return !slices.Contains(v.Elements, e) })
			core = append(core, op)
		}
		if queueLegal(core) {
			t.Fatalf("seed %d: the core is possible by itself: %+v\n%+v\nof %+v", seed, v, core, ops)
		}
	}
	t.Log(outcomes)
	if outcomes[Violation] < count/10 || outcomes[Linearizable] < count/4 || outcomes[Undecided] > count/40 {
		t.Errorf("%v: the mix proves little", outcomes)
	}
}
