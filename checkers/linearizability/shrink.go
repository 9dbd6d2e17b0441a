package linearizability

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// shrinker reduces a violated history to what a reader can follow. Each step leaves out only operations
// that cannot matter: if the whole were linearizable, the rest would be, too. So the violation in the
// rest is one of the system.
type shrinker struct {
	checker *Checker
	budget  *budget
	// disputed is set when Porcupine accepts operations that the checker rejected.
	disputed bool
}

// illegalByResults decides without the revisions: two operations whose revisions contradict each other do not make a
// core of results.
func (s *shrinker) illegalByResults(operations []histories.Operation) bool {
	return s.checker.decideByResults(s.budget, operations).outcome == search.Illegal
}

// illegalPrefix is the shortest prefix of a key's history that has no linearization.
type illegalPrefix struct {
	key        *key
	operations []histories.Operation
	last       histories.Operation // whose completion caused the violation
	decided    decision            // of the prefix
}

// earliest finds the shortest illegal prefix. Linearizability is prefix-closed, so binary search finds
// it. If the budget ends first, the prefix is longer than necessary.
func (s *shrinker) earliest(k *key) illegalPrefix {
	if k.decided.method == BySums {
		last := k.operations[k.decided.last]
		return illegalPrefix{key: k, operations: prefixUntil(k.operations, last.Returned), last: last, decided: k.decided}
	}
	var answered []histories.Operation
	for _, op := range k.operations {
		if op.Type != histories.Info { // a failure, too: it proves that its value cannot be observed
			answered = append(answered, op)
		}
	}
	slices.SortFunc(answered, func(a, b histories.Operation) int { return cmp.Compare(a.Returned, b.Returned) })
	// The violation is usually just behind what the search could linearize, so the steps from there begin small.
	low, high, step := 0, len(answered)-1, len(answered)
	for ; low < high && answered[low].Returned < k.decided.legalBefore; low++ {
		step = 0
	}
	var decided decision // of the prefix until high
	for ; low < high; step = min(2*step+1, high) {
		middle := min(low+step, (low+high)/2)
		d := s.checker.decide(s.budget, prefixUntil(k.operations, answered[middle].Returned))
		if d.outcome == search.Illegal {
			high, decided = middle, d
		} else {
			low = middle + 1
		}
	}
	c := illegalPrefix{key: k, operations: prefixUntil(k.operations, answered[high].Returned), last: answered[high]}
	if c.decided = decided; decided.outcome != search.Illegal {
		c.decided = s.checker.decide(s.budget, c.operations)
	}
	if c.decided.outcome != search.Illegal {
		c.operations, c.decided = k.operations, k.decided // the budget ended: only the whole history is known to be illegal
	}
	if n := len(k.decided.core); len(c.decided.core) > smallCore && 0 < n && n <= smallCore {
		// Operations that were still open at that time are harder to explain than with their results.
		c.operations, c.decided = k.operations, k.decided
		c.last = lastEnded(at(k.operations, k.decided.core))
	}
	return c
}

func lastEnded(ops []histories.Operation) histories.Operation {
	return slices.MaxFunc(ops, func(a, b histories.Operation) int { return cmp.Compare(a.Returned, b.Returned) })
}

// at returns the operations at some positions.
func at(operations []histories.Operation, positions []int) []histories.Operation {
	return lists.Map(positions, func(position int) histories.Operation { return operations[position] })
}

// prefixUntil returns a key's history as it was after an event: without operations that were invoked
// later, and with those that completed later as indeterminate.
func prefixUntil(operations []histories.Operation, event int) []histories.Operation {
	var prefix []histories.Operation
	for _, op := range operations {
		if op.Invoked > event {
			break
		}
		if op.Returned > event {
			op.Type, op.Output, op.Return, op.Returned, op.Error = histories.Info, histories.Nil, histories.Forever, -1, ""
			op.Refused, op.Revision = false, 0
		}
		prefix = append(prefix, op)
	}
	return prefix
}

// core returns a part of an illegal register history that is illegal by itself, and of which no
// operation can be left out except writes that others observed: without those the rest would be illegal
// for another reason. If every value is written once, the core is small. If values repeat, each write of
// a value may be the one that was read, and a core may need all of them.
func (s *shrinker) core(c illegalPrefix) []histories.Operation {
	core := at(c.operations, c.decided.core)
	if c.decided.core == nil {
		reduce := s.withoutValues
		if hasDeletes(c.operations) {
			reduce = s.withoutUnneeded
		}
		core = reduce(lists.Filter(c.operations, inOrder))
	}
	if slices.ContainsFunc(core, foundUnreported) {
		return core // a refused compare-and-swap may have found the value of any write: none can be left out
	}
	for {
		smaller := s.withoutSingles(core)
		if len(smaller) == len(core) {
			return core
		}
		core = smaller
	}
}

// withoutValues leaves out values with all operations that observed them, first many at a time.
func (s *shrinker) withoutValues(operations []histories.Operation) []histories.Operation {
	var values []int64
	for _, op := range operations {
		if value, ok := writtenValue(op); ok && !isDelete(op) {
			values = append(values, value)
		}
	}
	for size := max(1, len(values)/2); size >= 1; size /= 2 {
		var kept []int64
		for piece := range slices.Chunk(values, size) {
			rest := without(operations, piece)
			if !s.budget.over() && s.illegalByResults(rest) {
				operations = rest
			} else {
				kept = append(kept, piece...)
			}
		}
		values = kept
	}
	return operations
}

// without removes values from a history: their writes and all operations that observed them. If a
// compare-and-swap is among those, its own value is removed, too.
func without(operations []histories.Operation, values []int64) []histories.Operation {
	removed := lists.Set(values)
	for {
		rest := make([]histories.Operation, 0, len(operations))
		for _, op := range operations {
			value, writes := writtenValue(op)
			before, finds := observedValue(op)
			switch {
			case writes && removed[value]:
			case finds && removed[before]:
				if writes {
					removed[value] = true
				}
			default:
				rest = append(rest, op)
			}
		}
		if len(rest) == len(operations) {
			return rest
		}
		operations = rest
	}
}

// withoutSingles leaves out reads, and writes that no operation can have observed, one by one.
func (s *shrinker) withoutSingles(operations []histories.Operation) []histories.Operation {
	for i := 0; i < len(operations); {
		if s.budget.over() || builtOn(operations, operations[i]) {
			i++
			continue
		}
		rest := slices.Delete(slices.Clone(operations), i, i+1)
		if s.illegalByResults(rest) {
			operations = rest
		} else {
			i++
		}
	}
	return operations
}

// builtOn reports whether an operation wrote a value that another observed which had not ended before.
func builtOn(operations []histories.Operation, write histories.Operation) bool {
	if isDelete(write) {
		return observableDeletes(operations)(write)
	}
	value, writes := writtenValue(write)
	return writes && slices.ContainsFunc(operations, func(op histories.Operation) bool {
		before, finds := observedValue(op)
		return finds && before == value && (op.Type == histories.Info || op.Returned > write.Invoked)
	})
}

func anyObserves(operations []histories.Operation, value int64) bool {
	return slices.ContainsFunc(operations, func(op histories.Operation) bool {
		before, ok := observedValue(op)
		return ok && before == value
	})
}

// asRecorded returns the operations with their recorded outcomes, in order of invoke: in a prefix, later
// outcomes are missing.
func asRecorded(core, all []histories.Operation) []histories.Operation {
	wanted := make(map[int]bool)
	for _, op := range core {
		wanted[op.Invoked] = true
	}
	return lists.Filter(all, func(op histories.Operation) bool { return wanted[op.Invoked] })
}
