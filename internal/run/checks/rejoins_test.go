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

const accused = "invalid the node n3 never rejoins the cluster"

// lags lets n1 and n2 have 1000 entries, and n3 as many as a function says.
func lags(indexOfLast func(*probetest.Cluster) uint64, more ...func(*probetest.Cluster)) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		indexOf := func(node string) uint64 {
			return map[string]uint64{"n1": 1000, "n2": 1000, "n3": indexOfLast(c)}[node]
		}
		c.OnStatus = func(node string, status *histories.Status) { status.Commit = indexOf(node) }
		c.OnState = func(node string, state *histories.State) { *state = histories.State{At: indexOf(node)} }
		c.Env.Recovery.NodeLags = true
		for _, setup := range more {
			setup(c)
		}
	}
}

func stuck(*probetest.Cluster) uint64 { return 8 }

func slow(c *probetest.Cluster) uint64 { return uint64(c.History.Elapsed() / time.Second) }

func TestANodeWhoseStateLagsMustAdvance(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		Rejoins{Env: c.Env, Members: members.New(c.Env)}.IfStateLags(ctx)
	}, map[string]probetest.Case{
		"no node lags": {Want: "nothing"},
		"it is stuck":  {Want: accused + ".*stays at index 8", Setup: lags(stuck)},
		"it is slow":   {Want: "valid .*still advances", Setup: lags(slow)},
		"it needs further writes": {Want: "valid .*n3 rejoined", Setup: lags(func(c *probetest.Cluster) uint64 {
			return 990 + c.Committed
		})},
		"it is a witness": {Want: "valid n1, n2 rejoined", Setup: lags(stuck, func(c *probetest.Cluster) {
			c.Env.Traits.NeverLead = []string{"n3"}
		})},
		"no quorum has to serve": {Want: "nothing", Setup: lags(stuck, func(c *probetest.Cluster) {
			c.Env.ServeWithin = 0
		})},
		"no write succeeds": {Want: "unknown .*no write succeeds", Setup: lags(stuck, func(c *probetest.Cluster) {
			c.Fail(errors.New("500 no"), func(r *probetest.Request) bool { return r.Kind == "put" })
		})},
	})
}

func TestWithoutStatesTheStatusesShowWhoLags(t *testing.T) {
	reports := func(statuses map[string]histories.Status) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.OnStatus = func(node string, status *histories.Status) { *status = statuses[node] }
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.State = nil
		for _, node := range c.Env.Nodes {
			c.Env.Observer.Report(node, c.Env.Statuses.Current(ctx, node))
		}
		Rejoins{Env: c.Env, Members: members.New(c.Env)}.IfStatusLags(ctx)
	}, map[string]probetest.Case{
		"no node lags": {Want: "nothing"},
		"it is stuck":  {Want: accused, Setup: lags(stuck)},
		"it is slow":   {Want: "valid .*still advances", Setup: lags(slow)},
		"only the leader has a commit index": {
			Want: "nothing", Setup: reports(map[string]histories.Status{"n1": {Commit: 1000}}),
		},
		"it stays in a later term": {
			Want:  accused + ".*in term 9",
			Setup: reports(map[string]histories.Status{"n1": {Term: 2}, "n2": {Term: 2}, "n3": {Term: 9}}),
		},
		"each node reports the term in which it last led": {
			Want:  "nothing",
			Setup: reports(map[string]histories.Status{"n1": {Term: 2}, "n2": {Term: 3}, "n3": {Term: 9}}),
		},
	})
}
