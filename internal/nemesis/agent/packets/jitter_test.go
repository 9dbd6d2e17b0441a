package packets

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// lateness returns how late packets arrive, and whether they kept their order.
func lateness(s faultspec.Shape, perSecond float64, regular bool) (late []time.Duration, ordered bool) {
	l, random := newLane(s), rand.New(rand.NewPCG(3, 4))
	var now, last time.Duration
	ordered = true
	for range int(max(10_000, 30*perSecond)) {
		gap := float64(time.Second) / perSecond
		if !regular {
			gap *= random.ExpFloat64()
		}
		now += time.Duration(gap)
		f := l.decide(now, size)
		ordered = ordered && now+f.wait >= last
		last = now + f.wait
		late = append(late, f.wait)
	}
	return late, ordered
}

func TestADelayWithJitterHasTheSameMeanAndSpreadAtEachRate(t *testing.T) {
	s := faultspec.Shape{Delay: 100 * time.Millisecond, Jitter: 50 * time.Millisecond}
	const tolerance = 5 * time.Millisecond
	for _, perSecond := range []float64{10, 100, 1000, 20_000} {
		for _, regular := range []bool{false, true} {
			late, ordered := lateness(s, perSecond, regular)
			if !ordered {
				t.Errorf("%g packets/s: the order changed", perSecond)
			}
			var sum time.Duration
			for _, l := range late {
				sum += l
			}
			if mean := sum / time.Duration(len(late)); (mean - s.Delay).Abs() > tolerance/2 {
				t.Errorf("%g packets/s are late by %s in the mean, want %s", perSecond, mean, s.Delay)
			}
			slices.Sort(late)
			for quarter := range 5 { // uniform: the quarters are equally wide
				want := s.Delay - s.Jitter + time.Duration(quarter)*s.Jitter/2
				if got := late[quarter*(len(late)-1)/4]; (got - want).Abs() > tolerance {
					t.Errorf("%g packets/s: %d quarters are late by at most %s, want %s", perSecond, quarter, got, want)
				}
			}
		}
	}
}
