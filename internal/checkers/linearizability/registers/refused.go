package registers

import (
	"cmp"
	"slices"
)

// A refused swap proves that a value was not current, which blocks and zones cannot decide. Two quick arguments
// decide nearly all of them: the expected value was current during the whole operation (a violation), or the
// swap has a position in an order of the rest (linearizable), which may be rearranged.

// findRefusedCurrent finds a swap that was refused although the expected value was current from before
// its call until after its return: it had been observed before, and was used afterwards. Since it was
// written once, it was current in between.
func (h *history) findRefusedCurrent() {
	for _, i := range h.refused {
		c := &h.ops[i]
		k, by, established := h.establishedBefore(c)
		if !established {
			continue
		}
		b := &h.blocks[k]
		v := violation{reason: RefusedCurrent, block: k, witnesses: by}
		switch {
		case b.last != none && h.ops[b.last].Call > c.Return:
			v.witnesses = append(v.witnesses, i, b.last)
		case b.next != none && h.ops[h.blocks[b.next].producer].Call > c.Return:
			v.witnesses = append(v.witnesses, i, h.blocks[b.next].producer)
		default:
			continue
		}
		h.report(v)
	}
}

// decideRefused reports whether the history with its refused swaps is decided. If it is a violation,
// h.found has it.
func (h *history) decideRefused() bool {
	if len(h.refused) == 0 {
		return true
	}
	_, stuck := h.legalOrder()
	h.findUnreplaced(stuck)
	return len(stuck) == 0 || len(h.found) > 0
}

// establishedBefore returns the value that a refused swap expected, and whether it certainly was current
// at some time before the call, with the operation that proves it, if one is needed.
func (h *history) establishedBefore(c *Op) (k int32, by []int32, established bool) {
	k = h.index.get(c.Expected)
	switch {
	case k == none || k != 0 && !h.effective(k):
		return k, nil, false
	case k == 0:
		return k, nil, true
	}
	for _, i := range [2]int32{h.blocks[k].producer, h.blocks[k].first} {
		if i != none && h.ops[i].Return < c.Call {
			return k, []int32{i}, true
		}
	}
	return k, nil, false
}

// findUnreplaced looks among the stuck swaps for one whose expected value was established before and
// cannot have been replaced before the swap returned: no swap of the value had been called by then, and
// each other chain either had not started, or must precede the value's own chain, or must follow a chain
// that had not started. (A linearization has the value's chain, then its replacement, then the refused
// swap, then what started later. The replacement starts with a write called by then.) Any other
// operation could change that, so the proof needs the whole history.
func (h *history) findUnreplaced(stuck []int32) {
	for _, i := range stuck[:min(len(stuck), maxFound)] {
		c := &h.ops[i]
		if k, by, established := h.establishedBefore(c); established && h.blocks[k].next == none && !h.replaceable(k, c) {
			h.report(violation{reason: Unreplaced, block: k, witnesses: append(by, i)})
			return
		}
	}
}

// replaceable reports whether any operation can have replaced value k, the last of its chain, before the
// refused swap c returned.
func (h *history) replaceable(k int32, c *Op) bool {
	root := k
	for root != 0 && h.ops[h.blocks[root].producer].Kind == Swap {
		root = h.index.get(h.ops[h.blocks[root].producer].Expected)
	}
	own, _ := h.walk(root)
	// Chains that must follow one which started after c returned are no candidates either.
	later, candidates := Never, []zone(nil)
	for j := int32(1); int(j) < len(h.blocks); j++ {
		p := &h.ops[h.blocks[j].producer]
		started := p.Call <= c.Return
		switch {
		case p.Kind == Swap:
			if started && p.Expected == c.Expected {
				return true
			}
		case j == root:
		case !h.effective(j):
			if started {
				return true
			}
		default:
			z, _ := h.walk(j)
			if !started {
				later = min(later, z.f)
			} else if z.f >= own.s {
				candidates = append(candidates, z)
			}
		}
	}
	return slices.ContainsFunc(candidates, func(z zone) bool { return z.s <= later })
}

// insertRefused inserts each refused swap into a legal order of the rest, at the first position that
// time allows and where another value than the expected one is current. The swaps without such a
// position are stuck; in another order they may have one.
func (h *history) insertRefused(order []int32) (merged []int, stuck []int32) {
	index := h.newOrderIndex(order)
	byCall := slices.Clone(h.refused)
	slices.SortFunc(byCall, func(a, b int32) int { return cmp.Compare(h.ops[a].Call, h.ops[b].Call) })
	byReturn := slices.Clone(h.refused)
	slices.SortFunc(byReturn, func(a, b int32) int { return cmp.Compare(h.ops[a].Return, h.ops[b].Return) })
	positions := make(map[int32]int, len(byCall))
	ended, least := 0, 0 // the swaps that returned before this one was called, and their last position
	at := make([][]int32, len(order)+1)
	for _, i := range byCall {
		c := &h.ops[i]
		for ; ended < len(byReturn) && h.ops[byReturn[ended]].Return < c.Call; ended++ {
			least = max(least, positions[byReturn[ended]])
		}
		position, ok := index.position(c, least)
		if !ok {
			stuck = append(stuck, i)
			continue
		}
		positions[i] = position
		at[position] = append(at[position], i)
	}
	merged = make([]int, 0, len(order)+len(byCall))
	for p := range at {
		merged = append(merged, toInts(at[p])...)
		if p < len(order) {
			merged = append(merged, int(order[p]))
		}
	}
	return merged, stuck
}

// orderIndex answers where a further operation fits into a legal order. Position p is before the
// operation with index p.
type orderIndex struct {
	h         *history
	minReturn []int64 // the least Return from a position on
	maxCall   []int64 // the greatest Call up to a position
	current   []int32 // the block of the current value at a position
	until     []int   // the last position at which it is current
}

func (h *history) newOrderIndex(order []int32) *orderIndex {
	n := len(order)
	l := &orderIndex{
		h: h, minReturn: make([]int64, n), maxCall: make([]int64, n), current: make([]int32, n+1), until: make([]int, n+1),
	}
	for p, i := range order {
		op := &h.ops[i]
		l.maxCall[p] = op.Call
		if p > 0 {
			l.maxCall[p] = max(op.Call, l.maxCall[p-1])
		}
		l.current[p+1] = h.index.get(op.Value)
	}
	l.until[n] = n
	for p := n - 1; p >= 0; p-- {
		l.minReturn[p] = h.ops[order[p]].Return
		if p+1 < n {
			l.minReturn[p] = min(l.minReturn[p], l.minReturn[p+1])
		}
		l.until[p] = p
		if l.current[p] == l.current[p+1] {
			l.until[p] = l.until[p+1]
		}
	}
	return l
}

// position returns the first position from least on for a refused swap.
func (l *orderIndex) position(c *Op, least int) (int, bool) {
	// After all operations that returned before its call, before all that were called after its return.
	earliest, _ := slices.BinarySearch(l.minReturn, c.Call)
	latest, _ := slices.BinarySearchFunc(l.maxCall, c.Return, func(call, ret int64) int {
		if call > ret {
			return 1
		}
		return -1
	})
	position := max(earliest, least)
	if expected := l.h.index.get(c.Expected); expected != none && l.current[position] == expected {
		position = l.until[position] + 1 // a value that is written once is current only once
	}
	return position, position <= latest
}
