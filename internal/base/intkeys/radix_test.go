package intkeys

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestItAgreesWithAStableSort(t *testing.T) {
	type element struct{ key, position int64 }
	random := rand.New(rand.NewPCG(1, 1))
	var sorter Sorter[element]
	for round := range 2000 {
		list := make([]element, random.IntN(1<<random.IntN(12)))
		shift, slope := random.IntN(64), int64(random.IntN(2))
		for i := range list {
			list[i] = element{int64(random.Uint64())>>shift + slope*int64(i), int64(i)}
		}
		want := slices.Clone(list)
		slices.SortStableFunc(want, func(a, b element) int { return cmp.Compare(a.key, b.key) })
		sorter.Sort(list, func(e *element) int64 { return e.key })
		if !slices.Equal(list, want) {
			t.Fatalf("round %d: got %v, want %v", round, list, want)
		}
	}
}
