package lists

import (
	"cmp"
	"slices"
)

// Union returns the elements of two lists, sorted and each once.
func Union[E cmp.Ordered](a, b []E) []E {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
