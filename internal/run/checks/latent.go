package checks

// This file looks for damage that the faults have left in a node, but that no client has seen yet.
//
// Many systems answer every read from the leader's memory. The check therefore repeats the final reads while each node
// leads, and again after all nodes have restarted from their disks. That catches a follower or a disk that differs from
// the others, and a cluster that cannot restart. It must not accuse a system that keeps some nodes from leading or
// refuses a transfer, or a node that recovers slowly.

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var readsAgain = demands.Demand{
	Key: histories.ReadsAgain, Checker: demands.Progress, Class: demands.Liveness,
	Met:     "NODE answered the final reads again",
	Unmet:   "the node NODE no longer answers the final reads",
	Excuses: demands.NeedsEveryNode,
}

// CheckAfterIdling demands that every node catches up after healing although nobody writes, because the next write
// could repair a node that is stuck.
func CheckAfterIdling(ctx context.Context, s *disturb.Session) bool {
	// With several Raft groups, the followers of an idle group may lag until it is written to.
	if s.Can.State == nil || s.Groups.Count > 1 {
		return true
	}
	return s.DemandIdleCatchUp(ctx, "after all faults were healed", s.Nodes...)
}

// BeginLatent announces the search for latent damage. It reports false if the search is impossible, because it is
// unknown which nodes are a quorum.
func BeginLatent(ctx context.Context, s *disturb.Session) bool {
	if !s.NeedAllToVote(ctx, "--probe-faults had no effect") {
		return false
	}
	s.Say("probing the healed cluster with %s", lists.And(s.ProbeFaults))
	return true
}

// ReadFromEachLeader repeats the final reads on each node while it leads.
func ReadFromEachLeader(ctx context.Context, s *disturb.Session) bool {
	left := slices.Clone(s.Nodes)
	for try := 0; try < 2*len(s.Nodes) && len(left) > 0; try++ {
		leader := s.AwaitLeader(ctx)
		if !slices.Contains(left, leader) {
			if !changeLeader(ctx, s, leader, left[try%len(left)], left) {
				return false
			}
			leader = s.AwaitLeader(ctx)
		}
		if !slices.Contains(left, leader) {
			continue
		}
		left = probe.Except(left, leader)
		situation := leader + " had become the leader"
		if !demandReads(ctx, s, leader, situation) || !s.DemandWrite(ctx, probe.WriteLeading, leader, situation) {
			return false
		}
	}
	const situation = "the probes could not make it the leader"
	return lists.All(left, func(node string) bool { return demandReads(ctx, s, node, situation) })
}

// ReadAfterRestart kills all nodes, so that they have only what is on their disks, and reads from each leader again.
func ReadAfterRestart(ctx context.Context, s *disturb.Session) bool {
	if !s.May(faultspec.ProbeKill) {
		return true
	}
	return s.RestartAll(ctx) && ReadFromEachLeader(ctx, s)
}

// changeLeader tries to make next the leader. If the system has no transfers, any of the wanted nodes will do.
func changeLeader(ctx context.Context, s *disturb.Session, leader, next string, wanted []string) bool {
	if s.CanTransfer() {
		return s.DemandTransfer(ctx, next)
	}
	if leader == "" || s.Spare() == 0 {
		return true
	}
	return s.ForceElection(ctx, s.AnyAbsence(), wanted, func() bool {
		if !s.DemandWrite(ctx, probe.WriteAbsent, leader, s.DescribeAbsent()) {
			return false
		}
		// Without this wait, the observer could mistake the returning leader for the current one.
		s.AwaitLeader(ctx)
		return true
	})
}

// demandReads repeats the final reads on a node, for the checkers of the workload. The node is accused only if it
// answers none for a whole limit.
func demandReads(ctx context.Context, s *disturb.Session, node, situation string) bool {
	if !s.ReadsAreLatest() {
		return true
	}
	// A watch of changes that were compacted is refused, which is an answer too.
	answers := func() int { return int(s.Outcomes.OK.Load() + s.Outcomes.Refused.Load()) }
	return s.Demand(ctx, readsAgain, node, situation, func() error {
		for ops := s.Loop.FinalReads(); len(ops) > 0; {
			before := answers()
			limited, cancel := context.WithTimeout(ctx, s.Patience())
			ending, stopWaiting := context.WithTimeout(ctx, s.Patience()+max(s.OpTimeout, s.MinFinalTimeout)+probe.ReturnLimit)
			returned, err := s.Loop.StartReadsOn(limited, []string{node}, ops).Await(ending)
			cancel()
			stopWaiting()
			answered := answers() - before
			switch {
			case err != nil || !s.MayProbe(ctx):
				return probe.ErrUndecided
			case !returned:
				return probe.ErrStuckClient
			case answered == 0:
				return fmt.Errorf("%d of the final reads are left, and it has answered none for %s", len(ops), s.Patience())
			}
			ops = ops[min(answered, len(ops)):]
		}
		return nil
	})
}
