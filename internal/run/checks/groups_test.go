package checks

import (
	"cmp"
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// TestEveryGroupMustKeepItsValueAndAcceptAWrite uses the name of each group as its key.
func TestEveryGroupMustKeepItsValueAndAcceptAWrite(t *testing.T) {
	report := func(c *probetest.Cluster, role string) {
		meta := histories.GroupStatus{Group: "meta", Role: role}
		c.Env.Observer.Report("n1", histories.Status{Up: true, Groups: &[]histories.GroupStatus{meta}})
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Groups.Keys = make(map[string]string)
		for i := range 200 {
			c.Env.Groups.Keys[strconv.Itoa(i)] = strconv.Itoa(i)
		}
		check := &Groups{Env: c.Env}
		check.Prepare(ctx)
		check.DemandWrites(ctx)
		check.DemandLeaders(ctx)
	}, map[string]probetest.Case{
		"each group needs five seconds to wake": {
			Want: "valid a write was accepted after healing in 200 groups",
			Setup: func(c *probetest.Cluster) {
				woken := make(map[string]time.Duration)
				c.OnRequest = func(r *probetest.Request) error {
					if r.Kind == "get" {
						woken[r.Key] = cmp.Or(woken[r.Key], c.History.Elapsed())
						r.Delay = woken[r.Key] + 5*time.Second - c.History.Elapsed()
					}
					return nil
				}
			},
		},
		"a group is dead": {
			Want: "invalid in group 37: no write was accepted after healing",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "get" && r.Key == "37" })
			},
		},
		"a group forgets": {
			Want: "invalid in group 37: a write from before the faults was lost",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = r.Key == "37"
					return nil
				}
			},
		},
		"only one node has forgotten a group": {
			Want: "unknown a read of a check has missed an acknowledged write",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = r.Kind == "get" && r.Node == "n2"
					return nil
				}
			},
		},
		"a group without keys has a leader": {
			Want: "valid .*a leader was found in 1 group",
			Setup: func(c *probetest.Cluster) {
				report(c, "leader")
			},
		},
		"a group without keys has none": {
			Want: "unknown in group meta: no leader was found",
			Setup: func(c *probetest.Cluster) {
				report(c, "candidate")
			},
		},
	})
}
