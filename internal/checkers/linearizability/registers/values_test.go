package registers

import (
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Whatever the values of a history have in common, none takes long to find.
func TestNoPatternOfValuesMakesTheTableSlow(t *testing.T) {
	testenv.Slow(t)
	const clients, number = 20, 100_000
	r := seeded(1)
	patterns := map[string]func(i int64) int64{
		"counter":                   func(i int64) int64 { return i },
		"counter downwards":         func(i int64) int64 { return -i },
		"random":                    func(int64) int64 { return int64(r.Uint64()) },
		"thousands":                 func(i int64) int64 { return 1000 * i },
		"counter above its client":  func(i int64) int64 { return i/clients<<10 | i%clients },
		"client in decimal digits":  func(i int64) int64 { return i%clients*1_000_000 + i/clients },
		"nanoseconds in whole ones": func(i int64) int64 { return 1_700_000_000_000_000_000 + i*1_000_000 },
	}
	for shift := range 48 {
		patterns[fmt.Sprintf("multiples of 2^%d", shift)] = func(i int64) int64 { return i << shift }
	}
	for _, shift := range []int{16, 20, 32, 40, 48, 56} {
		patterns[fmt.Sprintf("counter below its client in bit %d", shift)] = func(i int64) int64 { return i%clients<<shift | i/clients }
	}
	for name, pattern := range patterns {
		table, steps := newValues(number), 0
		for i := range int64(number) {
			value := pattern(i)
			k := table.add(value, int32(i))
			for at := table.home(value); *table.slot(at) != k+1; at = (at + 1) & (len(table.slots) - 1) {
				steps++
			}
		}
		if each := float64(steps) / number; each > 2 {
			t.Errorf("%s: %.1f steps to find a value", name, each)
		}
	}
}
