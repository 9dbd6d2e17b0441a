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

// AppendNew appends an element to a list that does not have it yet.
func AppendNew[E comparable](list []E, element E) []E {
	if slices.Contains(list, element) {
		return list
	}
	return append(list, element)
}
