package registers

import "math/bits"

// none is the index of no operation, value or chain.
const none int32 = -1

// values maps written values to indices: open addressing with linear probing, because a cold Go map is
// several times slower with a million values. Most of the remaining cost is memory touched for the first
// time, so slots are small, and neighbouring values, which are mostly written one after the other, share
// a cache line: see home and slot.
type values struct {
	slots []int32 // the index of a value + 1; 0: free
	keys  []int64 // the value of an index
	shift uint    // 64 without the bits of a slot's number
	count int
}

// lineBits is the number of bits that select a slot within its cache line.
const lineBits = 4

// newValues allocates room for n values.
func newValues(n int) values {
	bitsWanted := max(bits.Len(uint(n+n/2)), lineBits)
	return values{slots: make([]int32, 1<<bitsWanted), keys: make([]int64, 0, n), shift: uint(64 - bitsWanted)}
}

// home returns the step at which the search for a value starts. Values are often counters with a
// client's number in the upper bits, so all bits are mixed (multiply, fold, multiply). The lowest bits,
// which distinguish neighbours, only change the upper bits of the step.
func (v *values) home(value int64) int {
	x := uint64(value>>lineBits) * 0x9E3779B97F4A7C15
	x ^= x >> 32
	x *= 0xD6E8FEB86659FD93
	x ^= uint64(value) << (64 - lineBits)
	return int(x >> (v.shift & 63))
}

// slot returns the slot of a step. The upper bits of the step select the slot within a cache line, the
// others the line. So the next step is in the next line, and if the line of some neighbours is taken,
// each of them steps past one slot and not past all.
func (v *values) slot(step int) *int32 {
	return &v.slots[(step<<lineBits|step>>((64-lineBits-v.shift)&63))&(len(v.slots)-1)]
}

// get returns the index of a value, or none.
func (v *values) get(value int64) int32 {
	mask := len(v.slots) - 1
	for i := v.home(value); ; i = (i + 1) & mask {
		k := *v.slot(i) - 1
		if k == none || v.keys[k] == value {
			return k
		}
	}
}

// add returns the index of a value. A new value gets the index next.
func (v *values) add(value int64, next int32) int32 {
	mask := len(v.slots) - 1
	for i := v.home(value); ; i = (i + 1) & mask {
		slot := v.slot(i)
		if k := *slot - 1; k != none {
			if v.keys[k] == value {
				return k
			}
			continue
		}
		*slot = next + 1
		for int(next) >= len(v.keys) {
			v.keys = append(v.keys, 0)
		}
		v.keys[next] = value
		if v.count++; v.count > len(v.slots)-len(v.slots)/4 {
			v.grow()
		}
		return next
	}
}

func (v *values) grow() {
	old := v.slots
	v.slots, v.shift = make([]int32, 2*len(old)), v.shift-1
	mask := len(v.slots) - 1
	for _, slot := range old {
		if slot == 0 {
			continue
		}
		i := v.home(v.keys[slot-1])
		for *v.slot(i) != 0 {
			i = (i + 1) & mask
		}
		*v.slot(i) = slot
	}
}

// remove deletes a value and moves displaced values back, so that a search needs no tombstones.
func (v *values) remove(value int64) {
	mask := len(v.slots) - 1
	hole := v.home(value)
	for ; ; hole = (hole + 1) & mask {
		if k := *v.slot(hole) - 1; k == none {
			return
		} else if v.keys[k] == value {
			break
		}
	}
	v.count--
	for i := (hole + 1) & mask; *v.slot(i) != 0; i = (i + 1) & mask {
		if home := v.home(v.keys[*v.slot(i)-1]); (i-home)&mask >= (i-hole)&mask {
			*v.slot(hole) = *v.slot(i)
			hole = i
		}
	}
	*v.slot(hole) = 0
}
