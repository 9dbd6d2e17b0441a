package hooks

// capsizeLoads is called at the start of a replica, which panics if its snapshot is ahead of its stored commit index.
func (r *raft) capsizeLoads(storedCommit uint64) {
	snapshot := r.log.logdb.Snapshot().Index
	if 0 < storedCommit && storedCommit < snapshot && snapshot == r.log.committed {
		new(capsizeCause).strikes("dragonboat-snapshot-ahead")
	}
}
