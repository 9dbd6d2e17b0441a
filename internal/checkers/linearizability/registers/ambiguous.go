package registers

// CheckUnambiguousPart looks for a violation among the values that are written once. It is for histories
// that are Ambiguous for [Check]. The outcome is Violation, with a core of the whole history, or
// Undecided, never Linearizable.
//
// It ignores every operation on a value that is written more than once, and on the values that swaps
// derived from it. In a legal order the other operations keep their neighbours: whole stretches of
// values disappear, each with the swap that started it, and the value before a stretch is still current
// at its end. So the rest of a linearizable history is linearizable. This is not true for refused swaps,
// which may have found one of the ignored values; a refused swap only counts if the expected value was
// current during the whole operation. (A swap of an ignored value is ignored with the value that it
// wrote.)
func CheckUnambiguousPart(ops []Op) Verdict {
	tainted := taintedValues(ops)
	kept, indices := make([]Op, 0, len(ops)), make([]int, 0, len(ops))
	for i := range ops {
		if ops[i].Kind == Refused || tainted.get(ops[i].Value) == none {
			kept, indices = append(kept, ops[i]), append(indices, i)
		}
	}
	h, _ := analyse(kept)
	if len(h.found) == 0 {
		return Verdict{}
	}
	verdict := h.explain()
	for _, part := range [2][]int{verdict.Core, verdict.Witnesses} {
		for j := range part {
			part[j] = indices[part[j]]
		}
	}
	return verdict
}

// taintedValues returns the values that are written more than once, and those that swaps derived from
// them.
func taintedValues(ops []Op) values {
	written, tainted := newValues(len(ops)+1), newValues(0)
	isNew(&written, Nothing)
	var todo []int64
	taint := func(value int64) {
		if isNew(&tainted, value) {
			todo = append(todo, value)
		}
	}
	from := make(map[int64][]int64)
	for i := range ops {
		op := &ops[i]
		kind := op.kind()
		if kind != Write && kind != Swap {
			continue
		}
		if !isNew(&written, op.Value) {
			taint(op.Value)
		}
		if kind == Swap {
			from[op.Expected] = append(from[op.Expected], op.Value)
		}
	}
	for len(todo) > 0 {
		value := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		for _, next := range from[value] {
			taint(next)
		}
	}
	return tainted
}

// isNew adds a value and reports whether it was new.
func isNew(v *values, value int64) bool {
	before := v.count
	v.add(value, int32(before))
	return v.count > before
}
