package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/statistics"
)

// Availability measures outages, and the recovery time after each fault. It is never invalid, since a cluster without a
// majority may refuse to serve. It is unknown where no operation succeeded.
type Availability statistics.Availability

func (c *Availability) Name() string { return (*statistics.Availability)(c).Name() }

func (c *Availability) Check(ctx context.Context, run *Run) Result {
	return Result((*statistics.Availability)(c).Check(ctx, run))
}

// Clocks reports the offsets of the nodes' wall clocks. It is never invalid, since a correct system tolerates any
// offset.
type Clocks statistics.Clocks

func (c *Clocks) Name() string { return (*statistics.Clocks)(c).Name() }

func (c *Clocks) Check(ctx context.Context, run *Run) Result {
	return Result((*statistics.Clocks)(c).Check(ctx, run))
}

// Messages counts the messages of the nodes, as Maelstrom does. It is always valid.
type Messages statistics.Messages

func (c Messages) Name() string { return statistics.Messages(c).Name() }

func (c Messages) Check(ctx context.Context, run *Run) Result {
	return Result(statistics.Messages(c).Check(ctx, run))
}

// Stats counts the clients' operations. A run with too few successful ones is unknown. If there is a minimum, so is
// a run in which the system answers only reads, from the start or since the last fault.
type Stats statistics.Stats

func (c *Stats) Name() string { return (*statistics.Stats)(c).Name() }

func (c *Stats) Check(ctx context.Context, run *Run) Result {
	return Result((*statistics.Stats)(c).Check(ctx, run))
}

func (c *Stats) CheckFile(ctx context.Context, run *Run, path string) (Result, error) {
	result, err := (*statistics.Stats)(c).CheckFile(ctx, run, path)
	return Result(result), err
}
