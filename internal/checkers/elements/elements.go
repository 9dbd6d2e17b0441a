// Package elements checks the elements of sets and queues: whether each acknowledged element is there at
// the end, or was removed once, and whether a read returned an element that was never added. This is
// weaker than linearizability, but counts how many elements were lost.
package elements

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Checker follows each element of each key. Only the reads at the end, after all faults were healed,
// prove a loss. It ignores a key with an element that was added twice, or with other operations than
// these.
type Checker struct {
	Add  string // the operation that adds the element of its input
	Take string // the operation that removes an element and returns it; empty: none
	Read string // the operation that returns all elements
	// Drained is true if a take at the end that finds nothing counts as a read without elements.
	Drained bool
}

// Name is "elements".
func (*Checker) Name() string { return "elements" }

// tested is the name of the count of elements in keys that were read at the end.
const tested = "acknowledged elements checked at the end"

// Check checks the elements of all keys.
func (c *Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, tested)
	keys := make(map[string]*key)
	var order []*key
	for _, op := range histories.Operations(run.History) {
		k := keys[op.Key]
		if k == nil {
			k = &key{added: make(map[int64]histories.Operation), taken: make(map[int64][]histories.Operation)}
			keys[op.Key] = k
			order = append(order, k)
		}
		k.add(c, op)
	}
	limit := checkers.LagLimitOf(run.History)
	for _, k := range order {
		if len(run.Nodes) > 0 { // another tool has waited before its final reads
			k.lag = &limit
		}
		if !k.ignored {
			k.check(found)
		}
	}
	return found.Result()
}

// key is the history of one set or queue.
type key struct {
	added         map[int64]histories.Operation
	taken         map[int64][]histories.Operation
	reads         []histories.Operation
	indeterminate []histories.Operation // takes: each may have removed one element
	ignored       bool                  // it has other operations, so its elements are unknown
	lag           *checkers.LagLimit    // nil: the first final read was late enough to prove a loss
}

func (k *key) add(c *Checker, op histories.Operation) {
	switch {
	case op.F == c.Add:
		if element, ok := op.Input.Int(); ok {
			_, again := k.added[element]
			k.added[element], k.ignored = op, k.ignored || again
		}
	case op.F == c.Take && op.Type == histories.Info:
		k.indeterminate = append(k.indeterminate, op)
	case op.F == c.Take && op.Type == histories.OK:
		if element, ok := op.Output.Int(); ok {
			k.taken[element] = append(k.taken[element], op)
		} else if c.Drained && op.Final {
			k.reads = append(k.reads, op)
		}
	case op.F == c.Read && op.Type == histories.OK:
		k.reads = append(k.reads, op)
	case op.F != c.Take && op.F != c.Read && op.Type != histories.Fail:
		k.ignored = true
	}
}

func (k *key) check(found *checkers.Findings) {
	var last []histories.Operation // reads at the end
	for _, read := range k.reads {
		k.checkRead(found, read)
		if read.Final {
			last = append(last, read)
		}
	}
	for _, element := range slices.Sorted(maps.Keys(k.taken)) {
		takes := k.taken[element]
		found.Count("taken", 1)
		k.checkElement(found, element, takes[0])
		if len(takes) > 1 {
			found.Add("element taken twice", takes,
				"element %d of %s was removed twice, by process %d and by process %d",
				element, keyName(takes[0].Key), takes[0].Process, takes[1].Process)
		}
	}
	if len(last) > 0 {
		k.checkLost(found, last)
	}
}

// checkRead checks the elements of one read by themselves.
func (k *key) checkRead(found *checkers.Findings, read histories.Operation) {
	elements, ok := read.Output.Elements()
	if !ok {
		found.Add("unreadable read", []histories.Operation{read},
			"a read of %s returned %s, which is not a list of elements", keyName(read.Key), read.Output)
		return
	}
	sorted := slices.Sorted(slices.Values(elements))
	for i, element := range sorted {
		if i > 0 && sorted[i-1] == element {
			found.Add("element twice in a read", []histories.Operation{k.added[element], read},
				"a read of %s%s returned element %d twice", keyName(read.Key), checkers.On(read), element)
			return
		}
		if !k.checkElement(found, element, read) {
			return // each violation has the whole read, which may be long
		}
		if takes := k.taken[element]; len(takes) > 0 && takes[0].Returned < read.Invoked {
			found.Add("element still there", []histories.Operation{takes[0], read},
				"element %d of %s was removed by process %d, but a later read%s still contains it",
				element, keyName(read.Key), takes[0].Process, checkers.On(read))
		}
	}
}

// checkElement checks that an element which an operation returned had been added.
func (k *key) checkElement(found *checkers.Findings, element int64, op histories.Operation) (added bool) {
	add, known := k.added[element]
	switch {
	case !known:
		found.Add("unexpected element", []histories.Operation{op},
			"element %d of %s was never added, but %s of process %d%s returned it",
			element, keyName(op.Key), op.F, op.Process, checkers.On(op))
	case add.Type == histories.Fail:
		found.Add("unexpected element", []histories.Operation{add, op},
			"adding element %d to %s definitely failed%s, but %s of process %d%s returned it",
			element, keyName(op.Key), reason(add), op.F, op.Process, checkers.On(op))
	case add.Invoked > op.Returned:
		found.Add("unexpected element", []histories.Operation{op, add},
			"%s of process %d%s returned element %d of %s, which was only added later",
			op.F, op.Process, checkers.On(op), element, keyName(op.Key))
	default:
		return true
	}
	return false
}

// checkLost looks for the acknowledged elements in each final read. Each indeterminate take may have
// removed one of the missing elements.
func (k *key) checkLost(found *checkers.Findings, last []histories.Operation) {
	acknowledged, recovered := 0, 0
	latest := elementsOf(last[len(last)-1])
	for element, add := range k.added {
		switch {
		case add.Type == histories.OK:
			acknowledged++
		case add.Type == histories.Info && (len(k.taken[element]) > 0 || latest[element]):
			recovered++
		}
	}
	found.Count(tested, acknowledged)
	found.Count("indeterminate elements that were added", recovered)
	for _, read := range last {
		var missing []histories.Operation
		present := elementsOf(read)
		for element, add := range k.added {
			if add.Type == histories.OK && len(k.taken[element]) == 0 && !present[element] {
				missing = append(missing, add)
			}
		}
		if len(missing) > len(k.indeterminate) {
			slices.SortFunc(missing, func(a, b histories.Operation) int { return a.Invoked - b.Invoked })
			k.reportLost(found, read, missing)
			return
		}
	}
}

// reportLost reports the first missing element, or the number of missing elements if takes may have
// removed some.
func (k *key) reportLost(found *checkers.Findings, read histories.Operation, missing []histories.Operation) {
	const maxCore = 6
	first, _ := missing[0].Input.Int()
	kind := "lost element"
	if k.lag != nil && !k.isStillMissing(first, read) {
		kind = "missing element"
	}
	if len(k.indeterminate) == 0 {
		also := ""
		if more := len(missing) - 1; more > 0 {
			also = fmt.Sprintf(" (and %d more)", more)
		}
		text := fmt.Sprintf("element %d%s was added to %s and acknowledged, and never removed, but ",
			first, also, keyName(read.Key))
		later := slices.IndexFunc(k.reads, func(r histories.Operation) bool {
			return r.Invoked > read.Returned && elementsOf(r)[first]
		})
		if later >= 0 { // it was not lost
			core := []histories.Operation{missing[0], read, k.reads[later]}
			found.Add("stale read at the end", core, "%sa read%s does not contain it, although a later one%s does",
				text, checkers.On(read), checkers.On(k.reads[later]))
			return
		}
		found.Add(kind, []histories.Operation{missing[0], read}, "%sthe last read%s does not contain it", text,
			checkers.On(read))
		return
	}
	core := append(slices.Clone(missing[:min(len(missing), maxCore-1)]), read)
	found.Add(kind+"s", core,
		"%d acknowledged elements of %s are missing from the last read%s, the first is %d; indeterminate operations can "+
			"have removed only %d of them",
		len(missing), keyName(read.Key), checkers.On(read), first, len(k.indeterminate))
}

// isStillMissing reports whether the node of a read did not return an element after a wait either.
func (k *key) isStillMissing(element int64, read histories.Operation) bool {
	for _, again := range slices.Backward(k.reads) {
		if again.Node == read.Node {
			return k.lag.IsExceeded(read, again) && !elementsOf(again)[element]
		}
	}
	return false
}

// elementsOf returns the elements of a read.
func elementsOf(read histories.Operation) map[int64]bool {
	elements, _ := read.Output.Elements()
	return lists.Set(elements)
}

// Imported histories may lack keys and the reasons of failures.

func keyName(key string) string { return cmp.Or(key, "the object") }

func reason(op histories.Operation) string {
	if op.Error == "" {
		return ""
	}
	return " (" + op.Error + ")"
}
