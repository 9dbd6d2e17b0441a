// Package oldkeys reads the keys again that the workload has replaced during the run.
//
// The final reads cover only the keys that are in use at the end, so they miss a snapshot or a compaction that has
// dropped older data. These reads go into the history, where the checkers of the workload judge them. A slow system
// must not be accused, so it gets a smaller sample, and the report says how many keys were covered.
package oldkeys

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// maxKeys is the size of the largest sample.
const maxKeys = 2000

// Check reads the old keys.
type Check struct {
	*probe.Env
	// Keys must observe every operation of the workload.
	Keys  Keys
	Reads *finalreads.Check
	// HasRead is true once the reads were made and their clients have returned.
	HasRead bool

	hasRun bool
}

// Run reads a sample of the old keys, and says how many it has covered. Only its first call has an effect.
func (c *Check) Run(ctx context.Context) {
	workload, replacesKeys := c.Workload.(rolling.Workload)
	if !replacesKeys || c.IsScripted || c.hasRun {
		return
	}
	c.hasRun = true
	readers := c.Keys.Readers(c.Nodes)
	total := c.Keys.Acknowledged()
	if len(readers) == 0 || total == 0 || c.Demands.AnyUnmet() || c.Cluster.Condition() != probe.NoViolationYet {
		// The run cannot be valid anyway.
		return
	}
	c.HasRead = c.MayProbe(ctx) && c.read(ctx, workload, readers)
	unread := len(c.Keys.Unread(c.ProbeSeed))
	report := c.Say
	if unread > 0 {
		report = c.Note
	}
	report("the final reads covered %d of %s with an acknowledged update", total-unread, words.Plural(total, "key"))
}

// read reads the keys that the final reads have left out, and reports whether its clients have returned.
func (c *Check) read(ctx context.Context, workload rolling.Workload, readers []string) bool {
	keys := c.Keys.Unread(c.ProbeSeed)
	if len(keys) == 0 {
		return true
	}
	var all []workloads.Op
	byNode := make(map[string][]workloads.Op)
	for i, key := range keys[:min(len(keys), maxKeys)] {
		reads := workload.FinalReadsOf(key.Name)
		all = append(all, reads...)
		for position, node := range readers {
			// The extra clients write many keys once, and reading them everywhere would cost a multiple of that.
			if key.Acknowledged > 1 || position == i%len(readers) {
				byNode[node] = append(byNode[node], reads...)
			}
		}
	}
	// The keys that were outdated so far have already been read again.
	c.Reads.Outdated.Take()
	allowed := c.Timeouts.Longest(c.RecoveryLimit) + max(c.OpTimeout, c.MinFinalTimeout) + probe.ReturnLimit
	reading, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, allowed)
	defer cancel()
	limited, stop := c.Timeouts.WithLimit(ctx, c.RecoveryLimit)
	defer stop()
	returned, err := c.Loop.StartUnorderedReads(limited, byNode).Await(reading)
	if !returned || err != nil {
		return false
	}
	outcome, err := c.Reads.RereadOutdated(ctx, all, c.RecoveryLimit)
	return outcome == finalreads.Answered && err == nil
}
