package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/coverage"
)

// Demand is a requirement on the faults of a run: how often they must take effect, for how long, and with how many
// operations in flight.
type Demand = coverage.Demand

// Coverage checks that a run met its demands. A run that did not is unknown.
type Coverage coverage.Coverage

func (c *Coverage) Name() string { return (*coverage.Coverage)(c).Name() }

func (c *Coverage) Check(ctx context.Context, run *Run) Result {
	return Result((*coverage.Coverage)(c).Check(ctx, run))
}

// Integrity reports the damaged files of a run. It is never invalid: what is missing may hide a violation, but does not
// prove one.
type Integrity coverage.Integrity

func (c Integrity) Name() string { return coverage.Integrity(c).Name() }

func (c Integrity) Check(ctx context.Context, run *Run) Result {
	return Result(coverage.Integrity(c).Check(ctx, run))
}

// Faults checks that every planned fault took effect and was healed, with evidence of both. Otherwise the run is
// unknown, since it tested less than planned. The history must agree with that evidence: a node that answers a request
// while it is supposed to be down or paused has escaped its fault.
//
// The steps of a random schedule can conflict: no step can pause a node that another has killed. Such a step is
// skipped. The run is unknown only if an entry of --nemesis had no effect at all, or if more than half of the steps
// that began were skipped.
type Faults coverage.Faults

func (c *Faults) Name() string { return (*coverage.Faults)(c).Name() }

func (c *Faults) Check(ctx context.Context, run *Run) Result {
	return Result((*coverage.Faults)(c).Check(ctx, run))
}
