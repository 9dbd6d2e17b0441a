package startup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestALimitDoesNotCountTheTimeOfStarts(t *testing.T) {
	const limit = 10 * time.Second
	for name, c := range map[string]struct {
		// starts holds the durations of the starts, which all begin after one second.
		starts []time.Duration
		want   time.Duration
	}{
		"no start":             {nil, limit},
		"two at the same time": {[]time.Duration{3 * time.Second, 20 * time.Second}, limit + 20*time.Second},
		"an endless one":       {[]time.Duration{time.Hour}, Longest(limit)},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			outer, cancelOuter := new(Meter).WithLimit(t.Context(), limit)
			defer cancelOuter()
			inner, cancelInner := new(Meter).WithLimit(outer, time.Hour)
			defer cancelInner()
			time.Sleep(time.Second)
			for _, length := range c.starts {
				defer time.AfterFunc(length, Begin(inner)).Stop()
			}
			<-inner.Done()
			if took := time.Since(began); took != c.want || !errors.Is(inner.Err(), context.DeadlineExceeded) {
				t.Errorf("%s: %v after %s, want %s", name, inner.Err(), took, c.want)
			}
		})
	}
}
