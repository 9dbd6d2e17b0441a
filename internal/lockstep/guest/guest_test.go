package guest

import (
	"math/rand/v2"
	"testing"
)

func TestWhenReturnsTheFirstTimeAtWhichAClockShowsEnough(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		line := Line{Real: random.Int64N(1 << 60), Fake: random.Int64N(1 << 60), Rate: 1<<20 + random.Uint64N(100*NormalRate)}
		shown := line.Fake + 1 + random.Int64N(1<<45)
		at, ok := line.When(shown)
		if !ok || line.At(at) < shown || line.At(at-1) >= shown {
			t.Fatalf("%+v shows %d at %d, %t", line, shown, at, ok)
		}
	}
	if _, ok := (Line{}).When(1); ok {
		t.Error("a frozen clock reaches a later time")
	}
}

func TestAnOrdinaryProcessIsNotSupervised(t *testing.T) {
	if IsSupervised() {
		t.Error("the kernel has answered a request")
	}
}
