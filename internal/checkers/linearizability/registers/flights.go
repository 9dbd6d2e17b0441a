package registers

// Handle identifies an operation in flight of a [Stream]. It distinguishes up to 2^31 operations that
// use the same slot.
type Handle uint64

// NoHandle is the handle of no operation.
const NoHandle Handle = 0

// flight is an operation in flight.
type flight struct {
	kind       Kind
	stale      bool
	generation uint32
	value      int32 // the value it produces, or none
	call       int64
	expected   int64
}

// flights are the operations in flight. Slots are reused with a new generation, which is part of the
// handle.
type flights struct {
	slots  []flight
	free   []int32
	oldest int32 // the last result of findOldest, or none if that operation has ended
	count  int
}

const flying = 1 // generations of slots in use are odd

// add adds an operation. The caller sets the fields of the returned flight except for its generation.
func (f *flights) add() (Handle, *flight) {
	slot := int32(len(f.slots))
	if n := len(f.free); n > 0 {
		slot = f.free[n-1]
		f.free = f.free[:n-1]
	} else {
		f.slots = append(f.slots, flight{})
	}
	op := &f.slots[slot]
	op.generation++
	f.count++
	return Handle(op.generation)<<32 | Handle(slot), op
}

// get returns an operation in flight, or nil.
func (f *flights) get(h Handle) *flight {
	slot := h & (1<<32 - 1)
	if slot >= Handle(len(f.slots)) || f.slots[slot].generation != uint32(h>>32) || h>>32&flying == 0 {
		return nil
	}
	return &f.slots[slot]
}

// remove removes an operation that get returned. Its fields remain valid until the next add.
func (f *flights) remove(h Handle) {
	slot := int32(h & (1<<32 - 1))
	f.slots[slot].generation++
	if slot == f.oldest {
		f.oldest = none
	}
	f.free = append(f.free, slot)
	f.count--
}

// findOldest returns the slot of the oldest operation that is not stale, or none. It is called so rarely
// that a search is cheaper than a sorted list.
func (f *flights) findOldest() int32 {
	if f.oldest != none {
		return f.oldest
	}
	for i := range f.slots {
		op := &f.slots[i]
		if op.generation&flying != 0 && !op.stale && (f.oldest == none || op.call < f.slots[f.oldest].call) {
			f.oldest = int32(i)
		}
	}
	return f.oldest
}

// isOldest reports whether no operation in flight that is not stale was called earlier.
func (f *flights) isOldest(h Handle) bool { return f.findOldest() == int32(h&(1<<32-1)) }

// minCall returns the earliest call of an operation in flight that is not stale; now without one.
func (f *flights) minCall(now int64) int64 {
	if oldest := f.findOldest(); oldest != none {
		return f.slots[oldest].call
	}
	return now
}

// pool stores values at reusable indices.
type pool[T any] struct {
	items []T
	free  []int32
}

// take returns a free index with its item. The caller must set the whole item.
func (p *pool[T]) take() (int32, *T) {
	if n := len(p.free); n > 0 {
		i := p.free[n-1]
		p.free = p.free[:n-1]
		return i, &p.items[i]
	}
	i := len(p.items)
	p.items = append(p.items, *new(T))
	return int32(i), &p.items[i]
}

func (p *pool[T]) at(i int32) *T { return &p.items[i] }

func (p *pool[T]) remove(i int32) { p.free = append(p.free, i) }
