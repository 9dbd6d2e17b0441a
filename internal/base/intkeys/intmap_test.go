package intkeys

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestItAgreesWithABuiltInMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var m Map[int]
	want := make(map[int]int)
	for step := 1; step < 10_000; step++ {
		key := (random.IntN(9) - 2) * 64 // Many keys have the same remainder.
		if random.IntN(2) == 0 {
			m.Set(key, step)
			want[key] = step
		} else {
			if got := m.Take(key); got != want[key] {
				t.Fatalf("step %d: took %d from key %d, want %d", step, got, key, want[key])
			}
			delete(want, key)
		}
		key = (random.IntN(9) - 2) * 64
		if got, ok := m.Get(key); got != want[key] || ok != (got != 0) {
			t.Fatalf("step %d: key %d has %d (%v), want %d", step, key, got, ok, want[key])
		}
		if got := slices.Sorted(m.Values()); !slices.Equal(got, slices.Sorted(maps.Values(want))) {
			t.Fatalf("step %d: the values are %v, want those of %v", step, got, want)
		}
	}
}
