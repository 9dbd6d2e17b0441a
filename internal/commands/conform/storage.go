package conform

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
)

// dataIsReached comes after the restarts, because they show from which files a node restores its state.
func dataIsReached(ctx context.Context, b *bench) (Outcome, string) {
	if b.Storage == nil {
		return Untested, "the nodes have no data directory, so no disk fault can be injected"
	}
	var nodes []histories.Storage
	for _, node := range b.Cluster.Nodes() {
		storage, err := b.Storage(ctx, node)
		if err != nil {
			return result(Broken, "%v", err)
		}
		nodes = append(nodes, storage)
	}
	if problems := histories.StorageProblems(nodes); len(problems) > 0 {
		return result(Broken, "%s. Disk faults would miss its state: correct `data`, or the arguments of the program",
			problems[0])
	}
	return Kept, "the nodes have written there, and have restored their state from no other file"
}
