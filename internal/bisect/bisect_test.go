package bisect

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBuildsCountTowardsTheBudgetOnlyBeyondTheirOwnTime(t *testing.T) {
	for buildTime, want := range map[time.Duration]time.Duration{0: 60, 30: 90, 100: 105} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ended := make(chan time.Duration, 1)
			c := &budgetClock{end: began.Add(time.Minute), buildTime: buildTime * time.Second}
			c.timer = time.AfterFunc(time.Minute, func() { ended <- time.Since(began) })
			for range 3 {
				resume := c.pause()
				time.Sleep(15 * time.Second)
				resume()
			}
			if got := <-ended; got != want*time.Second {
				t.Errorf("with %d s for builds it has ended after %s, want %d s", buildTime, got, want)
			}
		})
	}
}
