package hooks

// capsizeEntries follows the entries that a member reads from its write-ahead log. An entry deletes all later ones that
// were read before it, but etcd overlooks that if its snapshot covers the entry.
type capsizeEntries struct {
	hasKept bool
	// snapshot is the index before the first kept entry.
	snapshot    uint64
	areReplaced bool
}

// hasRead is called after each entry, with the number of entries that are kept so far.
func (e *capsizeEntries) hasRead(index uint64, kept int) {
	if kept > 0 && !e.hasKept {
		e.hasKept = true
		e.snapshot = index - uint64(kept)
	}
	e.areReplaced = e.hasKept && index <= e.snapshot
}

// returns is called before the kept entries become the log of the member.
func (e *capsizeEntries) returns() {
	if e.areReplaced {
		new(capsizeCause).strikes("etcd-22442")
	}
}
