package hooks

type capsizeBugs struct {
	earlyRead capsizeCause
	// With AsyncStorageWrites, an earlier process may have applied all of its entries without storing its commit index.
	mayHaveApplied uint64
}

func (r *raft) capsizeLoads(c *Config) {
	if c.AsyncStorageWrites {
		r.capsizeBugs.mayHaveApplied = r.raftLog.lastIndex()
	}
}

// capsizeAnswersRead is called when a leader answers a read with its commit index, without asking anybody.
func (r *raft) capsizeAnswersRead() {
	isAlone := len(r.trk.Voters[0]) == 1 && len(r.trk.Voters[1]) == 0
	if isAlone && r.raftLog.committed < r.capsizeBugs.mayHaveApplied {
		r.capsizeBugs.earlyRead.strikes("etcd-raft-105")
	}
}
