package oldkeys

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// readOldKeys returns a test that runs about a thousand operations in each second, and then reads the keys.
func readOldKeys(t *testing.T, seconds time.Duration, opsPerKey int) func(context.Context, *probetest.Cluster) {
	return func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = seconds*time.Second - 500*time.Microsecond
		check := &Check{Env: c.Env, Reads: &finalreads.Check{Env: c.Env}}
		clients := c.UseRegisters(opsPerKey, check.Keys.Observe)
		if err := clients.Run(ctx, ctx); err != nil {
			t.Error(err)
		}
		check.Reads.Run(ctx)
		check.Run(ctx)
	}
}

func TestAKeyThatWasReplacedMustKeepItsValue(t *testing.T) {
	probetest.Test(t, readOldKeys(t, 1, 20), map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*covered 50 of 50 keys"},
		"slow reads": {
			Want: "valid .*note: the final reads covered 1. of 50 keys",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					if c.History.Elapsed() > c.Env.End {
						r.Delay = 900 * time.Millisecond
					}
					return nil
				}
			},
		},
		"the first key is lost": {Want: "invalid .*k1", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				r.IsIgnored = r.Key == "k1" && c.History.Elapsed() > c.Env.End
				return nil
			}
		}},
		"it is lost only on n3": {Want: "invalid .*n3", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				r.IsIgnored = r.Key == "k1" && r.Node == "n3" && c.History.Elapsed() > c.Env.End
				return nil
			}
		}},
	})
}

func TestOnlyASampleOfManyKeysIsRead(t *testing.T) {
	probetest.Test(t, readOldKeys(t, 3, 1), map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*note: the final reads covered 200. of 2... keys"},
	})
}
