package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsDurationOrItsContext(t *testing.T) {
	for _, c := range []struct {
		sleep, timeout, took time.Duration
		want                 bool
	}{
		{time.Second, time.Minute, time.Second, true},
		{time.Minute, time.Second, time.Second, false},
		{0, time.Second, 0, true},
		{0, 0, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			if got := Sleep(ctx, c.sleep); got != c.want || time.Since(began) != c.took {
				t.Errorf("%+v: %v after %s", c, got, time.Since(began))
			}
		})
	}
}
