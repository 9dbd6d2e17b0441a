package ordered

import (
	"fmt"
	"slices"
)

// replayList verifies that an order is a legal one of the whole history. It shares nothing
// with the code that finds one.
func replayList(ops []Op, order []int) error {
	var list []int64
	return replay(len(ops), order, func(i int) interval { return interval{ops[i].Call, ops[i].Return} }, func(i int) bool {
		if ops[i].Read {
			return slices.Equal(ops[i].Elements, list)
		}
		list = append(list, ops[i].Element)
		return true
	})
}

// replay verifies an order: step does an operation and says whether it fits. Operations of
// unknown outcome may be absent.
func replay(count int, order []int, at func(int) interval, step func(int) bool) error {
	placed := make([]bool, count)
	latest := Early
	for position, i := range order {
		if i < 0 || i >= count || placed[i] {
			return fmt.Errorf("position %d: operation %d does not exist or is repeated", position, i)
		}
		placed[i] = true
		if at(i).end < latest {
			return fmt.Errorf("position %d: operation %d ended before one in front of it started", position, i)
		}
		latest = max(latest, at(i).call)
		if !step(i) {
			return fmt.Errorf("position %d: operation %d does not fit", position, i)
		}
	}
	for i := range count {
		if !placed[i] && at(i).end != Never {
			return fmt.Errorf("operation %d is not in the order", i)
		}
	}
	return nil
}

// replaySet verifies that an order is a legal one of the whole history. It shares nothing with
// the code that finds one.
func replaySet(ops []Op, order []int) error {
	set := make(map[int64]bool)
	return replay(len(ops), order, func(i int) interval { return interval{ops[i].Call, ops[i].Return} }, func(i int) bool {
		if !ops[i].Read {
			set[ops[i].Element] = true
			return true
		}
		seen := make(map[int64]bool)
		for _, element := range ops[i].Elements {
			if !set[element] || seen[element] {
				return false
			}
			seen[element] = true
		}
		return len(seen) == len(set)
	})
}

// replayCounter verifies that an order is a legal one of the whole history. It shares nothing
// with the code that finds one.
func replayCounter(ops []CounterOp, order []int) error {
	sum := int64(0)
	return replay(len(ops), order, func(i int) interval { return interval{ops[i].Call, ops[i].Return} }, func(i int) bool {
		if ops[i].Kind != Get {
			sum++
		}
		return ops[i].Kind == Add || ops[i].Return == Never || ops[i].Result == sum
	})
}
