package refclient

import "github.com/capsize-raft/capsize/systems"

// WALFiles matches the segments of the log of a node.
const WALFiles = "*.wal"

// Limits returns the limits of the reference node. They repeat its constants, so that a change of one is noticed.
func Limits() systems.Limits {
	return systems.Limits{
		KeyBytes: 512, ValueBytes: 64 << 10, Operations: 128, RangeItems: 4096, BatchBytes: 4 << 20, Sessions: 1 << 17,
	}
}

// Rewind makes the next command a retry of the latest one.
func (s *Session) Rewind() { s.Sequence-- }
