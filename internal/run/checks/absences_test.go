package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

// neverGivesUp blocks all writes after a transfer to an absent node.
func neverGivesUp(c *probetest.Cluster) {
	isTransferring := false
	c.Fail(errors.New("a transfer is in progress"), func(r *probetest.Request) bool {
		isTransferring = isTransferring || r.Kind == "transfer" && c.Nodes[r.Node].IsAbsent()
		return isTransferring
	})
}

// missesItsPromotion lets a node withhold its vote if it returns from its promotion to a cluster without a leader.
func missesItsPromotion(c *probetest.Cluster) {
	promoted := ""
	c.Fail(errors.New("no quorum"), func(r *probetest.Request) bool {
		if r.Kind == "promote" {
			promoted = r.Node
		}
		absent := c.Where((*probetest.Node).IsAbsent)
		if len(absent) == 0 {
			promoted = ""
		}
		return promoted != "" && absent[0] != promoted
	})
}

func TestANodeThatReturnsMustCatchUpAndVote(t *testing.T) {
	probetest.TestSeeds(t, 12, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, Absences)
		if absent := c.Where((*probetest.Node).IsAbsent); len(absent) > 0 {
			t.Errorf("%v are still absent", absent)
		}
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid"},
		"n3 recovers slowly": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.OnState = func(node string, state *histories.State) {
				if node == "n3" {
					state.At = min(state.At, uint64(c.History.Elapsed()/time.Second))
				}
			}
		}},
		"n3 no longer serves reads as a follower": {
			Want: "invalid the node n3 serves no read in an idle cluster",
			Setup: func(c *probetest.Cluster) {
				c.Env.Followers.Update(func(f *clientloop.Followers) { f.ServeReads = true })
				c.Fail(errors.New("sealed"), func(r *probetest.Request) bool { return r.Kind == "get" && r.Node == "n3" })
			},
		},
		"no node reads an unused key": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Env.Followers.Update(func(f *clientloop.Followers) { f.ServeReads = true })
			c.Fail(errors.New("no such key"), func(r *probetest.Request) bool { return r.Kind == "get" })
		}},
		"transfers hang": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "transfer" })
		}},
		"it promises no service": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			c.Env.ServeWithin = 0
			neverGivesUp(c)
		}},
		"only writes replicate": {
			Want: "invalid the node n. does not catch up in an idle cluster",
			Setup: func(c *probetest.Cluster) {
				c.OnlyWritesReplicate = true
			},
		},
		"a transfer is never given up": {
			Want:  "invalid no write was accepted while n. was absent",
			Setup: neverGivesUp,
		},
		"a promoted node does not vote": {
			Want:  "invalid no write was accepted by a quorum that needs",
			Setup: missesItsPromotion,
		},
	})
}

func TestAFollowerThatReturnsMustNotDeposeAStableLeader(t *testing.T) {
	deposes := func(times int, isPromised bool) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.Env.StableLeader = isPromised
			c.OnEvent = func() {
				if len(c.Where((*probetest.Node).IsAbsent)) == 0 && int(c.Term) <= times {
					c.Elect("")
				}
			}
		}
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, CheckStableLeader)
	}, map[string]probetest.Case{
		"no election":                    {Want: "valid no follower was seen to depose the leader$", Setup: deposes(0, true)},
		"two elections in three returns": {Want: "unknown an election has followed.*`stable-leader`", Setup: deposes(2, true)},
		"one election on an overloaded machine": {Want: "valid .*an election has followed", Setup: func(c *probetest.Cluster) {
			deposes(1, true)(c)
			c.Overload()
		}},
		"no promise":  {Want: "nothing", Setup: deposes(3, false)},
		"no pre-vote": {Want: "invalid a follower that returns deposes the leader", Setup: deposes(3, true)},
	})
}

func TestTheLateEndOfAFailedTransferOnlyCostsATry(t *testing.T) {
	// takesOver lets each follower that returns win an election, until there have been so many.
	takesOver := func(times int) func(*probetest.Cluster) {
		return func(c *probetest.Cluster) {
			c.Env.StableLeader = true
			c.Fail(errors.New("no answer"), func(r *probetest.Request) bool { return r.Kind == "transfer" })
			var absent []string
			c.OnEvent = func() {
				returned := absent
				absent = c.Where((*probetest.Node).IsAbsent)
				if len(absent) == 0 && len(returned) > 0 && int(c.Term) <= times {
					c.Elect(returned[0])
				}
			}
		}
	}
	failTransfers := func(ctx context.Context, s *disturb.Session) bool {
		for _, node := range s.Nodes {
			_ = s.Transfer(ctx, node, time.Second) // Each of them fails.
		}
		return true
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		disturb.Run(ctx, members.New(c.Env), c.Env.ProbeFaults, failTransfers, CheckStableLeader)
	}, map[string]probetest.Case{
		"one election":               {Want: "valid no follower was seen to depose the leader$", Setup: takesOver(1)},
		"an election at each return": {Want: "invalid a follower that returns deposes the leader", Setup: takesOver(100)},
	})
}
