// Package registers decides whether the history of one register is linearizable if no value is written
// twice. It is exact and never searches.
//
// A value that is written once is current for one uninterrupted time. So the write of a value and the
// reads of it form a block, and compare-and-swaps join blocks to chains. The chains can be ordered
// unless some operation demands the opposite of another, and two chains are enough to detect that
// (Gibbons and Korach, SIAM J. Comput. 26(4), 1997, call these times zones; the proofs are in the
// comments of the code).
//
// Use [Check] for a complete history, [Order] for a linearization and [replay] to verify one
// independently. A [Stream] decides a history while it grows. All support reads, writes,
// compare-and-swaps, refused ones, indeterminate operations and reads that may be stale.
//
// Guarantees. Linearizable and Violation are proved verdicts: for the first there is an order that
// replay accepts, for the second a core of a few operations that have no linearization, whatever else
// happened (except for [Unreplaced], which needs the whole history). A history to which the method does
// not apply is Ambiguous (values repeat) or Undecided (refused swaps need a search), never guessed.
// Check takes O(n log n) time, and O(n) if the operations are nearly in the order of time; if refused
// swaps do not fit into the first order, it tries some more. Everything is deterministic. Functions are
// safe for concurrent use, a Stream belongs to one goroutine.
package registers

import "math"

const (
	// Nothing is the value of a register that was never written.
	Nothing int64 = math.MinInt64
	// Never is the Return of an indeterminate operation: it may take effect at any time after its Call,
	// or not at all.
	Never int64 = math.MaxInt64
	// Early is the Call of a read that may be stale: it may have returned the value of any time before
	// its Return.
	Early int64 = math.MinInt64
)

// Kind is the kind of an operation.
type Kind uint8

const (
	// Read returned Value. An indeterminate read proves nothing and is ignored. A refused swap that
	// reports another value than the expected one is a Read, too.
	Read Kind = iota
	// Write wrote Value.
	Write
	// Swap is a compare-and-swap that replaced Expected by Value; if its Return is Never, it may have.
	Swap
	// Refused is a compare-and-swap that found another value than Expected and does not report which.
	Refused
)

// Op is one operation on the register. Call and Return have any unit and one clock, with Call <= Return.
// a precedes b if and only if a.Return < b.Call, so equal times mean concurrent operations.
type Op struct {
	Kind            Kind
	Value, Expected int64
	Call, Return    int64
}

// kind treats a swap of a value for itself as a read of this value.
func (o *Op) kind() Kind {
	if o.Kind == Swap && o.Value == o.Expected {
		return Read
	}
	return o.Kind
}

// Outcome is the result of a check.
type Outcome uint8

const (
	// Undecided: there is no proof of a violation and no order. The history needs a search: it has
	// refused swaps that the quick arguments do not decide, an unknown kind of operation, or more than
	// 2^31 operations.
	Undecided Outcome = iota
	// Linearizable: a legal order exists, and [Order] returns it.
	Linearizable
	// Violation: no legal order exists.
	Violation
	// Ambiguous: a value is written more than once, so a read does not identify its write.
	Ambiguous
)

func (o Outcome) String() string {
	return name(int(o), "undecided", "linearizable", "violation", "ambiguous")
}

// Reason is why a history is not linearizable.
type Reason uint8

const (
	// NoReason: the history has no violation.
	NoReason Reason = iota
	// Phantom: a value was read, or replaced by a swap, that was never written.
	Phantom
	// Future: a read ended before the write of its value started.
	Future
	// DoubleSwap: two swaps replaced the same value.
	DoubleSwap
	// SwapCycle: swaps wrote each other's expected values in a cycle, and no other write started it.
	SwapCycle
	// ChainOrder: swaps determine the order of values, and an operation on an earlier value started
	// after an operation on a later one had ended.
	ChainOrder
	// Overlap: each of two chains of values must precede the other.
	Overlap
	// RefusedCurrent: a swap was refused although the expected value was current during the whole
	// operation: it had been observed before and was used afterwards.
	RefusedCurrent
	// Unreplaced: a swap was refused although the expected value had been observed before, and no write
	// in the whole history can have replaced it by then: every other write precedes the value or started
	// later.
	Unreplaced
	// Gone: an operation observed a value that was never written, or was replaced before the operation
	// started. Only a [Stream] reports this reason: it has discarded what distinguishes the two.
	Gone
)

func (r Reason) String() string {
	return name(int(r), "none", "phantom", "future read", "two compare-and-swaps replaced the same value",
		"compare-and-swaps depend on each other in a cycle", "value used after a compare-and-swap had replaced it",
		"overlap", "refused although the expected value was current", "refused although the expected value was not replaced",
		"value not current any more")
}

func name(i int, names ...string) string {
	if i < len(names) {
		return names[i]
	}
	return "unknown"
}

// Verdict is the result of [Check].
type Verdict struct {
	Outcome Outcome
	// Reason is set for a Violation.
	Reason Reason
	// Value is, if Ambiguous, a value that is written more than once.
	Value int64
	// Core has, for a Violation, the indices in ascending order of operations that have no linearization
	// by themselves. Without swaps these are at most six. Each swap adds the write of its expected
	// value, and so on back to a plain write or the empty register: without those, the core would be
	// illegal for the wrong reason. So a core has at most six operations and the swaps that lead to
	// their values, each with one operation that proves it if it is indeterminate. No operation of a
	// core (of up to 64) can be left out, except those on which others depend.
	Core []int
	// Witnesses has, for a Violation, the two to four operations of the core that contradict each other.
	// The others only complete the core.
	Witnesses []int
}

// Check decides the history. It does not change ops. Any order is allowed; an order by Call or by Return
// is the fastest.
func Check(ops []Op) Verdict {
	h, verdict := analyse(ops)
	if verdict.Outcome == Linearizable && !h.decideRefused() {
		return Verdict{}
	}
	if len(h.found) > 0 {
		return h.explain()
	}
	return verdict
}

// Order returns the indices of the operations in a legal order. It is ok if and only if [Check] returns
// Linearizable. Indeterminate operations without an observed effect may be missing.
func Order(ops []Op) ([]int, bool) {
	h, verdict := analyse(ops)
	if verdict.Outcome != Linearizable {
		return nil, false
	}
	order, stuck := h.legalOrder()
	return order, len(stuck) == 0
}
