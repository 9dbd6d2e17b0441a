package probe_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestAFurtherFaultWaitsForANodeThatLags(t *testing.T) {
	for _, lag := range []time.Duration{0, 10 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c := probetest.New()
			c.OnState = func(node string, state *histories.State) {
				if node != "n3" || c.History.Elapsed() >= lag {
					state.At = 1000
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			c.Env.Progress.CatchUp(ctx)
			if waited := c.History.Elapsed(); waited != min(lag, time.Minute) {
				t.Errorf("waited for %s for a node that lags by %s", waited, lag)
			}
		})
	}
}
