package latent

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// overloaded is a clock whose short waits end late.
type overloaded struct{ clock.Clock }

func (o overloaded) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	wake, onTime := o.Clock.NewWaiter()
	return wake, func(ctx context.Context, until time.Duration) {
		onTime(ctx, max(until, o.Now()+100*time.Millisecond))
	}
}

func doesNotRestart(c *probetest.Cluster) {
	c.Fail(errors.New("no leader"), func(r *probetest.Request) bool { return r.Kind == "put" && c.HasRestarted })
}

func diskOfN2Differs(c *probetest.Cluster) {
	c.OnRequest = func(r *probetest.Request) error {
		r.IsIgnored = r.Kind == "get" && c.Leader == "n2" && c.HasRestarted
		return nil
	}
}

func TestEachNodeMustServeItsDataAsTheLeaderAndAfterARestart(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = 10 * time.Millisecond
		if err := c.UseRegisters(100).Run(ctx, ctx); err != nil {
			t.Error(err)
		}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Begin, ReadFromEachLeader, ReadAfterRestart)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*under the leader n1, n2, n3.*served after its restart"},
		"n3 never leads": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool {
				return r.Kind == "transfer" && r.Node == "n3"
			})
		}},
		"transfers are refused after a restart": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(histories.Definite(errors.New("no")), func(r *probetest.Request) bool {
				return r.Kind == "transfer" && c.HasRestarted
			})
		}},
		"kills are not allowed": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Env.ProbeFaults = []string{"pause", "transfer"}
			doesNotRestart(c)
		}},
		"the machine is overloaded": {Want: "unknown", Setup: func(c *probetest.Cluster) {
			c.Env.Clock = overloaded{c.Env.Clock}
			doesNotRestart(c)
		}},
		"it does not restart": {
			Want:  "invalid no write was accepted after a restart of all nodes",
			Setup: doesNotRestart,
		},
		"transfers hang after a restart": {
			Want: "invalid a transfer to n. does not end",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool {
					return r.Kind == "transfer" && c.HasRestarted
				})
			},
		},
		"n3 serves no reads as the leader": {
			Want: "invalid the node n3 no longer answers the final reads",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "get" && c.Leader == "n3" })
			},
		},
		"the disk of n2 differs": {Want: "invalid .*n2", Setup: diskOfN2Differs},
		"it differs, and there are no transfers": {Want: "invalid .*n2", Setup: func(c *probetest.Cluster) {
			c.Env.ProbeFaults = []string{"kill"}
			diskOfN2Differs(c)
		}},
	})
}

func TestAFollowerMustCatchUpWithoutAWrite(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, CheckIdle)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid"},
		"only the leader is behind": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			c.Nodes["n2"].Applied = 1
			c.Nodes["n3"].Applied = 1
		}},
		"a follower is behind": {Want: "invalid the node n2 does not catch up", Setup: func(c *probetest.Cluster) {
			c.Nodes["n1"].Applied = 1
		}},
	})
}
