package fewvoters

import (
	"context"
	"errors"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

func TestOneAndTwoVotersMustServe(t *testing.T) {
	isVoter := func(n *probetest.Node) bool { return !n.Learner }
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Check)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*writes were accepted after changes of n2, n3"},
		"learners refuse reads": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no"), func(r *probetest.Request) bool { return r.Kind == "get" && c.Nodes[r.Node].Learner })
		}},
		"it keeps three voters": {Want: "nothing.*ended early", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "demote" })
		}},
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
