package checks

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// idleApplies lets n1 and n2 have 1000 and 999 entries. n3 begins without any, and gets some in each second.
func idleApplies(perSecond uint64, hasStates bool) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		indexOf := func(node string) uint64 {
			own := min(999, perSecond*uint64(c.History.Elapsed()/time.Second))
			return map[string]uint64{"n1": 1000, "n2": 999, "n3": own}[node]
		}
		c.OnStatus = func(node string, status *histories.Status) {
			*status = histories.Status{Last: indexOf(node), Commit: indexOf(node)}
		}
		c.OnState = func(node string, state *histories.State) { *state = histories.State{At: indexOf(node)} }
		if !hasStates {
			c.Env.Can.State = nil
		}
	}
}

// reports lets n3 apply nothing, and gives it and the other nodes their statuses.
func reports(own, others histories.Status) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		idleApplies(0, true)(c)
		c.OnStatus = func(node string, status *histories.Status) {
			*status = others
			if node == "n3" {
				*status = own
			}
		}
	}
}

func TestAFollowerMustCatchUpWithoutRequests(t *testing.T) {
	const accused = "invalid the node n3 does not catch up in an idle cluster"
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			t.Errorf("the check has sent a %s", r.Kind)
			return nil
		}
		Idle{c.Env}.DemandCatchUp(ctx, "n3")
	}, map[string]probetest.Case{
		"its state reaches the other follower":  {Want: "valid n3 caught up", Setup: idleApplies(500, true)},
		"its status reaches the other follower": {Want: "valid n3 caught up", Setup: idleApplies(500, false)},
		"its state stays empty":                 {Want: accused, Setup: idleApplies(0, true)},
		"its status stays empty":                {Want: accused, Setup: idleApplies(0, false)},
		"it is slow":                            {Want: "valid .*still advances", Setup: idleApplies(1, true)},
		"it has the entries, but not their commit": {
			Want:  "valid .*an idle follower has not learnt of the last commit",
			Setup: reports(histories.Status{Last: 999, Commit: 998}, histories.Status{Last: 999, Commit: 999}),
		},
		"it knows of the commit, but applies nothing": {
			Want:  accused,
			Setup: reports(histories.Status{Last: 999, Commit: 999}, histories.Status{Last: 999, Commit: 999}),
		},
		"no status shows the log": {
			Want: "unknown .*add `last` and `commit`", Setup: reports(histories.Status{}, histories.Status{Commit: 999}),
		},
		"it does not answer": {Want: "unknown .*does not answer", Setup: func(c *probetest.Cluster) {
			idleApplies(500, true)(c)
			c.MuteState("n3")
		}},
		"it is a witness": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			idleApplies(0, true)(c)
			c.Env.Traits.NeverLead = []string{"n3"}
		}},
		"it has the data, but not its index": {Want: "valid n3 caught up", Setup: func(c *probetest.Cluster) {
			c.OnState = func(node string, state *histories.State) {
				state.Parts = map[string]string{"keys": "equal"}
				state.At = map[string]uint64{"n1": 1000, "n2": 1000}[node]
			}
		}},
	})
}
