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

func TestClosedDoesNotWait(t *testing.T) {
	c := make(chan struct{})
	if Closed(c) {
		t.Error("an open channel is reported as closed")
	}
	if close(c); !Closed(c) {
		t.Error("a closed channel is reported as open")
	}
}

func TestNotifyKeepsOneNotice(t *testing.T) {
	c := make(chan struct{}, 1)
	Notify(c)
	if Notify(c); len(c) != 1 {
		t.Errorf("%d notices are pending", len(c))
	}
}
