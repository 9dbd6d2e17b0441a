package registers

import "math"

// history is a history split into a block for each value, chains of blocks, and a zone for each chain.
type history struct {
	ops []Op
	// blocks are in the order in which their values first appear, block 0 is Nothing's.
	blocks  []block
	index   values
	refused []int32
	// swapped reports for each block whether it is linked to the block of the value that its swap
	// expected; nil without swaps. visited is for the walk along chains.
	swapped []bool
	visited []bool
	// first is the zone of Nothing's chain. forward has the other forward zones, finally sorted by f.
	// eachBackward yields the backward ones.
	first   zone
	forward []zone
	// found has up to maxFound violations: enough to choose one with a small core.
	found []violation
}

const maxFound = 16

// A block is a value with its reads. In a legal order its operations are adjacent: first the write, then
// the reads, and last the swap that replaces the value.
type block struct {
	producer int32 // the write or swap that wrote the value, or none
	first    int32 // the read of it that returned first, or none
	last     int32 // the read of it that was called last, or none
	next     int32 // the block whose swap replaced this value, or none
}

// analyse splits the history and looks for violations. Linearizable holds except for refused swaps,
// which it does not consider. The verdict on a Violation has no details.
func analyse(ops []Op) (*history, Verdict) {
	h := &history{ops: ops}
	if verdict, ok := h.split(); !ok {
		return h, verdict
	}
	h.findPhantoms()
	if len(h.found) == 0 {
		h.link()
	}
	if len(h.found) == 0 {
		h.walkChains()
	}
	if len(h.found) == 0 {
		h.findOverlaps()
	}
	if len(h.found) == 0 {
		h.findRefusedCurrent()
	}
	if len(h.found) == 0 {
		return h, Verdict{Outcome: Linearizable}
	}
	return h, Verdict{Outcome: Violation}
}

// split creates the blocks. If that is impossible, it is not ok and returns the verdict.
func (h *history) split() (Verdict, bool) {
	if len(h.ops) >= math.MaxInt32-1 {
		return Verdict{}, false
	}
	likely := likelyValues(h.ops)
	h.index = newValues(likely)
	h.blocks = make([]block, 0, likely)
	h.blockOf(Nothing)
	swaps := false
	for i := range h.ops {
		op := &h.ops[i]
		switch op.kind() {
		case Read:
			if op.Return != Never {
				h.addRead(int32(i))
			}
		case Write, Swap:
			k := h.blockOf(op.Value)
			if k == 0 || h.blocks[k].producer != none {
				return Verdict{Outcome: Ambiguous, Value: op.Value}, false
			}
			h.blocks[k].producer = int32(i)
			swaps = swaps || op.Kind == Swap
		case Refused:
			if op.Return != Never {
				h.refused = append(h.refused, int32(i))
			}
		default:
			return Verdict{}, false
		}
	}
	if swaps {
		h.swapped = make([]bool, len(h.blocks))
		h.visited = make([]bool, len(h.blocks))
	}
	return Verdict{}, true
}

// likelyValues estimates the number of values from a sample: counting would read the whole history once
// more.
func likelyValues(ops []Op) int {
	const sample = 1000
	step, producers := len(ops)/sample|1, 0
	for i := 0; i < len(ops); i += step {
		if kind := ops[i].kind(); kind == Write || kind == Swap {
			producers += step
		}
	}
	return min(producers+len(ops)/16, len(ops)) + 1
}

func (h *history) addRead(i int32) {
	op := &h.ops[i]
	b := &h.blocks[h.blockOf(op.Value)]
	if b.first == none || op.Return < h.ops[b.first].Return {
		b.first = i
	}
	if b.last == none || op.Call > h.ops[b.last].Call {
		b.last = i
	}
}

func (h *history) blockOf(value int64) int32 {
	k := h.index.add(value, int32(len(h.blocks)))
	if int(k) == len(h.blocks) {
		h.blocks = append(h.blocks, block{producer: none, first: none, last: none, next: none})
	}
	return k
}

func (h *history) report(v violation) {
	if len(h.found) < maxFound {
		h.found = append(h.found, v)
	}
}

func (h *history) findPhantoms() {
	for k := 1; k < len(h.blocks); k++ {
		if b := &h.blocks[k]; b.producer == none {
			h.report(violation{reason: Phantom, block: int32(k), witnesses: []int32{b.first}})
			return
		}
	}
}

// link joins blocks by the swaps that took effect: those that succeeded, those whose value was read, and
// those whose value another such swap expected. Any other indeterminate swap can be left out of a legal
// order, or be its last operation.
func (h *history) link() {
	if h.swapped == nil {
		return
	}
	for k := int32(1); int(k) < len(h.blocks); k++ {
		b := &h.blocks[k]
		if h.ops[b.producer].Return == Never && b.first == none {
			continue
		}
		for j := k; j != 0 && h.ops[h.blocks[j].producer].Kind == Swap && !h.swapped[j]; {
			h.swapped[j] = true
			swap := h.blocks[j].producer
			e := h.index.get(h.ops[swap].Expected)
			if e == none {
				h.report(violation{reason: Phantom, block: j, witnesses: []int32{swap}})
				break
			}
			if other := h.blocks[e].next; other != none {
				h.report(violation{reason: DoubleSwap, block: e, other: j, witnesses: []int32{h.blocks[other].producer, swap}})
				break
			}
			h.blocks[e].next = j
			j = e
		}
	}
}

// effective reports whether the write or swap of a block certainly took effect. It needs link.
func (h *history) effective(k int32) bool {
	b := &h.blocks[k]
	return b.first != none || b.next != none || h.ops[b.producer].Return != Never
}
