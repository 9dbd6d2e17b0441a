// Package finalreads reads the workload's current keys on every node after the faults are healed.
//
// The reads go into the history, where the checkers of the workload and of liveness judge them. They reveal lost
// writes, replicas that have diverged, and nodes that never recover. A replica that merely lags must not be accused of
// having lost a write, so a read that misses one is repeated until the node has had the time to catch up.
package finalreads

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/workloads"
)

// Check performs the final reads.
type Check struct {
	*probe.Env
	// Outdated must observe every operation of the workload.
	Outdated Outdated
	// Err is the failure of the harness that has ended the reads, if there was one.
	Err error
}

// Outcome says how a round of reads has ended. A greater value is worse.
type Outcome int

const (
	// Answered means that every node has answered all reads.
	Answered Outcome = iota
	// timedOut means that some node has not.
	timedOut
	// abandoned means that a client has not even returned.
	abandoned
)

// Run performs the reads, and reports whether all clients have returned without a failure of the harness.
func (c *Check) Run(ctx context.Context) bool {
	outcome, err := c.readAll(ctx, c.Recovery.Limit)
	if outcome == Answered && err == nil && c.Convergence == 0 {
		outcome, err = c.RereadOutdated(ctx, c.Loop.FinalReads(), c.Recovery.Limit)
	}
	if outcome == abandoned {
		c.Note("the final reads were canceled before they had finished")
	}
	c.Err = err
	c.Recovery.ReadsAnswered = outcome == Answered
	return outcome != abandoned && err == nil
}

// readAll reads on every node that is not lost. If the store promises only to converge, the first round just shows that
// the nodes have recovered, and a second round follows when they have had the time to converge.
func (c *Check) readAll(ctx context.Context, limit time.Duration) (Outcome, error) {
	allowed := 2 * (c.Timeouts.Longest(limit) + c.OpTimeout + probe.ReturnLimit)
	if c.Convergence > 0 {
		allowed += c.Convergence + c.Timeouts.Longest(limit) + c.OpTimeout
	}
	reading, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, allowed)
	defer cancel()
	outcome, err := c.readOnce(reading, limit)
	if outcome == abandoned || err != nil || c.Convergence == 0 || !c.Sleep(reading, c.Convergence) {
		return outcome, err
	}
	again, err := c.readOnce(reading, limit)
	return max(outcome, again), err
}

func (c *Check) readOnce(ctx context.Context, limit time.Duration) (Outcome, error) {
	began := c.Clock.Now()
	isOver := c.Timeouts.Begin(limit)
	limited, cancel := c.Timeouts.WithLimit(ctx, limit)
	defer cancel()
	returned, err := c.Loop.StartReads(limited, c.Loop.FinalReads()).Await(ctx)
	isLate := isOver()
	if c.AfterFinalReads != nil {
		c.AfterFinalReads(c.Clock.Now()-began, isLate)
	}
	switch {
	case !returned:
		return abandoned, err
	case isLate:
		return timedOut, err
	}
	return Answered, err
}

// rereadPause is the time between two reads of a key whose final reads were outdated.
const rereadPause = consistency.Convergence / 5

// RereadOutdated repeats the final reads that missed an acknowledged write, until the nodes have caught up or had the
// time to converge. Only then does the history show whether a replica lags, or has lost the write.
func (c *Check) RereadOutdated(ctx context.Context, reads []workloads.Op, limit time.Duration) (Outcome, error) {
	keys := c.Outdated.Take()
	if len(keys) == 0 || c.Cluster.Condition() == probe.Broken {
		return Answered, nil
	}
	c.Say("final reads have missed a write; reading again for up to %s", consistency.Convergence)
	limit += consistency.Convergence
	allowed := c.Timeouts.Longest(limit) + c.OpTimeout + probe.ReturnLimit
	reading, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, allowed)
	defer cancel()
	limited, stop := c.Timeouts.WithLimit(reading, limit)
	defer stop()
	converged := c.Clock.Now() + consistency.Convergence
	for last := false; len(keys) > 0 && !last && ctx.Err() == nil; keys = c.Outdated.Take() {
		if !c.Sleep(limited, rereadPause) {
			break
		}
		last = c.Clock.Now() >= converged
		ops := lists.Filter(reads, func(op workloads.Op) bool { return op.F == "read" && slices.Contains(keys, op.Key) })
		returned, err := c.Loop.StartReads(limited, ops).Await(reading)
		if !returned {
			return abandoned, err
		}
		if err != nil {
			return Answered, err
		}
	}
	return Answered, nil
}
