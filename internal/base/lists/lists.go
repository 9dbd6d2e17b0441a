// Package lists has the operations on slices for which the packages slices and strings have no function.
package lists

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Filter returns a new slice with the elements for which keep returns true, or nil if there are none.
func Filter[E any](list []E, keep func(E) bool) []E {
	var kept []E
	for _, element := range list {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

// Map returns the result of convert for each element, or nil if the list is empty.
func Map[E, R any](list []E, convert func(E) R) []R {
	results := slices.Grow([]R(nil), len(list))
	for _, element := range list {
		results = append(results, convert(element))
	}
	return results
}

// Join formats each element, and places the separator between the texts.
func Join[E any](list []E, separator string, format func(E) string) string {
	return strings.Join(Map(list, format), separator)
}

// And enumerates names as in a sentence: "n1, n2 and n3".
func And(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// AndAtMost is like [And], but only counts the names after the first ones.
func AndAtMost(names []string, most int) string {
	if len(names) > most {
		return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
	}
	return And(names)
}

// TrueFirst compares two booleans for a sort in which true comes before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	default:
		return 1
	}
}

// Set returns the set of the elements.
func Set[E comparable](list []E) map[E]bool {
	set := make(map[E]bool, len(list))
	for _, element := range list {
		set[element] = true
	}
	return set
}

// All reports whether a condition holds for every element. It stops at the first element for which it does not.
func All[E any](list []E, holds func(E) bool) bool {
	return !slices.ContainsFunc(list, func(e E) bool { return !holds(e) })
}

// AllEqual reports whether no two elements differ.
func AllEqual[E comparable](list []E) bool {
	return All(list, func(e E) bool { return e == list[0] })
}

// Rank sorts candidates by signs that speak for them, the strongest sign first. It returns the candidates that no sign
// tells from the likeliest one.
func Rank[E any](candidates []E, signs ...func(E) bool) (best []E) {
	compare := func(a, b E) int {
		return cmp.Or(Map(signs, func(holds func(E) bool) int { return TrueFirst(holds(a), holds(b)) })...)
	}
	slices.SortStableFunc(candidates, compare)
	return Filter(candidates, func(e E) bool { return compare(e, candidates[0]) == 0 })
}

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
