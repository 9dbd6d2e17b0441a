package finalreads

import (
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Outdated finds the keys whose final reads miss a write, so that they can be read again after a wait. Its zero value
// is for a system whose reads show all earlier writes, and finds no register or collection in a linearizable history.
// It is safe for concurrent use.
type Outdated struct {
	allows allowances

	mu    sync.Mutex
	keys  map[string]*trackedKey
	found map[string][]string
	// firstAnswers has the sorted result of each key's first final read since the last call of [Outdated.Take].
	firstAnswers map[string][]int64
}

// allowances say what a correct system may do under its model, and so what shows that a value is overwritten.
type allowances struct {
	// staleReads is true if a read may return a value that was overwritten before the read began.
	staleReads bool
	// receding is true if a process may also read an older value than the one that it has last read or written.
	receding bool
	// dirtyReads is true if a read may return a value that is never committed.
	dirtyReads bool
	// mergedWrites is true if the nodes may accept writes of a key independently, and choose the winner later. With
	// logical clocks, a write can then lose against an earlier one that its node had not yet received.
	mergedWrites bool
}

func allowancesOf(promises rundir.Promises) allowances {
	if promises.ReadsAreLatest() {
		return allowances{}
	}
	model := promises.Consistency
	impliesAny := func(models ...consistency.Model) bool { return slices.ContainsFunc(models, model.Implies) }
	isIsolation := model.Implies(consistency.ReadUncommitted)
	ordersWrites := impliesAny(consistency.ParallelSnapshotIsolation, consistency.ConsistentView,
		consistency.RepeatableRead)
	return allowances{
		staleReads:   true,
		receding:     !impliesAny(consistency.Sequential, consistency.Causal),
		dirtyReads:   isIsolation && !model.Implies(consistency.ReadCommitted),
		mergedWrites: isIsolation && !ordersWrites,
	}
}

// Observe is called with each operation when it has completed.
func (o *Outdated) Observe(op histories.Operation) {
	if op.Type == histories.Fail || op.Stale {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case op.Key == "":
		for _, step := range stepsOf(op) {
			o.observe(&step)
		}
	case o.allows.staleReads && op.Final && op.F == "dequeue" && op.Type == histories.OK && op.Output.IsNil():
		// The end of a drain shows that the queue is empty.
		op.F = "read"
		o.observe(&op)
	default:
		o.observe(&op)
	}
}

// Take returns the keys that were found since its last call, each with the nodes that have missed a write. A key has no
// nodes if their answers differ, and the history does not show which one is the newest.
func (o *Outdated) Take() map[string][]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	keys := o.found
	o.found = nil
	o.firstAnswers = nil
	return keys
}

// observe takes an operation on a single key.
func (o *Outdated) observe(op *histories.Operation) {
	k := o.track(op.Key)
	if op.Final && op.F == "read" && op.Type == histories.OK && !k.unsupported {
		o.judge(k, op)
	}
	k.apply(op)
}

func (o *Outdated) track(key string) *trackedKey {
	if o.keys == nil {
		o.keys = make(map[string]*trackedKey)
	}
	if o.keys[key] == nil {
		o.keys[key] = &trackedKey{allows: o.allows}
	}
	return o.keys[key]
}

// judge notes the key of a final read if that misses a write. If reads may be stale, it also compares the nodes,
// because only they can tell whether an indeterminate write has taken effect, and which of two writes was the last.
func (o *Outdated) judge(k *trackedKey, read *histories.Operation) {
	nodes := o.found[read.Key]
	switch {
	case k.isMissedBy(read):
		put(&o.found, read.Key, append(nodes, read.Node))
	case o.allows.staleReads && o.differsFromFirst(read):
		put(&o.found, read.Key, nodes)
	}
}

func (o *Outdated) differsFromFirst(read *histories.Operation) bool {
	elements, _ := read.Output.Elements()
	answer := slices.Sorted(slices.Values(elements))
	if value, isNumber := read.Output.Int(); isNumber {
		answer = []int64{value}
	}
	first, hasFirst := o.firstAnswers[read.Key]
	if !hasFirst {
		put(&o.firstAnswers, read.Key, answer)
	}
	return hasFirst && !slices.Equal(first, answer)
}

// put sets an entry of a map, which it makes if necessary. Most keys need only some of their maps.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}
