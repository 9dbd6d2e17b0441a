package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/traces"
)

// Fsyncs compares the traces with the fsyncs that reached the nodes' disks. Between the append of an entry and the
// report that the entry is durable, an fsync must begin and succeed. A power failure reveals a missing fsync only in
// the millisecond before the next one; this checker needs no crash.
//
// Any fsync in the data directory counts, so a concurrent fsync of another file can hide a violation. Terms and votes
// are not checked.
type Fsyncs traces.Fsyncs

func (c *Fsyncs) Name() string { return (*traces.Fsyncs)(c).Name() }

func (c *Fsyncs) Check(ctx context.Context, run *Run) Result {
	return Result((*traces.Fsyncs)(c).Check(ctx, run))
}

// Invariants checks the nodes' traces against Raft's invariants, I1 to I18 of package invariants. It leaves liveness
// (I17) to the liveness checker. Without OneClock or SharedClock it does not compare timestamps of different nodes,
// since their clocks may be skewed, and so not the index of a read with the entries that other nodes had committed
// (part of I16).
type Invariants traces.Invariants

func (c *Invariants) Name() string { return (*traces.Invariants)(c).Name() }

func (c *Invariants) Check(ctx context.Context, run *Run) Result {
	return Result((*traces.Invariants)(c).Check(ctx, run))
}

// LiveTraces checks the traces of running nodes against Raft's invariants. Each round has two steps: [LiveTraces.Read],
// and then [LiveTraces.Evidence], with the faults that the history has by then. It is for one goroutine.
type LiveTraces = traces.LiveTraces

// NewLiveTraces returns a check for traces from their start.
func NewLiveTraces() *LiveTraces { return traces.NewLiveTraces() }

// NewOrderedLiveTraces is [NewLiveTraces] for nodes with the clock of this process: see [Invariants].SharedClock.
// steady reports whether that clock has never been set. When the order becomes uncertain, the check starts again
// without the order.
func NewOrderedLiveTraces(steady func() bool) *LiveTraces {
	return traces.NewOrderedLiveTraces(steady)
}
