package checks

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// readOldKeys returns a test that runs about a thousand operations in each second, and then reads the keys. It says
// how many keys the history then shows to be read on every node.
func readOldKeys(t *testing.T, seconds time.Duration, opsPerKey int) func(context.Context, *probetest.Cluster) {
	return func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = seconds*time.Second - 500*time.Microsecond
		check := &OldKeys{Env: c.Env, Reads: &finalreads.Check{Env: c.Env}}
		clients := c.UseRegisters(opsPerKey, check.Keys.Observe)
		if err := clients.Run(ctx, ctx); err != nil {
			t.Error(err)
		}
		check.Reads.Run(ctx)
		check.Run(ctx)
		readers := make(map[string][]string)
		for _, e := range c.History.Events() {
			if e.Final && e.Type == histories.OK {
				readers[e.Key] = lists.AppendNew(readers[e.Key], e.Node)
			}
		}
		maps.DeleteFunc(readers, func(_ string, nodes []string) bool { return len(nodes) < len(c.Env.Nodes) })
		c.Env.Say("the final reads covered all %d keys", len(readers))
	}
}

func TestAKeyThatWasReplacedMustKeepItsValue(t *testing.T) {
	probetest.Test(t, readOldKeys(t, 1, 20), map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*covered all 50 keys"},
		"slow reads": {
			Want: "valid .*covered all 50 keys",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					if c.History.Elapsed() > c.Env.End {
						r.Delay = 900 * time.Millisecond
					}
					return nil
				}
			},
		},
		"n2 fails the reads of one key": {
			Want: "unknown .*n2 has left 1 final read unanswered for 10.00 s, such as the read of k7",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errors.New("bad block"), func(r *probetest.Request) bool {
					return r.Key == "k7" && r.Node == "n2" && c.History.Elapsed() > c.Env.End
				})
			},
		},
		"a key that cannot be read hides no other": {Want: "invalid .*k30", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				hasEnded := c.History.Elapsed() > c.Env.End
				r.IsIgnored = hasEnded && r.Key == "k30"
				if hasEnded && r.Key == "k1" {
					return probetest.ErrHang
				}
				return nil
			}
		}},
		"a key that never had a value answers with an error": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no such key"), func(r *probetest.Request) bool { return r.Key == "k3" })
		}},
		"a failed write has taken effect": {Want: "invalid .*k3", Setup: func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				if r.Key != "k3" || c.History.Elapsed() > c.Env.End {
					return nil
				}
				c.Values[r.Key] = cmp.Or(r.Text, c.Values[r.Key])
				return histories.Definite(errors.New("busy"))
			}
			c.Env.Backoff = clientloop.Backoff{}
		}},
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

func TestEachOfManyKeysIsReadOnEveryNode(t *testing.T) {
	probetest.Test(t, readOldKeys(t, 1, 1), map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*covered all 2... keys", Setup: func(c *probetest.Cluster) { c.Env.Concurrency = 3 }},
		"n2 loses a key that was written once": {Want: "invalid .*n2", Setup: func(c *probetest.Cluster) {
			c.Env.Concurrency = 4
			var lost string
			c.OnRequest = func(r *probetest.Request) error {
				if r.Kind == "put" && len(c.Values) > 1234 && lost == "" {
					lost = r.Key
				}
				r.IsIgnored = r.Kind == "get" && r.Key == lost && r.Node == "n2"
				return nil
			}
		}},
	})
}

func TestAnInterruptedRunIsValidOnlyIfItsReadsFinish(t *testing.T) {
	readsTake := func(d time.Duration) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.OnRequest = func(r *probetest.Request) error {
				if c.History.Elapsed() > c.Env.End {
					r.Delay = d
				}
				return nil
			}
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		readOldKeys(t, 1, 20)(ctx, c)
		// The last reads keep their timeouts.
		time.Sleep(c.Env.OpTimeout)
	}, map[string]probetest.Case{
		"the reads are quick": {Want: "valid .*covered all 50 keys", Setup: readsTake(time.Millisecond)},
		"the reads are slow":  {Want: "unknown the final reads were canceled", Setup: readsTake(900 * time.Millisecond)},
	})
}
