package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/consensus"
)

// Agreement checks that the nodes have the same state after everything is healed: content, log, members, or other parts
// that the system reports. State machine safety (Raft paper, figure 3) requires that two nodes which have applied the
// same entries have the same state, even if clients never observe a difference.
type Agreement consensus.Agreement

func (c *Agreement) Name() string { return (*consensus.Agreement)(c).Name() }

func (c *Agreement) Check(ctx context.Context, run *Run) Result {
	return Result((*consensus.Agreement)(c).Check(ctx, run))
}

// Leaders checks election safety: at most one leader in a term (Raft paper, figure 3). Its sources are the nodes'
// traces, their polled status, and their logs.
type Leaders consensus.Leaders

func (c *Leaders) Name() string { return (*consensus.Leaders)(c).Name() }

func (c *Leaders) Check(ctx context.Context, run *Run) Result {
	return Result((*consensus.Leaders)(c).Check(ctx, run))
}

// Votes checks in the nodes' logs that a node votes for at most one candidate in a term (Raft paper, section 5.2).
type Votes consensus.Votes

func (c *Votes) Name() string { return (*consensus.Votes)(c).Name() }

func (c *Votes) Check(ctx context.Context, run *Run) Result {
	return Result((*consensus.Votes)(c).Check(ctx, run))
}

// AppliedEntries checks state machine safety in the nodes' logs: all nodes apply the same entry at an index, also after
// a restart (Raft paper, figure 3).
type AppliedEntries consensus.AppliedEntries

func (c *AppliedEntries) Name() string { return (*consensus.AppliedEntries)(c).Name() }

func (c *AppliedEntries) Check(ctx context.Context, run *Run) Result {
	return Result((*consensus.AppliedEntries)(c).Check(ctx, run))
}
