package raftnode

// walFiles matches the segments of the log of a node.
const walFiles = "*.wal"

// nodeLimits converts to systems.Limits, which this package may not import.
type nodeLimits struct {
	KeyBytes, ValueBytes, Operations, RangeItems, BatchBytes, Sessions int
}

// requestLimits returns the limits of the reference node. They repeat its constants, so that a change of one is
// noticed.
func requestLimits() nodeLimits {
	return nodeLimits{
		KeyBytes: 512, ValueBytes: 64 << 10, Operations: 128, RangeItems: 4096, BatchBytes: 4 << 20, Sessions: 1 << 17,
	}
}

// Rewind makes the next command a retry of the latest one.
func (s *Session) Rewind() { s.Sequence-- }
