package checks

import (
	"context"
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// listsAllVotersUntil lets n1 list every node as a voter until a number of writes are committed.
func listsAllVotersUntil(writes uint64) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			for i := range r.Members {
				r.Members[i].Voter = r.Members[i].Voter || r.Node == "n1" && c.Committed < writes
			}
			return nil
		}
	}
}

func TestOneAndTwoVotersMustServe(t *testing.T) {
	isVoter := func(n *probetest.Node) bool { return !n.Learner }
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, FewVoters)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*writes were accepted after changes of n2, n3"},
		"learners refuse reads": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no"), func(r *probetest.Request) bool { return r.Kind == "get" && c.Nodes[r.Node].Learner })
		}},
		"it keeps three voters": {Want: "nothing.*ended early", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "demote" })
		}},
		"n1 never lists a demotion":       {Want: "invalid the members on n1 are wrong", Setup: listsAllVotersUntil(100)},
		"n1 lists it with the next write": {Want: "valid .*final members were right", Setup: listsAllVotersUntil(1)},
		"promotions hang": {
			Want: "invalid a membership change of n. does not end",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "promote" })
			},
		},
		"one voter never commits": {
			Want: "invalid no write was accepted after a change of",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "put" && len(c.Where(isVoter)) == 1 })
			},
		},
	})
}
