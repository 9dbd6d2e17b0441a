package invariants

// node is the state of one node at the current line of its trace.
type node struct {
	name             string
	number           uint16
	incarnation, seq uint64
	gap              string // why the state of the node is unknown; "" if it is known
	reportsProgress  bool   // its trace has the progress of its followers

	term       uint64 // durable
	termEvent  eventRef
	memoryTerm uint64 // the highest in which it acted in this incarnation

	log       nodeLog
	compared  uint64 // index up to which its committed entries were compared with the other nodes'
	durable   uint64 // index up to which the log is durable, at most
	upTo      uint64 // the end of the log on the disk
	upToTerm  uint64
	truncated uint64 // the last index that was truncated in this incarnation, even if acknowledged

	// required is the last entry that a crash must not remove: one that the node has acknowledged and not
	// replaced since.
	required mark
	cuts     []cut
	acked    link // of the last acknowledgement in this incarnation
	// low is the lowest last position that the log may have had when the node decided on a vote that is not
	// durable yet.
	low Position

	commit, applied uint64
	snapshot        uint64 // index of the newest snapshot
	conf            *Conf  // the active configuration; nil: unknown
	confs           []confAt
	replaced        confAt // by the last change that took effect when it was appended, with the index of that change
	confEntries     []mark // membership changes in the log that may still matter

	leadership *leadership // nil: not the leader
	pending    claim       // a commit whose configuration may be in the next line

	// reads and olderReads have the open rounds. hasDiscardedReads is true if there were even older ones.
	reads, olderReads map[uint64]openRead
	hasDiscardedReads bool
}

// confAt is the active configuration from an index on.
type confAt struct {
	index uint64
	conf  *Conf
}

func (n *node) at(e *Event) eventRef {
	return eventRef{seq: e.Seq, time: e.Time, incarnation: uint32(e.Incarnation), node: n.number, kind: e.Kind}
}

// forget discards the state that a missing line may have changed, until the next start.
func (n *node) forget(why string) {
	*n = node{
		name: n.name, number: n.number, incarnation: n.incarnation, seq: n.seq, gap: why, reportsProgress: n.reportsProgress,
		term: n.term, termEvent: n.termEvent,
	}
}

// lastPosition returns the last position of the log, if it is known.
func (c *Checker) lastPosition(n *node) (p Position, known bool) {
	if !n.log.known() {
		return Position{}, false
	}
	last := n.log.last()
	which := n.log.at(last)
	if which == unknown {
		return Position{}, false
	}
	return Position{Term: c.versions.get(last, which).term, Index: last}, true
}
