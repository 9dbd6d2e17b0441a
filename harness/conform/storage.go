package conform

import "context"

// dataIsReached comes after the restarts, because they show from which files a node restores its state.
func dataIsReached(ctx context.Context, b *bench) (Outcome, string) {
	if b.Storage == nil {
		return Untested, "the nodes have no data directory, so no disk fault can be injected"
	}
	for _, node := range b.Cluster.Nodes() {
		storage, err := b.Storage(ctx, node)
		if err != nil {
			return result(Broken, "%v", err)
		}
		if problem := storage.Problem(); problem != "" {
			return result(Broken, "%s. Disk faults would miss its state: correct `data`, or the arguments of the program",
				problem)
		}
	}
	return Kept, "each node has written there, and has restored its state from no other file"
}
