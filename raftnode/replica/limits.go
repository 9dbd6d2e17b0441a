package replica

import (
	"cmp"

	"github.com/capsize-raft/capsize/raftnode/raft"
)

// Limits replace limits of the consensus core. Small ones let a test reach with a few writes what otherwise takes a
// heavy load. 0 means the default.
type Limits struct {
	InflightMessages int    // appends on their way to one follower
	UncommittedBytes uint64 // of the entries that a leader accepts before they are committed
	ApplyBytes       uint64 // of the entries that are applied together, unless one is larger
}

func (l Limits) apply(c *raft.Config) {
	c.MaxInflightMsgs = cmp.Or(l.InflightMessages, c.MaxInflightMsgs)
	c.MaxUncommittedEntriesSize = cmp.Or(l.UncommittedBytes, c.MaxUncommittedEntriesSize)
	c.MaxCommittedSizePerReady = cmp.Or(l.ApplyBytes, c.MaxCommittedSizePerReady)
}
