// Package intkeys has a map and a sort for integer keys, which are faster on large histories than the general ones.
package intkeys

// This file has a map for integers that are close together at any time, such as the processes that have an open
// operation. It is several times as fast as a built-in map for those, and still correct for any others.

import "iter"

// Map maps integers to values. Its zero value is empty.
type Map[V any] struct {
	recent [128]entry[V] // It has the latest key of each remainder.
	others map[int]V     // It has the keys that others have displaced from recent.
}

type entry[V any] struct {
	key    int
	isUsed bool
	value  V
}

func (m *Map[V]) entryOf(key int) *entry[V] { return &m.recent[uint(key)%uint(len(m.recent))] }

// Get returns the value of a key, and whether it has one.
func (m *Map[V]) Get(key int) (value V, ok bool) {
	if e := m.entryOf(key); e.isUsed && e.key == key {
		return e.value, true
	}
	value, ok = m.others[key]
	return value, ok
}

// Set adds or replaces the value of a key.
func (m *Map[V]) Set(key int, value V) {
	e := m.entryOf(key)
	if e.key != key {
		if e.isUsed {
			if m.others == nil {
				m.others = make(map[int]V)
			}
			m.others[e.key] = e.value
		}
		delete(m.others, key)
	}
	e.key = key
	e.isUsed = true
	e.value = value
}

// Take removes a key, and returns its value. That is the zero value if it had none.
func (m *Map[V]) Take(key int) V {
	if e := m.entryOf(key); e.isUsed && e.key == key {
		e.isUsed = false
		return e.value
	}
	value := m.others[key]
	delete(m.others, key)
	return value
}

// Values returns the values in any order.
func (m *Map[V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		for i := range m.recent {
			if e := &m.recent[i]; e.isUsed && !yield(e.value) {
				return
			}
		}
		for _, value := range m.others {
			if !yield(value) {
				return
			}
		}
	}
}
