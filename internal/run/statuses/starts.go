package statuses

// A new process may report a status while it still reads its log, for any length of time. So its statuses confirm
// nothing until one has shown something that the node cannot have read from its disk.

// start says how far the present process of a node has come.
type start struct {
	phase startPhase
	// The disk has at most this term and this index, as far as the statuses have shown.
	storedTerm, storedIndex uint64
}

type startPhase int

const (
	started    startPhase = iota
	unanswered            // the next answer may be from a new process
	starting
)

// noteStart follows the start of a node by its latest status.
func (w *Watcher) noteStart(n *node) {
	s := n.status
	w.index = max(w.index, s.Last, s.Commit)
	switch {
	case !s.Up:
		if !w.isDisturbed(n) { // otherwise the fault says whether the process ends
			n.phase = unanswered
		}
	case w.cluster.IsOwn:
		n.phase = started
	case n.phase == unanswered:
		n.phase = starting
		n.storedIndex = w.index
	case s.Role == "leader" || s.Term > n.storedTerm || s.Last > n.storedIndex:
		n.phase = started
	}
	n.storedTerm = max(n.storedTerm, s.Term)
}
