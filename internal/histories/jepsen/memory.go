package jepsen

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// valueMemory has the memory for the lists and the micro-operations of values.
type valueMemory struct {
	lists lists.Chunks[int64]
	steps lists.Chunks[histories.Micro]

	// While reused is not nil, a value gets that memory instead.
	reused *scratch
}

// scratch is the memory of one transaction, which the next one overwrites.
type scratch struct {
	lists []int64
	steps []histories.Micro
	// values has recent values by the remainders of their lengths, because making one allocates.
	values [8]histories.Value
}

// list returns a slice of n integers, which the caller must set.
func (m *valueMemory) list(n int) []int64 {
	if m.reused == nil || n == 0 {
		return m.lists.Make(n)
	}
	first := len(m.reused.lists)
	m.reused.lists = slices.Grow(m.reused.lists, n)[:first+n]
	return slices.Clip(m.reused.lists[first:])
}

// micros returns an empty slice with room for the n micro-operations of a value. It must precede their lists.
func (m *valueMemory) micros(n int) []histories.Micro {
	if m.reused == nil {
		return m.steps.Make(n)[:0]
	}
	m.reused.lists = m.reused.lists[:0]
	m.reused.steps = slices.Grow(m.reused.steps, n)
	return m.reused.steps
}

// value returns the value that has the micro-operations in a slice from [valueMemory.micros].
func (m *valueMemory) value(steps []histories.Micro) histories.Value {
	if m.reused == nil || len(steps) == 0 {
		return histories.Micros(steps...)
	}
	recent := &m.reused.values[len(steps)%len(m.reused.values)]
	if same, _ := recent.Micros(); len(same) != len(steps) || &same[0] != &steps[0] {
		*recent = histories.Micros(steps...)
	}
	return *recent
}
