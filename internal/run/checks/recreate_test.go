package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// deletes sets the effect of a deletion. The first deletion is answered with an error, which may be nil.
func deletes(c *probetest.Cluster, effect func(), first error) {
	c.Env.Can.GroupChanges.Delete = func(context.Context, clusters.Cluster, systems.GroupRequest) error {
		c.Update(effect)
		err := first
		first = nil
		return err
	}
}

func TestARecreatedGroupHasOnlyItsNewValues(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.GroupChanges.Scratch = "scratch"
		c.Env.Can.GroupChanges.Create = func(context.Context, clusters.Cluster, systems.GroupRequest) error { return nil }
		check := &Recreate{Env: c.Env}
		for range 2 {
			_, injectErr := check.Procedure().Inject(ctx, schedule.Planned{})
			_, healErr := check.Procedure().Heal(ctx, schedule.Planned{})
			if injectErr != nil || healErr != nil {
				t.Error(injectErr, healErr)
			}
		}
		time.Sleep(2 * time.Minute)
		check.AfterHealing(ctx)
	}, map[string]probetest.Case{
		"a correct cluster": {
			Want: "valid a deletion left no value behind in 1 group, and the writes after a deletion were kept",
			Setup: func(c *probetest.Cluster) {
				deletes(c, func() { clear(c.Values) }, nil)
			},
		},
		"an unanswered deletion arrives late": {Want: "valid", Setup: func(c *probetest.Cluster) {
			deletes(c, func() { clear(c.Values) }, context.DeadlineExceeded)
			time.AfterFunc(time.Minute, func() { c.Update(func() { clear(c.Values) }) })
		}},
		"an answered deletion is replayed": {
			Want: "invalid in group scratch: a write from after the deletion was lost",
			Setup: func(c *probetest.Cluster) {
				deletes(c, func() { clear(c.Values) }, nil)
				time.AfterFunc(time.Minute, func() { c.Update(func() { clear(c.Values) }) })
			},
		},
		"the values survive": {
			Want: "invalid in group scratch: a value from before the deletion is still there",
			Setup: func(c *probetest.Cluster) {
				deletes(c, func() {}, nil)
			},
		},
		"the new group is unreadable": {
			Want: "invalid in group scratch: no read was answered after healing",
			Setup: func(c *probetest.Cluster) {
				deletes(c, func() { clear(c.Values) }, nil)
				c.Fail(errors.New("internal error"), func(r *probetest.Request) bool { return r.Kind == "get" })
			},
		},
	})
}
