package jepsen

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/chunks"
)

// valueMemory has the memory for the lists and the micro-operations of values.
type valueMemory struct {
	lists chunks.Of[int64]
	steps chunks.Of[histories.Micro]

	// While isReused is true, a value gets the memory of the previous such value instead.
	isReused    bool
	reusedLists []int64
	reusedSteps []histories.Micro
}

// reuse says whether the next value may overwrite the last one for which that was allowed.
func (m *valueMemory) reuse(isAllowed bool) {
	m.isReused = isAllowed
	m.reusedLists = m.reusedLists[:0]
}

// list returns a slice of n integers, which the caller must set.
func (m *valueMemory) list(n int) []int64 {
	if !m.isReused || n == 0 {
		return m.lists.Make(n)
	}
	first := len(m.reusedLists)
	m.reusedLists = slices.Grow(m.reusedLists, n)[:first+n]
	return slices.Clip(m.reusedLists[first:])
}

// micros returns an empty slice with room for the n micro-operations of a value.
func (m *valueMemory) micros(n int) []histories.Micro {
	if !m.isReused {
		return m.steps.Make(n)[:0]
	}
	m.reusedSteps = slices.Grow(m.reusedSteps, n)
	return m.reusedSteps
}
