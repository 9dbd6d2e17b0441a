package memory

import "unsafe"

// hugePage is the size of a huge page on the common processors.
const hugePage = 2 << 20

// Make returns a slice of n zero elements, for which it asks for huge pages if it is large. A check of a long history
// would otherwise spend a tenth of its time on the page faults of its arrays.
func Make[T any](n int) []T {
	list := make([]T, n)
	if bytes := n * int(unsafe.Sizeof(*new(T))); bytes >= hugePage {
		adviseHugePages(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(list))), bytes))
	}
	return list
}

// Filled is like [Make], but gives all elements a value.
func Filled[T any](n int, value T) []T {
	list := Make[T](n)
	for i := range list {
		list[i] = value
	}
	return list
}

// Grow returns a slice with room for n more elements. It doubles the capacity, because append adds only a quarter and
// would leave four times the final size as garbage.
func Grow[T any](list []T, n int) []T {
	if len(list)+n <= cap(list) {
		return list
	}
	return append(Make[T](2*len(list) + n)[:0], list...)
}
