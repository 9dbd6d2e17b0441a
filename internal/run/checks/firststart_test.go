package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const faultTime = 8 * time.Second

// waiting is a nemesis that only takes its time.
type waiting struct{}

func (waiting) Observe(schedule.Event) {}

func (waiting) Run(context.Context) error {
	time.Sleep(faultTime)
	return nil
}

func TestAStartUnderFaultsMustEndInExactlyOneCluster(t *testing.T) {
	errNoQuorum := errors.New("no quorum")
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := &FirstStart{Env: c.Env, Starter: launch.New(&followers.Check{Env: c.Env, Members: members.New(c.Env)})}
		err := check.Start(ctx, c, []schedule.Step{{Duration: faultTime, Fault: "pause", DuringStart: true}}, waiting{})
		if (err != nil) != c.Env.Demands.AnyUnmet() {
			t.Errorf("the start returns %v, but has the result %s", err, c.Result())
		}
	}, map[string]probetest.Case{
		"n3 waits long after the faults": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errNoQuorum, func(r *probetest.Request) bool { return r.Node == "n3" && c.History.Elapsed() < 3*faultTime })
		}},
		"n3 refuses as a follower": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(new(histories.NotLeader), func(r *probetest.Request) bool { return r.Node == "n3" })
		}},
		"n3 never serves": {Want: "invalid the cluster did not form", Setup: func(c *probetest.Cluster) {
			c.Fail(errNoQuorum, func(r *probetest.Request) bool { return r.Node == "n3" })
		}},
		"n3 is alone at first": {
			Want: "invalid the nodes have formed more than one cluster",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					if r.Node == "n3" && c.History.Elapsed() < faultTime {
						r.Key = "own " + r.Key
					}
					return nil
				}
			},
		},
	})
}
