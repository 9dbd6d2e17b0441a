package registers

import (
	"fmt"
	"math"
)

// replay verifies in O(n) that order, indices of ops, is a legal order of the whole history, by the
// definition alone: each operation is legal for a register, none comes after one that was called after
// it returned, and every operation with a known outcome is present. Indeterminate operations are
// optional. The error names the illegal operation. replay shares no code with the functions that find
// orders.
func replay(ops []Op, order []int) error {
	present := make([]bool, len(ops))
	register, latest := Nothing, int64(math.MinInt64)
	for position, i := range order {
		if i < 0 || i >= len(ops) || present[i] {
			return fmt.Errorf("replay: position %d has operation %d, which does not exist or is repeated", position, i)
		}
		present[i] = true
		op := ops[i]
		if op.Return < latest {
			return fmt.Errorf("replay: operation %d at position %d returned at %d, before an operation in front of it was "+
				"called at %d",
				i, position, op.Return, latest)
		}
		latest = max(latest, op.Call)
		legal := true
		switch op.Kind {
		case Read:
			legal = register == op.Value
		case Write:
			register = op.Value
		case Swap:
			legal = register == op.Expected
			register = op.Value
		case Refused:
			legal = register != op.Expected
		default:
			legal = false
		}
		if !legal {
			return fmt.Errorf("replay: operation %d at position %d (%+v) is illegal", i, position, op)
		}
	}
	for i, op := range ops {
		if !present[i] && op.Return != Never {
			return fmt.Errorf("replay: operation %d is missing from the order", i)
		}
	}
	return nil
}
