package simulation

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASleepFollowsTheRateOfTheClock(t *testing.T) {
	for rate, want := range map[float64]time.Duration{0: 12 * second, 0.5: 11 * second, 1: 10 * second, 2: 8 * second} {
		synctest.Test(t, func(t *testing.T) {
			c, began := newClock(), time.Now()
			time.AfterFunc(second, func() { c.setRate(rate) })
			time.AfterFunc(3*second, func() { c.setRate(1) })
			c.sleep(t.Context(), 10*second)
			if took := time.Since(began); took != want {
				t.Errorf("rate %g for two seconds: slept %s, want %s", rate, took, want)
			}
		})
	}
}
