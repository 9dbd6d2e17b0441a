package lists

import (
	"slices"
	"testing"
)

func TestSlicesShareNoElements(t *testing.T) {
	var memory Chunks[int]
	var all [][]int
	for n := range 700 {
		list := memory.Make(n)
		if list == nil || !slices.Equal(list, make([]int, n)) {
			t.Fatalf("a new slice of %d elements is %#v", n, list)
		}
		all = append(all, memory.Clone(slices.Repeat([]int{n}, n)))
		_ = append(list, -1)
	}
	for n, list := range all {
		if !slices.Equal(list, slices.Repeat([]int{n}, n)) {
			t.Fatalf("the slice of %d elements has become %v", n, list)
		}
	}
}
