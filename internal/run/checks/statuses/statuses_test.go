package statuses

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// followersLag makes the followers report the index 10 until a time. The leader has the entry 11 from the start.
func followersLag(until time.Duration) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnStatus = func(node string, status *histories.Status) {
			if node == "n1" {
				status.Last = max(status.Last, 11)
			} else if c.History.Elapsed() < until {
				status.Last, status.Commit = 10, 10
			}
		}
	}
}

// commitsBeyondLog is [followersLag], but from a time on the log of n3 ends below its commit index.
func commitsBeyondLog(until, from time.Duration) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		followersLag(until)(c)
		lag := c.OnStatus
		c.OnStatus = func(node string, status *histories.Status) {
			lag(node, status)
			if node == "n3" && c.History.Elapsed() >= from {
				status.Last = 5
			}
		}
	}
}

func TestACommitWithoutAMajorityIsAccusedOnlyIfItIsConfirmed(t *testing.T) {
	const faultsEnd = 3 * ConfirmationTime
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Hosts = struct{ clusters.Cluster }{}
		c.Checkers = []checkers.Checker{Checker{}}
		check := &Check{Env: c.Env, Members: members.New(c.Env)}
		check.Perform = func(schedule.Step, func(histories.Event)) func() {
			c.Env.Say("cut")
			return func() { c.Env.Say("restored") }
		}
		check.Begin()
		c.Env.Observer.NoteFault(&histories.Fault{ID: 1, Name: "partition", Phase: histories.TookEffect})
		for ; c.History.Elapsed() < faultsEnd; time.Sleep(probe.PollInterval) {
			// The leader commits the entry 11 after a second.
			c.Update(func() { c.Committed = 10 + min(1, uint64(c.History.Elapsed()/time.Second)) })
			for _, node := range c.Env.Nodes {
				c.Env.Statuses.Current(ctx, node)
			}
		}
		check.TestIndexes(ctx)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid"},
		"the statuses lag briefly": {
			Want:  "valid .*did not confirm.*cut.*restored",
			Setup: followersLag(1500 * time.Millisecond),
		},
		"the indexes of followers never move": {Want: "valid .*indexes have failed a test", Setup: followersLag(time.Hour)},
		"no status ever has an uncommitted entry": {
			Want: "unknown .*never seen above.*remove it from `status`",
			Setup: func(c *probetest.Cluster) {
				c.OnStatus = func(node string, status *histories.Status) {
					if node != "n1" && c.History.Elapsed() < faultsEnd {
						status.Last, status.Commit = 10, 10
					}
				}
			},
		},
		"a log ends below its commit index only after the violation": {
			Want: "unknown .*which may have caused that", Setup: commitsBeyondLog(faultsEnd, faultsEnd),
		},
		"a log always ends below its commit index": {
			Want: "valid .*indexes have failed a test", Setup: commitsBeyondLog(faultsEnd, 0),
		},
		"only the leader has the entry": {Want: "invalid .*cut.*restored", Setup: followersLag(faultsEnd)},
	})
}
