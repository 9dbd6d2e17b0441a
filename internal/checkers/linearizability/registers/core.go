package registers

import (
	"math"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// A violation is a contradiction in one or two blocks, or in the chains that start with them.
type violation struct {
	reason       Reason
	block, other int32
	witnesses    []int32
}

// explain returns the verdict for the violation with the smallest core.
func (h *history) explain() Verdict {
	var core []int32
	for _, v := range h.found {
		if candidate := h.coreOf(v); core == nil || len(candidate) < len(core) {
			core = candidate
		}
	}
	core, why := h.minimize(core, h.found[0].reason)
	verdict := Verdict{Outcome: Violation, Reason: why.reason, Core: toInts(core)}
	for _, w := range why.witnesses {
		verdict.Witnesses = append(verdict.Witnesses, int(core[w]))
	}
	slices.Sort(verdict.Witnesses)
	verdict.Witnesses = slices.Compact(verdict.Witnesses)
	return verdict
}

func toInts(indices []int32) []int {
	wide := make([]int, len(indices))
	for i, index := range indices {
		wide[i] = int(index)
	}
	return wide
}

// coreOf collects operations that have no linearization by themselves: those that contradict each other,
// the writes of their values, and the proofs for indeterminate ones.
func (h *history) coreOf(v violation) []int32 {
	core := slices.Clone(v.witnesses)
	switch v.reason {
	case Phantom:
		if h.blocks[v.block].producer != none {
			core = append(core, h.proof(v.block)...)
		}
	case DoubleSwap:
		core = append(core, h.producers(v.block)...)
		core = append(core, h.proof(h.blocks[v.block].next)...)
		core = append(core, h.proof(v.other)...)
	case SwapCycle:
		core = append(core, h.proof(v.block)...)
	case ChainOrder, Future:
		core = append(core, h.producers(v.block)...)
	case RefusedCurrent, Unreplaced:
		core = append(core, h.producers(v.block)...)
		if next := h.blocks[v.block].next; next != none && slices.Contains(core, h.blocks[next].producer) {
			core = append(core, h.proof(next)...)
		}
	case Overlap:
		core = h.overlapCore(v.block, v.other)
	}
	slices.Sort(core)
	return slices.Compact(core)
}

// producers returns the operation that wrote the value of block k, the one that wrote the value which
// that one replaced, and so on.
func (h *history) producers(k int32) (chain []int32) {
	for range h.blocks { // bounded, in case of a cycle
		p := h.blocks[k].producer
		if p == none {
			break
		}
		chain = append(chain, p)
		if h.ops[p].Kind != Swap {
			break
		}
		if k = h.index.get(h.ops[p].Expected); k == none {
			break
		}
	}
	return chain
}

// proof returns the operations that prove that the write of block k took effect: none if it returned,
// else a read of its value, else the swap that replaced the value and the proof for that one.
func (h *history) proof(k int32) (proofs []int32) {
	for h.ops[h.blocks[k].producer].Return == Never {
		if first := h.blocks[k].first; first != none {
			return append(proofs, first)
		}
		k = h.blocks[k].next
		proofs = append(proofs, h.blocks[k].producer)
	}
	return proofs
}

// A stage is the beginning of a chain up to some block: its zone with the operations that determine it.
// An indeterminate block counts from the first successful operation that proves it.
type stage struct {
	f, s                  int64
	returned, called, why int32 // the operations that determine f and s, and the proof for the latter
}

func (h *history) stages(root int32) (stages []stage) {
	at := stage{f: math.MaxInt64, s: math.MinInt64, returned: none, called: none, why: none}
	if root == 0 {
		at.f = math.MinInt64 // the register was empty before the first operation
	}
	unproved := none
	for j := root; j != none; j = h.blocks[j].next {
		b := &h.blocks[j]
		if p := b.producer; p != none && (unproved == none || h.ops[p].Call > h.ops[unproved].Call) {
			unproved = p
		}
		var proof int32 = none
		for _, answered := range [2]int32{b.producer, b.first} {
			if answered == none || h.ops[answered].Return == Never {
				continue
			}
			proof = answered
			if ret := h.ops[answered].Return; ret < at.f {
				at.f, at.returned = ret, answered
			}
		}
		if proof != none && unproved != none {
			if call := h.ops[unproved].Call; call > at.s {
				at.s, at.called, at.why = call, unproved, proof
			}
			unproved = none
		}
		if b.last != none && h.ops[b.last].Call > at.s {
			at.s, at.called, at.why = h.ops[b.last].Call, b.last, b.last
		}
		stages = append(stages, at)
	}
	return stages
}

// overlapCore returns the shortest beginnings of two chains that contradict each other. A longer
// beginning of one never needs a longer one of the other, so one pass along both compares all relevant
// pairs.
func (h *history) overlapCore(a, b int32) (core []int32) {
	first, second := h.stages(a), h.stages(b)
	clash := func(p, q int) bool {
		x, y := &first[p], &second[q]
		return (a == 0 || x.f < y.s) && y.f < x.s
	}
	bestP, bestQ := len(first)-1, len(second)-1
	for p, q := 0, len(second)-1; p < len(first); p++ {
		if !clash(p, q) {
			continue
		}
		for q > 0 && clash(p, q-1) {
			q--
		}
		if p+q < bestP+bestQ {
			bestP, bestQ = p, q
		}
	}
	for _, chain := range [2]struct {
		root   int32
		length int
		stage
	}{{a, bestP, first[bestP]}, {b, bestQ, second[bestQ]}} {
		for j, n := chain.root, 0; n <= chain.length; j, n = h.blocks[j].next, n+1 {
			core = append(core, h.blocks[j].producer)
		}
		core = append(core, chain.returned, chain.called, chain.why)
	}
	return slices.DeleteFunc(core, func(i int32) bool { return i == none })
}

// maxTrials bounds the work for a smaller core. A core of up to this length is minimized completely,
// since an operation that was needed once remains needed.
const maxTrials = 64

// minimize leaves out the operations that a core does not need and returns the violation in the rest. It
// only leaves out operations on which no other of the core depends: without a write, the reads of its
// value would be illegal for that reason.
func (h *history) minimize(core []int32, reason Reason) ([]int32, violation) {
	kept := lists.Map(core, func(index int32) Op { return h.ops[index] })
	examine := func(ops []Op) *history {
		part, _ := analyse(ops)
		if reason == Unreplaced && len(part.found) == 0 {
			part.decideRefused()
		}
		return part
	}
	needed := make(map[int32]bool)
	for range maxTrials {
		i := unneeded(kept, func(i int) bool { return !needed[core[i]] })
		if i < 0 {
			break
		}
		rest := slices.Delete(slices.Clone(kept), i, i+1)
		if len(examine(rest).found) > 0 {
			kept, core = rest, slices.Delete(core, i, i+1)
		} else {
			needed[core[i]] = true
		}
	}
	alone := examine(kept)
	if len(alone.found) == 0 { // a safeguard: a core without a violation must not be shown
		return nil, violation{reason: reason}
	}
	why := alone.found[0]
	if why.reason == Overlap {
		a, b := alone.stages(why.block), alone.stages(why.other)
		for _, whole := range [2]stage{a[len(a)-1], b[len(b)-1]} {
			why.witnesses = append(why.witnesses, whole.returned, whole.called)
		}
		why.witnesses = slices.DeleteFunc(why.witnesses, func(i int32) bool { return i == none })
	}
	return core, why
}

// unneeded returns the last operation on which no other depends and that may be tried, or -1.
func unneeded(ops []Op, may func(i int) bool) int {
	found := make(map[int64]int, len(ops))
	for i := range ops {
		switch ops[i].kind() {
		case Read:
			found[ops[i].Value]++
		case Swap, Refused:
			found[ops[i].Expected]++
		}
	}
	for i := len(ops) - 1; i >= 0; i-- {
		kind := ops[i].kind()
		produces := kind == Write || kind == Swap
		if may(i) && !(produces && found[ops[i].Value] > 0) {
			return i
		}
	}
	return -1
}
