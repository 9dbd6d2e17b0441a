package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

var errRefused = errors.New("500 no")

func demandWrites(ctx context.Context, c *probetest.Cluster) {
	check := &Writes{Env: c.Env, Members: members.New(c.Env)}
	if check.IsDue(ctx) && check.AfterHealing(ctx) {
		check.WithEachNode(ctx)
	}
}

func TestTheHealedClusterMustAcceptWritesWithEachNode(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.ProbeEachNode = true
		demandWrites(ctx, c)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*n1, n2, n3 stopped in turn.*under the leader n1, n2, n3"},
		"a slow election": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(*probetest.Request) bool { return c.History.Elapsed() < 9*time.Second })
		}},
		"followers refuse": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errRefused, func(r *probetest.Request) bool { return r.Kind == "put" && r.Node != c.Leader })
		}},
		"transfers are refused": {Want: "valid .*could not make n2 the leader", Setup: func(c *probetest.Cluster) {
			c.Fail(errRefused, func(r *probetest.Request) bool { return r.Kind == "transfer" })
		}},
		"it is read-only": {Want: "invalid no write was accepted after healing", Setup: func(c *probetest.Cluster) {
			c.Fail(errRefused, func(r *probetest.Request) bool { return r.Kind == "put" })
		}},
		"n3 cannot lead": {
			Want: "invalid no write was accepted under the leader n3",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errRefused, func(r *probetest.Request) bool {
					return r.Kind == "put" && c.Leader == "n3" && !c.Nodes["n1"].Paused
				})
			},
		},
		"the final reads have failed": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			c.Env.Recovery.ReadsAnswered = false
		}},
	})
}

func TestANodeThatStaysBehindMustStillServeInAQuorum(t *testing.T) {
	probetest.Test(t, demandWrites, map[string]probetest.Case{
		"no node lags": {Want: "valid a write was accepted after healing$"},
		"n3 only applies late": {Want: "valid .*stopped in turn", Setup: func(c *probetest.Cluster) {
			c.Env.Recovery.NodeLags = true
		}},
		"n3 gets no entries": {
			Want: "invalid no write was accepted while n2 was stopped.*the hook ran",
			Setup: func(c *probetest.Cluster) {
				c.Env.Recovery.NodeLags = true
				c.Env.AfterUnmetDemand = func() { c.Env.Say("the hook ran") }
				c.Fail(errRefused, func(*probetest.Request) bool { return c.Nodes["n2"].Paused })
			},
		},
	})
}

func TestASilentQuorumIsAccusedOnlyIfItStillAcceptsNoWrite(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		time.Sleep(time.Minute)
		(&Writes{Env: c.Env}).FromQuorum(ctx, "n2", []string{"n1", "n2"}, time.Minute)
	}, map[string]probetest.Case{
		"it serves again": {Want: "valid"},
		"it stays silent": {
			Want: "invalid no write was accepted by a quorum that needs n2",
			Setup: func(c *probetest.Cluster) {
				c.Fail(errRefused, func(r *probetest.Request) bool { return r.Kind == "put" })
			},
		},
		"a host was lost": {Want: "unknown", Setup: func(c *probetest.Cluster) {
			c.Env.Record(histories.Event{F: histories.Lost, Node: "n2"})
			c.Fail(errRefused, func(r *probetest.Request) bool { return r.Kind == "put" })
		}},
	})
}
