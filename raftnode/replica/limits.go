package replica

import (
	"cmp"

	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// Limits replace limits of the consensus core and the state machine. Small ones let a test reach with a few writes what
// otherwise takes a heavy load. 0 means the default.
type Limits struct {
	InflightMessages int    // appends on their way to one follower
	UncommittedBytes uint64 // of the entries that a leader accepts before they are committed
	ApplyBytes       uint64 // of the entries that are applied together, unless one is larger
	Sessions         int    // that the state machine keeps; it must be the same on all nodes
}

func (l Limits) apply(c *raft.Config) {
	c.MaxInflightMsgs = cmp.Or(l.InflightMessages, c.MaxInflightMsgs)
	c.MaxUncommittedEntriesSize = cmp.Or(l.UncommittedBytes, c.MaxUncommittedEntriesSize)
	c.MaxCommittedSizePerReady = cmp.Or(l.ApplyBytes, c.MaxCommittedSizePerReady)
}

func (l Limits) applyToStore(store *kv.Store) {
	if l.Sessions > 0 {
		store.LimitSessions(l.Sessions)
	}
}
