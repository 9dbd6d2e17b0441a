package lists

// This file makes many short slices with few allocations.

import "unsafe"

// chunkBytes is small, because a slice keeps its whole chunk in memory.
const chunkBytes = 4 << 10

// Chunks cuts slices from chunks of memory. Its zero value is ready for use.
type Chunks[T any] struct {
	chunk []T
	used  int
}

// Make returns a slice of n zero elements that is not nil. It shares no element with another slice, even after an
// append.
func (c *Chunks[T]) Make(n int) []T {
	if c.used+n >= len(c.chunk) {
		size := chunkBytes / int(unsafe.Sizeof(*new(T)))
		if n > size/2 {
			return make([]T, n)
		}
		c.chunk = make([]T, size)
		c.used = 0
	}
	c.used += n
	return c.chunk[c.used-n : c.used : c.used]
}

// Clone returns a copy of a slice.
func (c *Chunks[T]) Clone(list []T) []T {
	clone := c.Make(len(list))
	copy(clone, list)
	return clone
}
