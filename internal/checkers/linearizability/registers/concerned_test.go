package registers

// concerned returns the indices, in ascending order, of the operations on any of the values of an
// [Alarm], and on the values that swaps connect with these. The operations alone are a violation. One
// that had not ended at the time of the alarm must be given as indeterminate.
func concerned(ops []Op, values []int64) []int {
	ids := newValues(2 * len(values))
	var joined []int32 // for each value, one that swaps connect it with, or itself
	id := func(value int64) int32 {
		k := ids.add(value, int32(len(joined)))
		if int(k) == len(joined) {
			joined = append(joined, k)
		}
		return k
	}
	root := func(k int32) int32 {
		for joined[k] != k {
			joined[k] = joined[joined[k]]
			k = joined[k]
		}
		return k
	}
	for i := range ops {
		if op := &ops[i]; op.kind() == Swap {
			joined[root(id(op.Value))] = root(id(op.Expected))
		}
	}
	wanted := make(map[int32]bool, len(values))
	for _, value := range values {
		wanted[root(id(value))] = true
	}
	var indices []int
	for i := range ops {
		value := ops[i].Value
		if ops[i].Kind == Refused {
			value = ops[i].Expected
		}
		if k := ids.get(value); k != none && wanted[root(k)] {
			indices = append(indices, i)
		}
	}
	return indices
}
