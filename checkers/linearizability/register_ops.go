package linearizability

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// registerRequest decodes the request of a register operation: its kind and its arguments. It is not ok
// for any other operation.
func registerRequest(f string, argument histories.Value) (o registers.Op, ok bool) {
	switch f {
	case "read":
		return registers.Op{Kind: registers.Read}, true
	case "write":
		o.Kind = registers.Write
		o.Value, ok = argument.Int()
	case "delete":
		return registers.Op{Kind: registers.Write, Value: registers.Nothing}, argument.IsNil()
	case "cas":
		if pair, _ := argument.Ints(); len(pair) == 2 {
			return registers.Op{Kind: registers.Swap, Expected: pair[0], Value: pair[1]}, true
		}
	}
	return o, ok
}

// registerOp decodes a register operation with its result. It is not ok for a swap that [refusesExpected], which would
// pass for a read.
func registerOp(op *histories.Operation) (o registers.Op, ok bool) {
	o, ok = registerRequest(op.F, op.Input)
	o.Call, o.Return = interval(*op)
	switch {
	case !ok:
	case o.Kind == registers.Read && op.Type == histories.OK:
		o.Value, ok = registerValue(op.Output)
	case o.Kind == registers.Swap && op.Refused:
		if found, reported := registerValue(op.Output); reported {
			o.Kind, o.Value = registers.Read, found
			ok = found != o.Expected
		} else {
			o.Kind = registers.Refused
		}
	}
	return o, ok
}

// registerValue decodes the value of a register: an integer, or nothing.
func registerValue(v histories.Value) (value int64, ok bool) {
	if v.IsNil() {
		return registers.Nothing, true
	}
	return v.Int()
}

// writtenValue returns the value that an operation writes if it takes effect. A delete writes Nothing.
func writtenValue(op histories.Operation) (value int64, writes bool) {
	o, ok := registerRequest(op.F, op.Input)
	return o.Value, ok && o.Kind != registers.Read && !op.Refused
}

// expectedValue returns the value that a compare-and-swap replaces if it takes effect.
func expectedValue(op histories.Operation) (value int64, swaps bool) {
	o, ok := registerRequest(op.F, op.Input)
	return o.Expected, ok && o.Kind == registers.Swap && !op.Refused
}

// observes reports whether an operation returned what the register held and left it as it was: a read,
// or a refused compare-and-swap.
func observes(op histories.Operation) bool {
	return op.F == "read" && op.Type == histories.OK || op.Refused
}

// observedValue returns the value that an operation observed if it took effect. It is not ok if the
// register was never written, or if the value was not reported.
func observedValue(op histories.Operation) (value int64, ok bool) {
	if observes(op) {
		return op.Output.Int()
	}
	return expectedValue(op)
}

// foundUnreported reports whether a compare-and-swap was refused without reporting what it found.
func foundUnreported(op histories.Operation) bool {
	_, reported := registerValue(op.Output)
	return op.Refused && !reported
}

// refusesExpected reports whether a compare-and-swap was refused although it found the value that it expected. Such an
// answer contradicts itself, so no model of consistency allows it.
func refusesExpected(op histories.Operation) bool {
	if !op.Refused || op.F != "cas" {
		return false
	}
	request, ok := registerRequest(op.F, op.Input)
	found, reported := op.Output.Int()
	return ok && reported && found == request.Expected
}
