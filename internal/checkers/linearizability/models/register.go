// Package models has the sequential models of the built-in objects for Porcupine. Inputs are
// [histories.Operation]; outputs are ignored.
package models

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Of returns a model whose states are of one type. Its step reports whether an operation is legal in a state, and
// returns the next one.
func Of[S any](
	first S, step func(S, histories.Operation) (bool, S), describe func(histories.Operation) string, show func(S) string,
) porcupine.Model {
	return porcupine.Model{
		Init:              func() any { return first },
		Step:              func(s, input, _ any) (bool, any) { return step(s.(S), input.(histories.Operation)) },
		DescribeOperation: func(input, _ any) string { return describe(input.(histories.Operation)) },
		DescribeState:     func(s any) string { return show(s.(S)) },
	}
}

// Register is the model of a register: a read returns the last written value, a compare-and-swap
// succeeds if and only if it finds the expected value, and a delete leaves no value. An indeterminate operation may
// have no effect.
func Register() porcupine.Model {
	model := Of(register{}, stepRegister, describeRegister, register.String)
	model.Equal = func(a, b any) bool { return a.(register) == b.(register) }
	model.Hash = func(s any) uint64 { return s.(register).hash() }
	return model
}

// register is the state of a register.
type register struct {
	written bool
	value   int64
}

func (s register) hash() uint64 {
	if !s.written {
		return 0
	}
	return (uint64(s.value) + 1) * 0x9e3779b97f4a7c15 // 2^64 over the golden ratio: spreads small numbers
}

func (s register) String() string {
	if !s.written {
		return "no value"
	}
	return fmt.Sprint(s.value)
}

func stepRegister(s register, op histories.Operation) (bool, register) {
	switch op.F {
	case "read":
		if op.Type != histories.OK {
			return true, s
		}
		if op.Output.IsNil() {
			return !s.written, s
		}
		value, ok := op.Output.Int()
		return ok && s == register{true, value}, s
	case "write":
		value, ok := op.Input.Int()
		return ok, register{true, value}
	case "delete":
		return op.Input.IsNil(), register{}
	case "cas":
		pair, ok := op.Input.Ints()
		if !ok || len(pair) != 2 {
			return false, s
		}
		if op.Refused {
			return refused(s, op.Output, pair[0]), s
		}
		if s != (register{true, pair[0]}) {
			// Only a successful one must have found the expected value.
			return op.Type != histories.OK, s
		}
		return true, register{true, pair[1]}
	default:
		return false, s
	}
}

// refused reports whether a compare-and-swap is refused in a state with the reported result.
func refused(s register, found histories.Value, expected int64) bool {
	if s == (register{true, expected}) {
		return false
	}
	if value, reported := found.Int(); reported {
		return s == register{true, value}
	}
	if found.IsNil() {
		return !s.written
	}
	return true // the value was not reported
}

// describeRegister formats an operation for pictures.
func describeRegister(op histories.Operation) string {
	outcome := outcomeOf(op)
	switch op.F {
	case "read":
		return "read → " + op.Output.String() + outcome
	case "delete":
		return op.F + outcome
	case "cas":
		if pair, ok := op.Input.Ints(); ok && len(pair) == 2 {
			return fmt.Sprintf("cas %d → %d%s", pair[0], pair[1], outcome)
		}
	}
	return op.F + " " + op.Input.String() + outcome
}
