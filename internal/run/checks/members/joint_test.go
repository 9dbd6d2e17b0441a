package members

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// staysJoint makes some nodes list a change of n3 until a time, in a system that promises to complete its changes.
func staysJoint(until time.Duration, nodes ...string) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.Env.Traits.Survives = []string{declared.InterruptedChange}
		c.OnRequest = func(r *probetest.Request) error {
			if r.Kind == "list" && slices.Contains(nodes, r.Node) && c.History.Elapsed() < until {
				r.Members[2].Joint = true
			}
			return nil
		}
	}
}

func TestAJointConfigurationMustBeLeftIfThatIsPromised(t *testing.T) {
	stuckAnd := func(change func(*probetest.Cluster)) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			staysJoint(time.Hour, c.Env.Nodes...)(c)
			c.Env.Recovery.Healed = false
			change(c)
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := New(c.Env)
		for _, node := range c.Env.Nodes {
			check.DescribeList(ctx, node)
		}
		check.DemandJointLeft(ctx)
	}, map[string]probetest.Case{
		"no joint configuration": {Want: "nothing$", Setup: staysJoint(0)},
		"a slow change":          {Want: "valid n1 left its joint", Setup: staysJoint(5*time.Second, "n1", "n2", "n3")},
		"all nodes stay joint": {
			Want: "invalid the node n1 never leaves .* a change of n3", Setup: stuckAnd(func(*probetest.Cluster) {}),
		},
		"a follower stays joint": {Want: "invalid the node n2 never leaves", Setup: staysJoint(time.Hour, "n2")},
		"a node that may be removed stays joint": {Want: "nothing$", Setup: func(c *probetest.Cluster) {
			staysJoint(time.Hour, "n3")(c)
			c.Env.Recovery.Healed = false
		}},
		"an operator has to complete the change": {
			Want:  "nothing\nnote: the leader n1 .*interrupted-change",
			Setup: stuckAnd(func(c *probetest.Cluster) { c.Env.Traits.Survives = nil }),
		},
		"an overloaded machine": {Want: "unknown .*overloaded", Setup: stuckAnd((*probetest.Cluster).Overload)},
		"the new voters have no majority": {
			Want: "unknown a joint configuration is not left while no write succeeds",
			Setup: stuckAnd(func(c *probetest.Cluster) {
				list := c.OnRequest
				c.OnRequest = func(r *probetest.Request) error {
					if r.Kind == "put" {
						return errors.New("no quorum")
					}
					return list(r)
				}
			}),
		},
	})
}
