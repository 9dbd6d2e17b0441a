// Package finalreads reads the workload's current keys on every node after the faults are healed.
//
// The reads go into the history, where the checkers of the workload and of liveness judge them. They reveal lost
// writes, replicas that have diverged, and nodes that never recover. A replica that merely lags must not be accused of
// having lost a write, so a read that misses one is repeated until the node has had the time to catch up.
//
// # What is set aside
//
// The excuse known-missing-write (statement) lets a node keep missing a write under a model that allows stale reads. It
// needs an entry for stale reads among the known findings, without which the run is unknown.
//
// A weaker model may also let the second to last write of a register come last. All nodes must then return the same
// value, and the two writes must have overlapped. Under models weaker than parallel snapshot isolation, writes on
// different nodes need not have overlapped, unless some node has shown their order.
package finalreads

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Check performs the final reads.
type Check struct {
	*probe.Env
	// Outdated must observe every operation of the workload.
	Outdated Outdated
	// Answered holds the reads of [Check.Run] if every node has answered all of them.
	Answered []workloads.Op
	// Err is the failure of the harness that has ended the reads, if there was one.
	Err error
}

// New returns the check for a run, whose model decides what counts as a missed write.
func New(env *probe.Env) *Check {
	return &Check{Env: env, Outdated: Outdated{allows: allowancesOf(env.Promises)}}
}

// Round says how some reads have ended.
type Round struct {
	// Left has the reads that each node did not answer. It lacks the nodes that have answered all.
	Left map[string][]workloads.Op
	// IsCanceled is true if a client has not returned, or if the time after an interruption was over.
	IsCanceled bool
}

// IsComplete reports whether every node has answered all reads.
func (r Round) IsComplete() bool { return len(r.Left) == 0 && !r.IsCanceled }

// Run performs the reads, and reports whether all clients have returned without a failure of the harness.
func (c *Check) Run(ctx context.Context) bool {
	reads := c.Loop.FinalReads()
	round := c.readEverywhere(ctx, reads)
	// The checker of liveness accuses a node that answers nothing.
	isSilent := func(node string) bool { return len(round.Left[node]) == len(reads) }
	answering := slices.DeleteFunc(slices.Clone(c.Nodes), isSilent)
	c.Recovery.ReadsAnswered = round.IsComplete()
	switch {
	case round.IsCanceled || c.Err != nil:
	case c.Convergence > 0:
		// The first round has just shown that the nodes have recovered, and now they get the time to converge.
		c.pause(ctx, c.Convergence)
		round = c.readEverywhere(ctx, c.Loop.FinalReads())
		c.Recovery.ReadsAnswered = c.Recovery.ReadsAnswered && round.IsComplete()
	case round.IsComplete():
		round = c.RereadOutdated(ctx, c.Nodes, reads)
		c.Recovery.ReadsAnswered = round.IsComplete()
	}
	if c.Recovery.ReadsAnswered {
		c.Answered = reads
	}
	// If the workload can return to its keys, checks.OldKeys takes up what is left, and knows which keys have a value.
	_, returnsToKeys := c.Workload.(rolling.Workload)
	maps.DeleteFunc(round.Left, func(node string, _ []workloads.Op) bool {
		return returnsToKeys || !slices.Contains(answering, node)
	})
	c.RecordGaps(ctx, round)
	return !round.IsCanceled && c.Err == nil
}

// readEverywhere performs reads in their order on every node that is not lost.
func (c *Check) readEverywhere(ctx context.Context, reads []workloads.Op) Round {
	began := c.Clock.Now()
	// Some systems answer reads without a leader, so these must not hide from a search that the test has stalled.
	round := c.Read(ctx, clientloop.SameShares(c.Nodes, reads), nil)
	if c.AfterFinalReads != nil {
		c.AfterFinalReads(c.Clock.Now()-began, len(round.Left) > 0 || round.IsCanceled && ctx.Err() == nil)
	}
	return round
}

// endless is longer than any run.
const endless = 365 * 24 * time.Hour

// Read performs shares of reads. Each client continues until its node has made no progress for the limit of the
// recovery, so neither the number of the keys nor the speed of the system decides how many are read. The meter gets
// that progress, and may be nil.
func (c *Check) Read(ctx context.Context, shares []clientloop.Share, meter *announce.Meter) Round {
	limit := c.Recovery.Limit
	ctx, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, endless)
	defer cancel()
	reading := c.Loop.StartShares(ctx, shares, func() func() bool {
		meter.Note()
		return c.Timeouts.Begin(limit)
	})
	defer reading.Stop()
	overdue := 2 * (c.Timeouts.Longest(limit) + max(c.OpTimeout, c.MinFinalTimeout) + probe.ReturnLimit)
	returned, err := c.AwaitProgress(ctx, reading.Group, overdue, reading.Steps)
	if c.Err == nil {
		c.Err = err
	}
	return Round{Left: reading.Left(), IsCanceled: !returned || ctx.Err() != nil}
}

// RecordGaps keeps the run from being valid unless a round is complete, because a read without an answer may hide a
// lost write.
func (c *Check) RecordGaps(ctx context.Context, round Round) {
	if round.IsCanceled {
		c.LeaveUnchecked("the final reads were canceled before they had finished")
		return
	}
	for _, node := range c.Nodes {
		left := round.Left[node]
		if len(left) == 0 {
			continue
		}
		detail := fmt.Sprintf("%s has left %s unanswered for %s, such as %s", node, words.Plural(len(left), "final read"),
			words.Duration(c.Recovery.Limit), describe(left[0]))
		if ctx.Err() != nil || !c.Recovery.Healed {
			c.LeaveUnchecked("%s", detail)
		} else if c.MayBeValid() {
			guess := grounds.ByGuess("unread-keys", "if the node is only slow, raise --recovery-limit; if it answers like "+
				"that for a missing key, give that answer a rule with `means: not-found`")
			c.SetAside(guess, "a node of the healed cluster does not answer the final reads of some keys", detail)
		}
		return
	}
}

func describe(read workloads.Op) string {
	if read.Key == "" {
		return fmt.Sprintf("the %s %s", read.F, read.Value)
	}
	return fmt.Sprintf("the %s of %s", read.F, read.Key)
}

// rereadPause is the time between two reads of a key whose final reads were outdated.
const rereadPause = consistency.Convergence / 5

// RereadOutdated repeats on some nodes the final reads that missed a write, until these have caught up or had the time
// to converge. Only then does the history show whether a replica lags, or has lost a write. It returns the last round.
func (c *Check) RereadOutdated(ctx context.Context, nodes []string, reads []workloads.Op) (round Round) {
	keys := c.Outdated.Take()
	if len(keys) == 0 || c.Cluster.Condition() == probe.Broken {
		return round
	}
	c.Say("final reads have missed a write; reading again for up to %s", consistency.Convergence)
	converged := c.Clock.Now() + consistency.Convergence
	isOutdated := func(key string) bool {
		_, isFound := keys[key]
		return isFound
	}
	last := false
	for len(keys) > 0 && !last && round.IsComplete() && c.Err == nil {
		c.pause(ctx, rereadPause)
		last = c.Clock.Now() >= converged
		ops := lists.Filter(reads, func(op workloads.Op) bool { return slices.ContainsFunc(keysShownBy(op), isOutdated) })
		round = c.Read(ctx, clientloop.SameShares(nodes, ops), nil)
		keys = c.Outdated.Take()
	}
	if last && len(keys) > 0 {
		c.setAsideLost(keys)
	}
	return round
}

// setAsideLost records the first of some keys that are still outdated after the time to converge. A model that allows
// stale reads also allows them at the end of a history, so its checker cannot tell a lost write from a late one.
func (c *Check) setAsideLost(keys map[string][]string) {
	hasChecker := c.ReadsAreLatest() || c.Consistency == consistency.Eventual
	if hasChecker {
		return
	}
	excuse := grounds.ByGuess("missing-write", "if a node may stay behind like that, add `stale-read` to `known`")
	if c.Known.Has(string(checkers.StaleRead), "") {
		excuse = grounds.ByStatement("known-missing-write")
	}
	key := slices.Min(slices.Collect(maps.Keys(keys)))
	detail := fmt.Sprintf("the nodes still disagreed about %s after %s", key, consistency.Convergence)
	if nodes := slices.Compact(slices.Sorted(slices.Values(keys[key]))); len(nodes) > 0 {
		detail = fmt.Sprintf("%s still lacked it on %s after %s", key, strings.Join(nodes, ", "), consistency.Convergence)
	}
	c.SetAside(excuse, "a write is missing from a node of the healed cluster", detail)
}

// pause waits between two rounds, even after an interruption, unless the time for the reads is then over.
func (c *Check) pause(ctx context.Context, d time.Duration) {
	ctx, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, endless)
	defer cancel()
	c.Sleep(ctx, d)
}
