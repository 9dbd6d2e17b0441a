package hooks

type capsizeBugs struct {
	earlyRead, earlyLeader capsizeCause
	isAsync                bool
	// With AsyncStorageWrites, an earlier process may have applied all of its entries without storing its commit index.
	mayHaveApplied uint64
}

func (r *raft) capsizeLoads(c *Config) {
	if c.AsyncStorageWrites {
		r.capsizeBugs.isAsync = true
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

// capsizeWinsElection is called before a candidate becomes the leader. Its own vote arrives when its term is durable,
// but the other votes can be a quorum earlier. They are counted again here, so that a wrong count is not excused.
func (r *raft) capsizeWinsElection() {
	if !r.capsizeBugs.isAsync || r.trk.Votes[r.id] {
		return
	}
	for _, voters := range r.trk.Voters {
		granted := 0
		for id := range voters {
			if r.trk.Votes[id] {
				granted++
			}
		}
		if len(voters) > 0 && 2*granted <= len(voters) {
			return
		}
	}
	r.capsizeBugs.earlyLeader.strikes("etcd-raft-unstored-term")
}
