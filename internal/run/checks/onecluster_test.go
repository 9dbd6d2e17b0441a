package checks

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// applies makes n3 begin without entries, and apply some in each second.
func applies(perSecond uint64) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnState = func(node string, state *histories.State) {
			if node == "n3" {
				state.At = perSecond * uint64(c.History.Elapsed()/time.Second)
			}
		}
	}
}

func TestANodeThatStartedEmptyMustJoin(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Update(func() { c.Committed = 1000 })
		OneCluster{Env: c.Env, Members: members.New(c.Env), StartWasDisturbed: true}.Run(ctx)
	}, map[string]probetest.Case{
		"n3 catches up":      {Want: "valid n1, n2, n3 caught up", Setup: applies(500)},
		"n3 is slow":         {Want: "valid n1, n2 caught up", Setup: applies(1)},
		"n3 applies nothing": {Want: "invalid the node n3 started empty and does not join", Setup: applies(0)},
		"n2 acknowledges nothing": {
			Want: "invalid no write was accepted by a quorum that needs",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(*probetest.Request) bool { return c.Nodes["n3"].Paused })
			},
		},
	})
}

func n3Lags(c *probetest.Cluster) {
	c.OnRequest = func(r *probetest.Request) error {
		r.IsIgnored = r.Kind == "get" && r.Node == "n3" && c.History.Elapsed() < 3*time.Second
		return nil
	}
}

func TestTheNodesMustHaveEachOthersWrites(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) { newSharedWrites(c.Env, "key-").DemandShared(ctx) }, map[string]probetest.Case{
		"n3 refuses requests": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(new(histories.NotLeader), func(r *probetest.Request) bool { return r.Node == "n3" })
		}},
		"n3 lags": {Want: "unknown .*n3 answered without the key", Setup: n3Lags},
		"n3 lags, as stated": {Want: "valid", Setup: func(c *probetest.Cluster) {
			n3Lags(c)
			c.Env.Consistency = consistency.Sequential
		}},
		"n3 is alone, and some reads time out": {
			Want: "invalid the nodes have formed more than one cluster",
			Setup: func(c *probetest.Cluster) {
				count := 0
				c.OnRequest = func(r *probetest.Request) error {
					if r.Node == "n3" {
						r.Key = "own " + r.Key
					}
					count++
					if count%7 == 0 {
						return context.DeadlineExceeded
					}
					return nil
				}
			},
		},
	})
}
