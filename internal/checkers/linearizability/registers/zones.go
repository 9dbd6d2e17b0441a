package registers

import (
	"cmp"
	"math"
	"slices"
)

// A zone contains what a chain of blocks demands of others. In a legal order, the operations of a chain
// are adjacent and have a fixed inner order (write, reads, swap, reads of the swapped value, ...). So
// chains are ordered as a whole, and chain A must precede chain B if and only if some operation of A
// precedes one of B: f of A < s of B.
//
// Two chains of which each must precede the other have no legal order. If there is no such pair, there
// is a legal order: suppose a cycle of demands, and in it A with the least f, and X before A. Each C of
// the cycle has some D before it, and f(A) <= f(D) < s(C), so A must precede all of them, including X: a
// pair. So it is enough to look for pairs.
//
// A zone is forward if f < s, else backward. Both zones of a pair forward: their interiors intersect. A
// forward and B backward: f(A) < s(B) <= f(B) < s(A), so B is inside A. Both backward: impossible.
type zone struct {
	f    int64 // the least Return in the chain
	s    int64 // the greatest Call in the chain
	root int32 // the first block
}

// walkChains collects the forward zones and checks the order within each chain. A write whose value was
// never observed has a backward zone.
func (h *history) walkChains() {
	h.forward = make([]zone, 0, len(h.blocks))
	h.first, _ = h.walk(0)
	for k := int32(1); int(k) < len(h.blocks); k++ {
		if b := &h.blocks[k]; b.first == none && b.next == none || !h.begins(k) {
			continue
		}
		if z, ok := h.walk(k); ok && z.f < z.s {
			h.forward = append(h.forward, z)
		}
	}
	h.findCycles()
}

// begins reports whether a relevant chain starts with block k. It needs link.
func (h *history) begins(k int32) bool {
	return (h.swapped == nil || !h.swapped[k]) && h.effective(k)
}

// eachBackward yields the backward zones, which are most zones of a busy history. Computing them again
// is faster than storing them in memory that was never touched.
func (h *history) eachBackward(yield func(z zone) bool) {
	for k := int32(1); int(k) < len(h.blocks); k++ {
		if !h.begins(k) {
			continue
		}
		if z, _ := h.walk(k); z.f >= z.s && !yield(z) {
			return
		}
	}
}

// walk follows the chain that starts with block k. Its groups (a write; the reads of its value) follow
// each other, so an operation that returned before one of an earlier group was called is a violation.
func (h *history) walk(k int32) (z zone, ok bool) {
	z = zone{f: math.MaxInt64, s: math.MinInt64, root: k}
	latest := none // the operation with the latest call so far
	step := func(j, returned, called int32) bool {
		op := &h.ops[returned]
		if op.Return < z.s {
			reason := ChainOrder
			if h.blocks[j].producer == latest {
				reason = Future
			}
			h.report(violation{reason: reason, block: j, witnesses: []int32{returned, latest}})
			return false
		}
		z.f = min(z.f, op.Return)
		if call := h.ops[called].Call; call > z.s {
			z.s, latest = call, called
		}
		return true
	}
	for j := k; j != none; j = h.blocks[j].next {
		b := &h.blocks[j]
		if h.visited != nil {
			h.visited[j] = true
		}
		if b.producer != none && !step(j, b.producer, b.producer) {
			return z, false
		}
		if b.first != none && !step(j, b.first, b.last) {
			return z, false
		}
	}
	return z, true
}

// findCycles finds swaps that are in no chain. As no value is replaced twice, they form cycles.
func (h *history) findCycles() {
	for k := range h.swapped {
		if !h.swapped[k] || h.visited[k] || len(h.found) > 0 {
			continue
		}
		v := violation{reason: SwapCycle, block: int32(k)}
		for j := int32(k); !h.visited[j]; j = h.blocks[j].next {
			h.visited[j] = true
			v.witnesses = append(v.witnesses, h.blocks[j].producer)
		}
		h.report(v)
	}
}

// findOverlaps finds two chains of which each must precede the other. Nothing's chain precedes all
// others, so no chain may precede one of its operations.
func (h *history) findOverlaps() {
	for _, z := range h.forward {
		if z.f < h.first.s {
			h.report(violation{reason: Overlap, block: 0, other: z.root})
		}
	}
	sortZones(h.forward)
	at := 0
	var inside []violation
	for b := range h.eachBackward {
		at = endingBefore(h.forward, b.s, at)
		switch {
		case b.f < h.first.s:
			h.report(violation{reason: Overlap, block: 0, other: b.root})
		case at > 0 && b.f < h.forward[at-1].s && len(inside) < maxFound:
			inside = append(inside, violation{reason: Overlap, block: h.forward[at-1].root, other: b.root})
		}
	}
	for i := 1; i < len(h.forward); i++ {
		if a, b := &h.forward[i-1], &h.forward[i]; b.f < a.s {
			h.report(violation{reason: Overlap, block: a.root, other: b.root})
		}
	}
	if len(h.found) == 0 {
		h.found = inside
	}
}

// sortZones sorts by f. The zones are nearly sorted if the history was recorded in order, so insertion
// sort is used as long as it is cheap.
func sortZones(zones []zone) {
	moves := 8 * len(zones)
	for i := 1; i < len(zones); i++ {
		z, j := zones[i], i
		for ; j > 0 && zones[j-1].f > z.f; j-- {
			zones[j] = zones[j-1]
		}
		zones[j] = z
		if moves -= i - j; moves < 0 {
			slices.SortFunc(zones, func(a, b zone) int { return cmp.Compare(a.f, b.f) })
			return
		}
	}
}

// endingBefore counts the zones, sorted by f, with f less than t. It uses galloping search from a guess,
// since the next answer is mostly near the last one.
func endingBefore(zones []zone, t int64, guess int) int {
	low, high := guess, guess
	for step := 1; low > 0 && zones[low-1].f >= t; step *= 2 {
		high = low - 1
		low = max(low-step, 0)
	}
	for step := 1; high < len(zones) && zones[high].f < t; step *= 2 {
		low = high + 1
		high = min(high+step, len(zones))
	}
	for low < high {
		if middle := int(uint(low+high) / 2); zones[middle].f < t {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}
