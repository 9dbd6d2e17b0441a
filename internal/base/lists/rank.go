package lists

import (
	"cmp"
	"slices"
)

// Rank sorts candidates by signs that speak for them, the strongest sign first. It returns the candidates that no sign
// tells from the likeliest one.
func Rank[E any](candidates []E, signs ...func(E) bool) (best []E) {
	compare := func(a, b E) int {
		return cmp.Or(Map(signs, func(holds func(E) bool) int { return TrueFirst(holds(a), holds(b)) })...)
	}
	slices.SortStableFunc(candidates, compare)
	return Filter(candidates, func(e E) bool { return compare(e, candidates[0]) == 0 })
}
