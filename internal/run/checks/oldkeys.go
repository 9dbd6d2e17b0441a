package checks

// This file reads every key that the final reads have left out, on every node that has answered those.
//
// The final reads cover only the keys that are in use at the end, or a part of those of a script, so they miss a
// snapshot or a compaction that has dropped older data. These reads go into the history, where the checkers of the
// workload judge them. They continue for as long as they make progress, and the run is not valid unless they finish.
//
// A key may be unreadable only if no update of it was acknowledged and no read has shown a value in it, because then
// nothing can have been lost.

import (
	"context"

	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// OldKeys reads the old keys.
type OldKeys struct {
	*probe.Env
	// Keys must observe every operation of the workload.
	Keys  UsedKeys
	Reads *finalreads.Check
	// HasRead is true once the reads were made and their clients have returned.
	HasRead bool

	hasRun bool
}

// Run reads the old keys. Only its first call has an effect.
func (c *OldKeys) Run(ctx context.Context) {
	workload, replacesKeys := c.Workload.(rolling.Workload)
	if !replacesKeys || c.hasRun {
		return
	}
	c.hasRun = true
	// The checker of liveness objects to a node that has answered no final read.
	readers := c.Keys.Readers(c.Nodes)
	keys := c.Keys.All()
	if len(readers) == 0 || len(keys) == 0 || !c.MayBeValid() {
		return
	}
	round := c.read(ctx, workload, keys, readers)
	c.HasRead = !round.IsCanceled && c.Reads.Err == nil
	c.Reads.RecordGaps(ctx, round)
}

// read performs the reads of the keys that the final reads have not made on every node.
func (c *OldKeys) read(
	ctx context.Context, workload rolling.Workload, keys []UsedKey, readers []string,
) finalreads.Round {
	isAnswered := make(map[readID]bool)
	for _, read := range c.Reads.Answered {
		isAnswered[idOf(read)] = true
	}
	var required, optional []workloads.Op
	for _, key := range keys {
		for _, read := range workload.FinalReadsOf(key.Name) {
			switch {
			case isAnswered[idOf(read)]:
			case key.hasHadValue:
				required = append(required, read)
			default:
				optional = append(optional, read)
			}
		}
	}
	if len(required)+len(optional) == 0 {
		return finalreads.Round{}
	}
	// The keys that were outdated so far have already been read again.
	c.Reads.Outdated.Take()
	round := c.Reads.Read(ctx, c.divide(readers, required, optional), c.Activity)
	if round.IsCanceled {
		return round
	}
	if again := c.Reads.RereadOutdated(ctx, readers, required); !again.IsComplete() {
		return again
	}
	return round
}

// divide gives each required read to every node, because one of them may have lost the key alone. An optional read is
// of a key that nobody has seen with a value, so it can only show that a failed update has taken effect after all. One
// node suffices for that, and an error is harmless, because some systems answer like that for a missing key.
func (c *OldKeys) divide(nodes []string, required, optional []workloads.Op) []clientloop.Share {
	perNode := c.ClientsFor(len(required), len(nodes))
	shares := make([]clientloop.Share, perNode*len(nodes))
	for i := range shares {
		part := i / len(nodes)
		shares[i] = clientloop.Share{
			Node: nodes[i%len(nodes)], IsUnordered: true,
			Reads:    required[part*len(required)/perNode : (part+1)*len(required)/perNode],
			Optional: optional[i*len(optional)/len(shares) : (i+1)*len(optional)/len(shares)],
		}
	}
	return shares
}

// readID is equal for two reads that ask for the same.
type readID struct{ f, key, value string }

func idOf(read workloads.Op) readID { return readID{read.F, read.Key, read.Value.String()} }
