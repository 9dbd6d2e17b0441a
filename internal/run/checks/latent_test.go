package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func doesNotRestart(c *probetest.Cluster) {
	c.Fail(errors.New("no leader"), func(r *probetest.Request) bool { return r.Kind == "put" && c.HasRestarted })
}

func diskOfN2Differs(c *probetest.Cluster) {
	c.OnRequest = func(r *probetest.Request) error {
		r.IsIgnored = r.Kind == "get" && c.Leader == "n2" && c.HasRestarted
		return nil
	}
}

type unkillable struct{ *probetest.Cluster }

func (unkillable) SetKilled(context.Context, string, bool) error {
	return errors.New("the agent is busy")
}

func TestEachNodeMustServeItsDataAsTheLeaderAndAfterARestart(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.End = 10 * time.Millisecond
		if err := c.UseRegisters(100).Run(ctx, ctx); err != nil {
			t.Error(err)
		}
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, BeginLatent, ReadFromEachLeader, ReadAfterRestart)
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
		"n3 has stayed a learner": {Want: "unknown --probe-faults had no effect", Setup: func(c *probetest.Cluster) {
			c.Env.MembersMayDiffer = true
			c.Nodes["n3"].Learner = true
		}},
		"only the leader lists the members": {Want: "valid .*note: --probe-faults had no effect", Setup: func(c *probetest.Cluster) {
			c.Env.MembersMayDiffer = true
			c.Fail(errors.New("not the leader"), func(r *probetest.Request) bool { return r.Kind == "list" && r.Node != c.Leader })
		}},
		"a node cannot be killed": {Want: "unknown a fault of the checks after healing has failed", Setup: func(c *probetest.Cluster) {
			c.Env.Cluster = unkillable{c}
		}},
		"kills are not allowed": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Env.ProbeFaults = []string{"pause", "transfer"}
			doesNotRestart(c)
		}},
		"the machine is overloaded": {Want: "unknown", Setup: func(c *probetest.Cluster) {
			c.Overload()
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
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, CheckAfterIdling)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid"},
		"the leader is behind until a write": {Want: "valid .*only with the next write", Setup: func(c *probetest.Cluster) {
			c.Nodes["n2"].Applied = 1
			c.Nodes["n3"].Applied = 1
		}},
		"the leader stays behind": {Want: "invalid the node n1 .*even after a write", Setup: func(c *probetest.Cluster) {
			c.Update(func() { c.Committed = 9 })
			c.OnState = func(node string, state *histories.State) {
				if node == "n1" {
					state.At = 1
				}
			}
		}},
		"a follower reports no state": {
			Want:  "unknown a node of the healed cluster does not answer `state`",
			Setup: func(c *probetest.Cluster) { c.MuteState("n2") },
		},
		"a follower is behind": {Want: "invalid the node n2 does not catch up", Setup: func(c *probetest.Cluster) {
			c.Nodes["n1"].Applied = 1
		}},
	})
}
