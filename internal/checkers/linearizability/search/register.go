package search

import (
	"cmp"
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// CheckRegister searches for a legal order of the operations of one register, whose values may repeat.
// It uses more knowledge than [Check] with a model of the register:
//
//   - An unfinished operation is optional and tried last. An indeterminate read proves nothing.
//   - An unfinished write, or compare-and-swap, of a value that no remaining operation needs is not put next unless a
//     refused compare-and-swap remains. If an order has it next, it is followed by a write or the end, since no
//     operation observes its value; so it can be removed.
//   - Of unfinished operations with the same effect, the one that started first is put first: if an order has another
//     one there, the two can be exchanged.
//
// The order of a linearizable history has no unfinished operations without an effect.
func CheckRegister(ctx context.Context, operations []registers.Op, limits Limits) Result {
	r := newRegisterStates(operations)
	times := lists.Map(r.kept, func(at int) interval { return interval{operations[at].Call, operations[at].Return} })
	result, _ := newEngine(times, r, limits).run(ctx)
	for i, at := range result.Order {
		result.Order[i] = r.kept[at]
	}
	return result
}

// registerOp is an operation with its values as numbers. The initial value is 0.
type registerOp struct {
	kind            registers.Kind
	value, expected int32
	class, rank     int32 // unfinished: the operations with the same effect, and its rank among them by call
	unfinished      bool
}

type registerStates struct {
	kept       []int // positions in the input
	operations []registerOp
	needed     []int32 // by value: remaining operations that observe it
	refused    int     // remaining
	used       []int32 // by class: operations in the order
}

func newRegisterStates(operations []registers.Op) *registerStates {
	r := &registerStates{}
	numbers := map[int64]int32{registers.Nothing: 0}
	number := func(value int64) int32 {
		n, met := numbers[value]
		if !met {
			n = int32(len(numbers))
			numbers[value] = n
		}
		return n
	}
	for at, op := range operations {
		unfinished := op.Return == Never
		if unfinished && (op.Kind == registers.Read || op.Kind == registers.Refused) {
			continue // it proves nothing
		}
		o := registerOp{kind: op.Kind, unfinished: unfinished}
		switch op.Kind {
		case registers.Read, registers.Write:
			o.value = number(op.Value)
		case registers.Swap:
			o.value, o.expected = number(op.Value), number(op.Expected)
		case registers.Refused:
			o.expected = number(op.Expected)
		}
		r.kept, r.operations = append(r.kept, at), append(r.operations, o)
	}
	r.needed = make([]int32, len(numbers))
	r.removeUseless()
	r.classify(operations)
	return r
}

// removeUseless counts the observers of each value and removes unfinished operations whose value is not
// observed, then those whose value only these observed.
func (r *registerStates) removeUseless() {
	for i := range r.operations {
		r.count(i, 1)
	}
	for r.refused == 0 {
		var kept []int
		var left []registerOp
		for i, op := range r.operations {
			if op.unfinished && r.needed[op.value] == 0 {
				continue
			}
			kept, left = append(kept, r.kept[i]), append(left, op)
		}
		if len(left) == len(r.operations) {
			return
		}
		r.kept, r.operations = kept, left
		clear(r.needed)
		for i := range r.operations {
			r.count(i, 1)
		}
	}
}

// count adds by to the counts of what an operation needs.
func (r *registerStates) count(operation int, by int32) {
	switch op := &r.operations[operation]; op.kind {
	case registers.Read:
		r.needed[op.value] += by
	case registers.Swap:
		if op.value != op.expected || !op.unfinished {
			r.needed[op.expected] += by
		}
	case registers.Refused:
		r.refused += int(by)
	}
}

// classify finds unfinished operations with the same effect.
func (r *registerStates) classify(operations []registers.Op) {
	type effect struct {
		kind            registers.Kind
		value, expected int32
	}
	var late []int
	for i := range r.operations {
		if r.operations[i].unfinished {
			late = append(late, i)
		}
	}
	slices.SortStableFunc(late, func(a, b int) int {
		return cmp.Compare(operations[r.kept[a]].Call, operations[r.kept[b]].Call)
	})
	classes := make(map[effect]int32)
	for _, i := range late {
		op := &r.operations[i]
		class, met := classes[effect{op.kind, op.value, op.expected}]
		if !met {
			class = int32(len(r.used))
			classes[effect{op.kind, op.value, op.expected}] = class
			r.used = append(r.used, 0)
		}
		op.class, op.rank = class, r.used[class]
		r.used[class]++
	}
	clear(r.used)
}

func (r *registerStates) first() int32 { return 0 }
func (r *registerStates) bytes() int64 { return 0 }

func (r *registerStates) step(state int32, operation int, _ mark) (int32, bool) {
	switch op := &r.operations[operation]; op.kind {
	case registers.Read:
		return state, state == op.value
	case registers.Write:
		return op.value, true
	case registers.Swap:
		if state == op.expected {
			return op.value, true
		}
		return state, false
	default:
		return state, state != op.expected
	}
}

func (r *registerStates) changesNothing(operation int) bool {
	op := &r.operations[operation]
	return op.kind == registers.Read || op.kind == registers.Refused ||
		op.kind == registers.Swap && op.value == op.expected
}

func (r *registerStates) placed(operation int) {
	r.count(operation, -1)
	if op := &r.operations[operation]; op.unfinished {
		r.used[op.class]++
	}
}

func (r *registerStates) taken(operation int) {
	r.count(operation, 1)
	if op := &r.operations[operation]; op.unfinished {
		r.used[op.class]--
	}
}

func (r *registerStates) worth(operation int) bool {
	op := &r.operations[operation]
	return op.rank == r.used[op.class] && (r.refused > 0 || r.needed[op.value] > 0)
}
