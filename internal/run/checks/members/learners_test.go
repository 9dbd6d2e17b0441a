package members

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// learnerLags keeps n3 at the first index until a time, in a system whose nodes report only their commit indexes.
func learnerLags(until time.Duration) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.Env.Can.State = nil
		c.Update(func() { c.Committed = 1000 })
		c.OnStatus = func(node string, status *histories.Status) {
			if node == "n3" && c.History.Elapsed() < until {
				status.Commit = 1
			}
		}
	}
}

// stuckUnderPartition keeps n3 behind, and begins a partition after some time.
func stuckUnderPartition(after time.Duration) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		learnerLags(time.Hour)(c)
		time.AfterFunc(after, func() {
			c.Env.Observer.NoteFault(&histories.Fault{ID: 2, Name: "partition", Phase: histories.Inject})
		})
	}
}

func TestALearnerThatSeemsStuckMustCatchUpBeforeItsPromotion(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := New(c.Env)
		check.Requested.Note(demotion, nil, false)
		c.Env.Observer.NoteFault(&histories.Fault{ID: 1, Name: "demote", Phase: histories.Inject, Nodes: []string{"n3"}})
		for range 2 {
			time.Sleep(learnerGrace)
			for _, node := range c.Env.Nodes {
				c.Env.Observer.Report(node, c.Env.Statuses.Current(ctx, node))
			}
		}
		check.BeforePromotion(ctx, "n3")
	}, map[string]probetest.Case{
		"a healthy learner is not delayed": {Want: "nothing", Setup: learnerLags(0)},
		"a long transfer":                  {Want: "valid the learner n3 caught up", Setup: learnerLags(8 * time.Second)},
		"it refuses every snapshot":        {Want: "invalid the learner n3 does not catch up", Setup: learnerLags(time.Hour)},
		"another fault is active":          {Want: "nothing", Setup: stuckUnderPartition(0)},
		"another fault begins":             {Want: "nothing", Setup: stuckUnderPartition(5 * time.Second)},
		"only the leader reports an index": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			learnerLags(0)(c)
			c.OnStatus = func(node string, status *histories.Status) {
				if node != "n1" {
					status.Commit = 0
				}
			}
		}},
		"an overloaded machine": {Want: "unknown .*overloaded", Setup: func(c *probetest.Cluster) {
			learnerLags(time.Hour)(c)
			c.Overload()
		}},
	})
}

func TestACommitIndexShowsWhetherALearnerCatchesUp(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		New(c.Env).DemandCatchUp(ctx, "n3")
	}, map[string]probetest.Case{
		"it gets nothing": {Want: "invalid the learner n3 does not catch up", Setup: learnerLags(time.Hour)},
		"it learns of a commit with the next entry": {Want: "valid the learner n3", Setup: func(c *probetest.Cluster) {
			learnerLags(0)(c)
			c.OnStatus = func(node string, status *histories.Status) {
				if node == "n3" {
					status.Commit--
				}
			}
		}},
		"it counts from its own start": {Want: "valid .*still advances", Setup: func(c *probetest.Cluster) {
			learnerLags(0)(c)
			c.OnStatus = func(node string, status *histories.Status) {
				if node == "n3" {
					status.Commit -= 999
				}
			}
		}},
	})
}
