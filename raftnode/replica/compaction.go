package replica

import "github.com/capsize-raft/capsize/raftnode/raft"

// catchUpElections is the number of election timeouts that a member has, after it has received a
// snapshot, to fetch the entries that follow. The limit keeps the log short if the member fails.
const catchUpElections = 10

// catchUp describes a member to which the leader has sent a snapshot.
type catchUp struct {
	index uint64 // of the snapshot
	until int    // the tick at which the leader stops keeping entries for the member
}

// awaitCatchUp starts the time in which the leader keeps the entries after index for a member.
func (r *Replica) awaitCatchUp(member, index uint64) {
	if r.snapshots.catchUps == nil {
		r.snapshots.catchUps = make(map[uint64]catchUp)
	}
	r.snapshots.catchUps[member] = catchUp{index: index, until: r.now + catchUpElections*r.config.ElectionTick}
}

// compactable lowers index so that the log keeps the entries which the receivers of snapshots need
// next. Without them a receiver would need another snapshot, and it would never catch up while the
// leader takes snapshots faster than it can send them.
func (r *Replica) compactable(index uint64) uint64 {
	if r.node.BasicStatus().RaftState != raft.Leader {
		return index
	}
	r.node.WithProgress(func(p raft.Progress) {
		sent := r.snapshots.catchUps[p.ID]
		switch {
		case p.State == raft.StateSnapshot:
			index = min(index, p.PendingSnapshot)
		case r.now < sent.until:
			index = min(index, max(sent.index, p.Match))
		}
	})
	return index
}

// compact drops the entries up to index, as far as no receiver of a snapshot needs them.
func (r *Replica) compact(index uint64) {
	index = r.compactable(index)
	first, err := r.config.Storage.FirstIndex()
	if err == nil && index >= first {
		err = r.config.Storage.Compact(index)
	}
	if err != nil {
		r.fail(err)
		return
	}
	if index >= first {
		r.out.Compact = index
		r.tracer.compacted(index)
	}
}
