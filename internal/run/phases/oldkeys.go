package phases

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// maxOldKeys is the size of the sample that is read besides the final reads of the workload.
const maxOldKeys = 2000

// revisitKeys returns to the keys that the workload has replaced. It reads them, and makes demands on those whose last
// requests have failed. Only its first call has an effect.
//
// The history does not have its writes, so no read of the workload may follow. healed: no fault is left.
func (r *Run) revisitKeys(ctx context.Context, healed bool) {
	r.coverOldKeys(ctx)
	workload := r.oldKeys.toDemand
	r.oldKeys.toDemand = nil
	if workload != nil && healed && !r.hasUnmetDemand.Load() && r.mayProbe(ctx) {
		r.demandKeys(ctx, workload)
	}
}

// oldKeys is the progress of [Run.revisitKeys].
type oldKeys struct {
	areCovered bool
	toDemand   rolling.Workload // nil before its keys are read, and after the demands on them
}

// coverOldKeys performs the reads of [Run.revisitKeys], and says how many keys they have covered. Only its first call
// has an effect.
func (r *Run) coverOldKeys(ctx context.Context) {
	workload, replacesKeys := r.Workload.(rolling.Workload)
	_, isScripted := r.loop.Generator.(scriptedReads)
	if !replacesKeys || isScripted || r.oldKeys.areCovered {
		return
	}
	r.oldKeys.areCovered = true
	readers := r.used.Readers(r.Nodes)
	total := r.used.Acknowledged()
	if len(readers) == 0 || total == 0 || r.hasUnmetDemand.Load() || r.Cluster.Condition() != Open {
		return // the run cannot be valid
	}
	returned := r.mayProbe(ctx) && r.readOldKeys(ctx, workload, readers)
	unread := len(r.used.Unread(r.ProbeSeed))
	report := r.Say
	if unread > 0 {
		report = r.Note
	}
	report("the final reads covered %d of %s with an acknowledged update", total-unread, words.Plural(total, "key"))
	if returned {
		r.oldKeys.toDemand = workload
	}
}

// readOldKeys reads the keys that the final reads have left out, and reports whether its clients have returned. A slow
// system gets a smaller sample instead of more time.
func (r *Run) readOldKeys(ctx context.Context, workload rolling.Workload, readers []string) bool {
	keys := r.used.Unread(r.ProbeSeed)
	if len(keys) == 0 {
		return true
	}
	var all []workloads.Op
	byNode := make(map[string][]workloads.Op)
	for i, key := range keys[:min(len(keys), maxOldKeys)] {
		reads := workload.FinalReadsOf(key.Name)
		all = append(all, reads...)
		for position, node := range readers {
			// The extra clients write many keys once, and reading them everywhere would cost a multiple of that.
			if key.Acknowledged > 1 || position == i%len(readers) {
				byNode[node] = append(byNode[node], reads...)
			}
		}
	}
	r.outdated.take() // these were read again already
	allowed := r.longest(r.RecoveryLimit) + max(r.OpTimeout, r.MinFinalTimeout) + ReturnLimit
	reading, cancel := r.Interruption.Phase(ctx, ReadDeadline, allowed)
	defer cancel()
	limited, stop := r.withLimit(ctx, r.RecoveryLimit)
	defer stop()
	returned, err := r.loop.StartUnorderedReads(limited, byNode).Await(reading)
	if !returned || err != nil {
		return false
	}
	outcome, err := r.rereadOutdated(ctx, r.loop, all, r.RecoveryLimit)
	return outcome == answered && err == nil
}
