package registers

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// legalOrder returns a legal order of a history without a known violation. If there is one only without
// some refused swaps, it returns these as stuck.
func (h *history) legalOrder() (order []int, stuck []int32) {
	chains := h.chainOrder()
	if len(h.refused) == 0 {
		return toInts(h.layOut(chains)), nil
	}
	if order, stuck = h.insertRefused(h.layOut(chains)); len(stuck) > 0 {
		return h.rearrange(chains, stuck)
	}
	return order, nil
}

// chainOrder returns the chains in a legal order without the refused swaps: first Nothing's chain, then
// the others by min(f,s); if equal, a backward zone before a forward one. This satisfies every demand A
// before B, which is f(A) < s(B):
//
//	forward A, backward B: f(A) < s(B).
//	backward A, forward B: as they are no pair, f(B) >= s(A); if equal, A comes first.
//	both backward: s(A) <= f(A) < s(B).
//	both forward: their interiors are disjoint, so f(A) < f(B).
func (h *history) chainOrder() []zone {
	chains := append(make([]zone, 0, len(h.blocks)), h.first)
	chains = slices.AppendSeq(chains, h.eachBackward)
	chains = append(chains, h.forward...)
	slices.SortFunc(chains[1:], func(a, b zone) int {
		return cmp.Or(cmp.Compare(min(a.f, a.s), min(b.f, b.s)), lists.TrueFirst(a.f >= a.s, b.f >= b.s))
	})
	return chains
}

// layOut returns the operations of the chains, chain by chain.
func (h *history) layOut(chains []zone) []int32 {
	reads, begin := h.readsByBlock()
	order := make([]int32, 0, len(h.ops))
	for _, z := range chains {
		for j := z.root; j != none; j = h.blocks[j].next {
			if p := h.blocks[j].producer; p != none {
				order = append(order, p)
			}
			// A read that ended before another started was also called before it.
			own := reads[begin[j]:begin[j+1]]
			slices.SortFunc(own, func(a, b int32) int { return cmp.Compare(h.ops[a].Call, h.ops[b].Call) })
			order = append(order, own...)
		}
	}
	return order
}

// readsByBlock returns the reads; those of block k are reads[begin[k]:begin[k+1]].
func (h *history) readsByBlock() (reads, begin []int32) {
	begin = make([]int32, len(h.blocks)+2)
	blocks := make([]int32, len(h.ops))
	for i := range h.ops {
		blocks[i] = none
		if op := &h.ops[i]; op.kind() == Read && op.Return != Never {
			blocks[i] = h.index.get(op.Value)
			begin[blocks[i]+2]++
		}
	}
	for k := 2; k < len(begin); k++ {
		begin[k] += begin[k-1]
	}
	reads = make([]int32, begin[len(begin)-1])
	for i, k := range blocks {
		if k != none {
			reads[begin[k+1]] = int32(i)
			begin[k+1]++
		}
	}
	return reads, begin[:len(h.blocks)+1]
}
