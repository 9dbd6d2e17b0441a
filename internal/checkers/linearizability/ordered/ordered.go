// Package ordered decides whether the history of one object is linearizable if the results of its
// operations determine their order: an append-only list, a set without removals, a counter, a queue. It
// is exact and never searches.
//
// The results put the operations into groups, and the groups into an order that every linearization has:
// between the reads of a list with three elements and those with four comes the append of the fourth.
// Within a group any order is legal. So the history is linearizable if and only if no operation ended
// before one of an earlier group started, which one pass over the groups checks.
//
// Use [CheckList], [CheckSet] and [CheckCounter], and the Order functions for a linearization.
// [CheckQueue] and [OrderQueue] use another theorem. Indeterminate operations and reads that may be
// stale are supported. A history to which the method does not apply is Undecided, with the reason, never
// guessed. Everything is deterministic and safe for concurrent use.
package ordered

import (
	"cmp"
	"math"
	"slices"
)

const (
	// Never is the Return of an indeterminate operation: it may take effect at any time after its Call,
	// or not at all.
	Never int64 = math.MaxInt64
	// Early is the Call of a read that may be stale.
	Early int64 = math.MinInt64
)

// Outcome is the result of a check.
type Outcome uint8

const (
	// Undecided: the method does not apply.
	Undecided Outcome = iota
	// Linearizable: there is a legal order.
	Linearizable
	// Violation: there is none.
	Violation
)

// Reason is why a history is not linearizable.
type Reason uint8

const (
	// NoReason: the history has no violation.
	NoReason Reason = iota
	// Phantom: a read returned an element that was never added, or a sum that is too large.
	Phantom
	// Duplicate: a read returned an element twice, or two operations returned the same sum.
	Duplicate
	// Incompatible: two reads contradict each other in any order.
	Incompatible
	// Order: an operation ended before another started that must precede it by the results.
	Order
	// Missing: a later result does not include a completed operation.
	Missing
)

// String returns the name of the reason.
func (r Reason) String() string {
	return [...]string{"none", "phantom", "duplicate", "incompatible reads", "order", "missing"}[min(r, Missing)]
}

// Verdict is the result of a check.
type Verdict struct {
	Outcome Outcome
	Reason  Reason // of a Violation
	Why     string // Undecided: why the method does not apply
	// Core has, for a Violation, the positions of a few operations that contradict each other. It may be
	// empty if the contradiction is one of numbers.
	Core []int
	// Elements, for lists and sets: with the results of its reads restricted to these elements, the core
	// has no linearization by itself. A linearizable history would remain linearizable without the other
	// elements.
	Elements []int64
}

func undecided(why string) Verdict { return Verdict{Outcome: Undecided, Why: why} }

func violation(reason Reason, elements []int64, core ...int) Verdict {
	slices.Sort(core)
	return Verdict{Outcome: Violation, Reason: reason, Core: slices.Compact(core), Elements: elements}
}

// interval is the time from an operation's call to its end.
type interval struct{ call, end int64 }

// line walks over the groups in order.
type line struct {
	latest int64 // the latest call so far
	caller int   // the operation with this call; -1: none
}

func newLine() line { return line{latest: math.MinInt64, caller: -1} }

// enter adds a member of the current group, which must have passed early.
func (l *line) enter(member int, at interval) {
	if l.caller < 0 || at.call > l.latest {
		l.latest, l.caller = at.call, member
	}
}

// early reports whether an operation ended before one of an earlier group started.
func (l *line) early(at interval) bool { return l.caller >= 0 && at.end < l.latest }

// byCall sorts positions by the calls of their operations. So an operation that ended before another
// started comes before it.
func byCall(positions []int, at func(int) interval) {
	slices.SortStableFunc(positions, func(a, b int) int { return cmp.Compare(at(a).call, at(b).call) })
}
