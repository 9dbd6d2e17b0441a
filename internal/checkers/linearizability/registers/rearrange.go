package registers

import (
	"cmp"
	"slices"
)

// For a refused swap that is stuck in a legal order of the rest, the expected value is current from before its
// call until after its return, although no operation demands that: the next chain in the order was called too
// late. So another chain must come between, and chains without demands on each other can be exchanged. The
// nearest possible one is moved there. This is a heuristic: the resulting order is verified as a whole.

const (
	// maxRounds bounds the number of changed orders.
	maxRounds = 12
	// maxDistance is how many chains away a chain to move can be.
	maxDistance = 128
)

// arrangement is an order of chains that can be changed.
type arrangement struct {
	h      *history
	chains []zone
	at     []int32 // the position of the chain that starts with a block
	root   []int32 // the first block of a block's chain, or none
	// Indeterminate blocks without an observed effect that the order does not use: those of writes, by call,
	// and those of swaps, by the expected value.
	unused      []int32
	unusedSwaps map[int64][]int32
	extended    []int32 // the blocks to which such a swap was joined
}

// rearrange changes the order of the chains until no refused swap is stuck, or until it has no more
// changes to try: then it returns those that are still stuck.
func (h *history) rearrange(chains []zone, stuck []int32) (order []int, still []int32) {
	a := h.newArrangement(chains)
	for range maxRounds {
		changed := false
		for _, i := range stuck {
			changed = a.makeRoom(&h.ops[i]) || changed
		}
		if !changed {
			break
		}
		if order, stuck = h.insertRefused(h.layOut(a.chains)); len(stuck) == 0 {
			if replay(h.ops, order) == nil {
				return order, nil
			}
			stuck = h.refused
			break
		}
	}
	for _, k := range a.extended {
		h.blocks[k].next = none
	}
	return nil, stuck
}

func (h *history) newArrangement(chains []zone) *arrangement {
	a := &arrangement{
		h: h, chains: chains, at: make([]int32, len(h.blocks)), root: make([]int32, len(h.blocks)),
		unusedSwaps: make(map[int64][]int32),
	}
	for k := range a.root {
		a.root[k] = none
	}
	for i, z := range chains {
		a.at[z.root] = int32(i)
		for j := z.root; j != none; j = h.blocks[j].next {
			a.root[j] = z.root
		}
	}
	for k := range a.root {
		if a.root[k] != none {
			continue
		}
		if op := &h.ops[h.blocks[k].producer]; op.Kind == Write {
			a.unused = append(a.unused, int32(k))
		} else {
			a.unusedSwaps[op.Expected] = append(a.unusedSwaps[op.Expected], int32(k))
		}
	}
	slices.SortFunc(a.unused, func(x, y int32) int { return cmp.Compare(a.called(x), a.called(y)) })
	return a
}

func (a *arrangement) called(root int32) int64 { return a.h.ops[a.h.blocks[root].producer].Call }

// makeRoom moves a chain that starts before c returned behind the chain of the value that c expected.
func (a *arrangement) makeRoom(c *Op) bool {
	k := a.h.index.get(c.Expected)
	if k == none || a.root[k] == none {
		return false
	}
	own := int(a.at[a.root[k]])
	least := Never // the least f of the chains that a later one would overtake
	for j := own + 1; j < min(len(a.chains), own+maxDistance); j++ {
		if z := a.chains[j]; j > own+1 && z.s <= least && a.called(z.root) <= c.Return {
			a.move(j, own+1)
			return true
		}
		least = min(least, a.chains[j].f)
	}
	greatest := a.chains[own].s // the greatest s of the chains that would overtake an earlier one
	for j := own - 1; j > max(0, own-maxDistance); j-- {
		if z := a.chains[j]; z.f >= greatest && a.called(z.root) <= c.Return {
			a.move(j, own)
			return true
		}
		greatest = max(greatest, a.chains[j].s)
	}
	return a.revive(c, k, own)
}

// revive lets an indeterminate write without an observed effect replace value k, at the end of the chain
// at position own, or a swap of k.
func (a *arrangement) revive(c *Op, k int32, own int) bool {
	latest := c.Return // the latest possible call: before the later chains ended, too
	for j := own + 1; j < min(len(a.chains), own+maxDistance); j++ {
		latest = min(latest, a.chains[j].f)
	}
	if a.h.blocks[k].next != none {
		return false // its successor is too late for c, and no value can come between
	}
	for _, n := range a.unusedSwaps[c.Expected] {
		if a.called(n) <= latest && a.root[n] == none {
			a.h.blocks[k].next, a.root[n] = n, a.root[k]
			a.extended = append(a.extended, k)
			a.chains[own].s = max(a.chains[own].s, a.called(n))
			return true
		}
	}
	i, _ := slices.BinarySearchFunc(a.unused, latest, func(k int32, t int64) int {
		if a.called(k) <= t {
			return -1
		}
		return 1
	})
	if i == 0 {
		return false
	}
	n := a.unused[i-1]
	a.unused = slices.Delete(a.unused, i-1, i)
	a.chains = append(a.chains, zone{f: Never, s: a.called(n), root: n})
	a.root[n] = n
	a.move(len(a.chains)-1, own+1)
	return true
}

// move moves the chain at one position to another and shifts those between.
func (a *arrangement) move(from, to int) {
	z := a.chains[from]
	if from < to {
		copy(a.chains[from:to], a.chains[from+1:to+1])
	} else {
		copy(a.chains[to+1:from+1], a.chains[to:from])
	}
	a.chains[to] = z
	for j := min(from, to); j <= max(from, to); j++ {
		a.at[a.chains[j].root] = int32(j)
	}
}
