package cli

import "testing"

func TestTheGarbageOfACheckFollowsTheCostOfACollection(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		heap          string
		live, scanned uint64
		want          int
	}{
		{"empty", 0, 0, maxGCPercent},
		{"small", 8 * mib, 8 * mib, 400},
		{"full of pointers", 500 * mib, 400 * mib, 100},
		{"with some pointers", 500 * mib, 100 * mib, 40},
		{"without pointers", 500 * mib, 0, minGCPercent},
	} {
		if got := gcPercent(c.live, c.scanned); got != c.want {
			t.Errorf("a heap that is %s has %d %%, want %d %%", c.heap, got, c.want)
		}
	}
}
