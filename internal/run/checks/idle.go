package checks

// This file demands, for a script, that a follower which has just started catches up although nobody writes.
//
// It catches a leader that looks at the position of a follower only when it has a new entry to send. The check sends no
// read either, because many systems append an entry for it. It must not accuse a follower that is slow, or a system
// whose followers learn of a commit only with the next entry.

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// Idle makes the demand on a cluster whose nodes are all connected.
type Idle struct{ *probe.Env }

// DemandCatchUp demands that a node gets what all other nodes have applied, and returns whether it was seen to. The
// answer is unknown if neither the states nor the statuses of the nodes can show that.
func (c Idle) DemandCatchUp(ctx context.Context, node string) follow.Answer {
	others := c.Traits.MayLead(probe.Except(c.Nodes, node))
	isWitness := slices.Contains(c.Traits.NeverLead, node)
	if len(others) == 0 || isWitness || !c.HasAllCopies() || c.Groups.Count > 1 {
		return follow.Unknown
	}
	for _, source := range []struct{ ofOthers, ofNode probe.IndexSource }{
		{c.Progress.AppliedByState, c.appliedLike(others[0])},
		{c.Progress.AppliedByStatus, c.highestIndex},
		{c.Progress.CommitByStatus, c.highestIndex},
	} {
		goal := slices.Min(source.ofOthers.OfEach(ctx, others))
		if goal == 0 {
			continue
		}
		hasReached := c.Progress.Toward(ctx, node, goal, source.ofNode)
		return c.demand(ctx, node, hasReached)
	}
	return follow.Unknown
}

// demand waits until a node has caught up, and records the result.
func (c Idle) demand(ctx context.Context, node string, hasReached func() error) follow.Answer {
	of := probe.Subject{Node: node, Since: c.History.Elapsed()}
	isComplete, lag := c.Demands.Await(ctx, c.DemandLimit(), hasReached)
	if !isComplete {
		return follow.No
	}
	answer := follow.No
	if lag != nil && !errors.Is(lag, probe.ErrUndecided) {
		lag = c.Progress.ExcuseIdleLag(ctx, node, lag)
		if errors.Is(lag, probe.ErrUndecided) {
			answer = follow.Unknown
		}
	}
	if c.Demands.RecordForQuorum(ctx, probe.IdleCatchUp, of, lag) {
		return follow.Yes
	}
	return answer
}

// appliedLike returns the index of a node's state. A state that equals the state of another node gets that node's
// index, because some state machines do not know their index between a snapshot and the next entry.
func (c Idle) appliedLike(other string) probe.IndexSource {
	return func(ctx context.Context, node string) (uint64, error) {
		own, err := c.Progress.State(ctx, node)
		if err != nil {
			return 0, err
		}
		model, err := c.Progress.State(ctx, other)
		if len(own.Parts) > 0 && maps.Equal(own.Parts, model.Parts) {
			return max(own.At, model.At), err
		}
		return own.At, err
	}
}

// highestIndex returns the highest index in the status of a node, because a snapshot may raise only one of them.
func (c Idle) highestIndex(ctx context.Context, node string) (uint64, error) {
	status, err := c.Statuses.Poll(ctx, node)
	return max(status.Last, status.Commit, status.Applied, status.Snapshot), err
}
