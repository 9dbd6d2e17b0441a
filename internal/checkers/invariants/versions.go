package invariants

// eventRef identifies an event in the traces, for evidence.
type eventRef struct {
	seq         uint64
	time        int64 // of the node's clock, Unix nanoseconds
	incarnation uint32
	node        uint16 // index in Checker.nodes
	kind        Kind
}

// version is one entry at an index, together with the whole log before it: the hash covers all of it.
type version struct {
	term   uint64
	hash   Hash
	parent id // at the index before
	seen   eventRef
}

// id is the number of a version among those of its index.
type id int32

const (
	unknown id = -1
	empty   id = 0 // of index 0: the log without entries
)

// slot is the state of an index on all nodes.
type slot struct {
	first     version // if taken; further versions, of which a correct run has few, are in versions.others
	taken     bool
	disputed  bool // its digests differ
	committed id   // if committedAt says so
	digestOf  id   // if digestAt says so
	digest    Hash

	committedAt eventRef // kind Other: none
	digestAt    eventRef
}

const pageSlots = 512

// versions are all entries that any node ever had, as a tree: diverging logs have a common prefix. It
// keeps about 100 bytes per index until the end, since the commits of an old leader may be in the trace
// that is read last.
type versions struct {
	pages  map[uint64]*[pageSlots]slot
	others map[uint64][]version
	last   *[pageSlots]slot // the last page used
	number uint64           // its number
}

func newVersions() versions {
	return versions{pages: make(map[uint64]*[pageSlots]slot), others: make(map[uint64][]version)}
}

func (v *versions) slot(index uint64) *slot {
	number := index / pageSlots
	if v.last == nil || v.number != number {
		page := v.pages[number]
		if page == nil {
			page = new([pageSlots]slot)
			v.pages[number] = page
		}
		v.last, v.number = page, number
	}
	return &v.last[index%pageSlots]
}

func (v *versions) get(index uint64, which id) *version {
	if which == 0 {
		return &v.slot(index).first
	}
	return &v.others[index][which-1]
}

func (v *versions) find(index, term uint64, hash Hash) id {
	if index == 0 {
		return empty
	}
	s := v.slot(index)
	if s.taken && s.first.term == term && s.first.hash == hash {
		return 0
	}
	if len(v.others) > 0 {
		for i, o := range v.others[index] {
			if o.term == term && o.hash == hash {
				return id(i) + 1
			}
		}
	}
	return unknown
}

// ofTerm returns a version by its term. A correct run has at most one.
func (v *versions) ofTerm(index, term uint64) id {
	if index == 0 {
		return empty
	}
	if s := v.slot(index); s.taken && s.first.term == term {
		return 0
	}
	for i, o := range v.others[index] {
		if o.term == term {
			return id(i) + 1
		}
	}
	return unknown
}

// put adds a version. It returns another version of the same index and term, if there is one: in a
// correct run, index and term identify one log (Raft paper 5.3).
func (v *versions) put(index, term uint64, hash Hash, parent id, seen eventRef) (which id, conflict *version) {
	if which = v.find(index, term, hash); which != unknown {
		if known := v.get(index, which); index > 0 && known.parent == unknown {
			known.parent = parent
		}
		return which, nil
	}
	added := version{term: term, hash: hash, parent: parent, seen: seen}
	s := v.slot(index)
	if !s.taken {
		s.first, s.taken = added, true
		return 0, nil
	}
	if s.first.term == term {
		conflict = &s.first
	}
	for i := range v.others[index] {
		if o := &v.others[index][i]; o.term == term {
			conflict = o
		}
	}
	v.others[index] = append(v.others[index], added)
	return id(len(v.others[index])), conflict
}

// ancestor returns the version at an earlier index that a version contains.
func (v *versions) ancestor(index uint64, which id, at uint64) id {
	for ; index > at && which != unknown; index-- {
		which = v.get(index, which).parent
	}
	return which
}

// nodeLog is a node's log in memory: one version for each index from floor on.
type nodeLog struct {
	floor   uint64 // entries up to here are compacted or unknown
	entries []id   // of floor, which may be unknown, and of every later index
}

func newLog(floor uint64, which id) nodeLog {
	if floor == 0 {
		which = empty
	}
	return nodeLog{floor: floor, entries: []id{which}}
}

// known reports whether the end of the log is known.
func (l *nodeLog) known() bool { return len(l.entries) > 0 }

// last returns the index of the last entry of a known log.
func (l *nodeLog) last() uint64 { return l.floor + uint64(len(l.entries)) - 1 }

func (l *nodeLog) at(index uint64) id {
	if !l.known() || index < l.floor || index > l.last() {
		return unknown
	}
	return l.entries[index-l.floor]
}

func (l *nodeLog) push(which id) { l.entries = append(l.entries, which) }

// truncate removes the entries from an index on and returns them.
func (l *nodeLog) truncate(from uint64) (removed []id) {
	switch {
	case !l.known() || from <= l.floor:
		*l = newLog(from-1, unknown)
	case from <= l.last():
		removed = append(removed, l.entries[from-l.floor:]...)
		l.entries = l.entries[:from-l.floor]
	}
	return removed
}

// compact removes the entries before index.
func (l *nodeLog) compact(index uint64) {
	if !l.known() || index <= l.floor || index > l.last() {
		return
	}
	dropped := index - l.floor
	rest := l.entries[dropped:]
	if dropped > uint64(len(rest)) {
		rest = append(make([]id, 0, len(rest)), rest...) // releases the array
	}
	l.floor, l.entries = index, rest
}

// common returns an index up to which two logs agree: the last one, unless a part of them is unknown.
func (l *nodeLog) common(m *nodeLog) uint64 {
	if !l.known() || !m.known() {
		return 0
	}
	for index := min(l.last(), m.last()); index > max(l.floor, m.floor); index-- {
		if which := l.at(index); which != unknown && which == m.at(index) {
			return index
		}
	}
	return min(l.floor, m.floor)
}
