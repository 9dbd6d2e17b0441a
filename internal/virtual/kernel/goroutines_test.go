//go:build linux

package kernel

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

func TestOneKindOfGoroutineWaitsAndWorksInTurn(t *testing.T) {
	places := []string{"", "applier", "snapshots", "sender"} // the first is that of the standard library
	chosen := make(map[string]bool)
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			const steps = 2000
			d := newDelays(time.Second, seed)
			d.placeOf = func(o hooks.Origin) string { return places[o[0]] }
			waits := make(map[string]int)
			for step := range steps {
				for i, place := range places {
					if d.waitOf(hooks.Origin{uintptr(i)}) > 0 && step > 0 { // all kinds have run after the first step
						waits[place]++
					}
				}
				time.Sleep(10 * time.Millisecond)
			}
			if own := waits[d.chosen.place]; len(waits) != 1 || own < steps/3 || own > steps*9/10 {
				t.Errorf("seed %d: %v of %d steps have waited", seed, waits, steps)
			}
			chosen[d.chosen.place] = true
		})
	}
	if len(chosen) != len(places)-1 || chosen[""] {
		t.Errorf("the seeds have chosen %v", chosen)
	}
}
