package search

// mark is a random 128-bit number for a set: the XOR of the marks of its elements (Zobrist hashing).
// Adding an element and removing it are the same step.
type mark struct{ high, low uint64 }

func (m mark) with(o mark) mark { return mark{m.high ^ o.high, m.low ^ o.low} }

// ofState is the mark of a state's number.
func ofState(state int32) mark {
	return mark{mix(uint64(uint32(state)) + 0x9e3779b97f4a7c15), mix(uint64(uint32(state)) + 0xd1b54a32d192ed03)}
}

// mix spreads a number over 64 bits, one to one (the finaliser of SplitMix64).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// tried is the cache: the sets of operations, each with a state, that the search has reached. Sets of
// similar size are together: the search mostly stays near its position, and so do its memory accesses.
//
// Each part consists of several tables, because a table that doubles needs three times its memory for a moment.
type tried struct {
	bySize [][1 << tableBits]table
	bytes  int64
}

const (
	sizesTogether = 1024
	tableBits     = 4
)

func newTried(operations int) tried {
	return tried{bySize: make([][1 << tableBits]table, operations/sizesTogether+1)}
}

// add adds the mark of a set of size operations and reports whether it is new.
func (t *tried) add(size int, m mark) bool {
	part := &t.bySize[size/sizesTogether][m.high>>(64-tableBits)]
	before := len(part.slots)
	added := part.add(m)
	t.bytes += int64(len(part.slots)-before) * 16
	return added
}

// has reports whether the mark of a set of size operations was added.
func (t *tried) has(size int, m mark) bool {
	part := &t.bySize[size/sizesTogether][m.high>>(64-tableBits)]
	if m == (mark{}) {
		return part.zero
	}
	return len(part.slots) > 0 && part.slots[part.place(m)] == m
}

// table is a set of marks: open addressing with linear probing, at most three quarters full. The mark of
// all zeros means an empty slot, so it is stored separately.
type table struct {
	slots []mark
	used  int
	zero  bool
}

const slotsFirst = 16

// add adds a mark and reports whether it is new.
func (t *table) add(m mark) bool {
	if m == (mark{}) {
		was := t.zero
		t.zero = true
		return !was
	}
	if 4*(t.used+1) > 3*len(t.slots) {
		t.grow()
	}
	if !t.put(m) {
		return false
	}
	t.used++
	return true
}

// place returns the slot that has a mark, or else the empty one in which it belongs.
func (t *table) place(m mark) uint64 {
	last := uint64(len(t.slots) - 1)
	i := m.low & last
	for t.slots[i] != m && t.slots[i] != (mark{}) {
		i = (i + 1) & last
	}
	return i
}

func (t *table) put(m mark) bool {
	slot := &t.slots[t.place(m)]
	isNew := *slot != m
	*slot = m
	return isNew
}

func (t *table) grow() {
	old := t.slots
	t.slots = make([]mark, max(slotsFirst, 2*len(old)))
	for _, m := range old {
		if m != (mark{}) {
			t.put(m)
		}
	}
}
