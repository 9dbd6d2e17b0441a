package checks

// This file demotes one node after the other until a single voter is left, and then promotes them again.
//
// Quorums of one and two nodes take unusual paths through a system. The check catches a single voter that never commits
// because it waits for an acknowledgement, and a promotion that never ends. It must not accuse a system that insists on
// keeping three voters, or whose learners serve no reads.

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var writeChanged = demands.Demand{
	Key: histories.WriteChanged, Checker: demands.Progress, Class: demands.Liveness,
	Met:     "writes were accepted after changes of NODE",
	Unmet:   "no write was accepted after a change of NODE",
	Excuses: demands.NeedsEveryNode,
}

// FewVoters demands a write after each change of the voters.
func FewVoters(ctx context.Context, s *disturb.Session) bool {
	if !s.CanChangeVotes() {
		return true
	}
	s.FindReaders(ctx)
	var learners []string
	for len(learners) < len(s.Nodes)-1 {
		voters := schedule.Without(s.Nodes, learners)
		// Among few voters the leader is spared, because its demotion can leave the others without a quorum forever.
		if len(voters) <= 3 {
			voters = probe.Except(voters, s.AwaitLeader(ctx))
		}
		node := disturb.Pick(s.Random, voters)
		if !s.ChangeVote(ctx, clusters.DemoteMember, node) {
			return false
		}
		// A learner need not serve reads, but if the first one does, all of them must.
		if len(learners) == 0 {
			s.AllServeReads = s.AllServeReads && s.Requests.Demand(ctx, []string{node}, 0, s.Requests.Read) == nil
		}
		learners = append(learners, node)
		if !demandWithVoters(ctx, s, node, len(s.Nodes)-len(learners)) {
			return false
		}
	}
	for i, node := range learners {
		if !s.ChangeVote(ctx, clusters.PromoteMember, node) || !demandWithVoters(ctx, s, node, i+2) {
			return false
		}
	}
	return true
}

// demandWithVoters demands a write after the vote of a node was changed, and that the node gets it.
func demandWithVoters(ctx context.Context, s *disturb.Session, node string, voters int) bool {
	situation := fmt.Sprintf("after a change of %s, %d of the %d nodes voted", node, voters, len(s.Nodes))
	return s.DemandWrite(ctx, writeChanged, node, situation) && s.DemandIdleCatchUp(ctx, situation, node)
}
