package finalreads

import (
	"math"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/histories"
)

// Outdated finds the keys whose final reads miss an acknowledged write, so that they can be read again after a wait. It
// never finds a key in a linearizable history. It is safe for concurrent use.
type Outdated struct {
	mu    sync.Mutex
	keys  map[string]*trackedKey
	found map[string]bool
}

// trackedKey holds what a read of a register, a counter or a collection must return.
type trackedKey struct {
	// versions are the values of a register that were not overwritten before the final reads.
	versions []version
	// written is true if a write of the register was acknowledged.
	written bool

	// elements maps each element of a collection to true if it was added, and to false if it was removed.
	elements map[int64]bool
	// sum is the least value of a counter, which is the sum of its acknowledged additions.
	sum int64
	// isShown is true once a final read has missed nothing.
	isShown bool
	// mayBeTaken counts the removals whose result is unknown.
	mayBeTaken int
	// unsupported is true if the key has had an operation that this model does not know.
	unsupported bool
}

// version is a value of a register. Its times are indices of events, or [never].
type version struct {
	value int64
	// effective is the time by which the value had certainly been written.
	effective int
	// overwritten is the time by which an operation had shown a newer value.
	overwritten int
}

const (
	never = math.MaxInt
	// noValue is the value of a register after a delete.
	noValue = math.MinInt64
)

// Observe is called with each operation when it has completed.
func (o *Outdated) Observe(op histories.Operation) {
	if op.Key == "" || op.Type == histories.Fail || op.Stale {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	k := o.track(op.Key)
	switch {
	case !op.Final || op.F != "read" || op.Type != histories.OK:
	case k.isMissedBy(&op):
		if o.found == nil {
			o.found = make(map[string]bool)
		}
		o.found[op.Key] = true
	default:
		k.isShown = true
	}
	k.apply(&op)
}

// Take returns the keys that were found since its last call.
func (o *Outdated) Take() map[string]bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	keys := o.found
	o.found = nil
	return keys
}

// isLost reports whether no final read of an outdated key has had all of its writes, on any node.
func (o *Outdated) isLost(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.track(key).isShown
}

func (o *Outdated) track(key string) *trackedKey {
	if o.keys == nil {
		o.keys = make(map[string]*trackedKey)
	}
	if o.keys[key] == nil {
		o.keys[key] = new(trackedKey)
	}
	return o.keys[key]
}

func (k *trackedKey) apply(op *histories.Operation) {
	input, isNumber := op.Input.Int()
	if pair, _ := op.Input.Ints(); op.F == "cas" && len(pair) == 2 {
		input, isNumber = pair[1], true
	}
	deletes := op.F == "delete" && op.Input.IsNil()
	if deletes {
		input = noValue
	}
	output, hasOutput := op.Output.Int()
	ok := op.Type == histories.OK
	switch {
	case op.F == "read":
		if hasOutput {
			k.show(output, op)
		}
	case deletes, isNumber && (op.F == "write" || op.F == "cas"):
		k.versions = append(k.versions, version{input, never, never})
		if ok {
			k.written = true
			k.show(input, op)
		}
	case isNumber && (op.F == "add" || op.F == "add-and-get" || op.F == "append" || op.F == "enqueue"):
		if ok {
			k.sum += input
		}
		k.unsupported = k.unsupported || input < 0
		// The removal of the element may have completed before this operation did.
		if _, known := k.elements[input]; ok && !known {
			k.setElement(input, true)
		}
	case op.F == "dequeue" && !ok:
		k.mayBeTaken++
	case op.F == "dequeue":
		if hasOutput {
			k.setElement(output, false)
		}
	default:
		k.unsupported = true
	}
}

func (k *trackedKey) setElement(element int64, present bool) {
	if k.elements == nil {
		k.elements = make(map[int64]bool)
	}
	k.elements[element] = present
}

// show records that the register had a value during an operation, so that the values before it are overwritten.
func (k *trackedKey) show(value int64, op *histories.Operation) {
	shown := slices.IndexFunc(k.versions, func(v version) bool { return v.value == value && v.overwritten == never })
	if shown < 0 {
		// Either the read is stale, or the write has not completed yet.
		return
	}
	k.versions[shown].effective = min(k.versions[shown].effective, op.Returned)
	for i := range k.versions {
		if v := &k.versions[i]; v.value != value && v.effective < op.Invoked {
			v.overwritten = min(v.overwritten, op.Returned)
		}
	}
	// A final read discards no versions, because a concurrent final read may still return them.
	if !op.Final {
		k.versions = slices.DeleteFunc(k.versions, func(v version) bool { return v.overwritten != never })
	}
}

// isMissedBy reports whether a read that began after all writes misses one of them.
func (k *trackedKey) isMissedBy(read *histories.Operation) bool {
	if k.unsupported {
		return false
	}
	if k.written {
		value, hasValue := read.Output.Int()
		if !hasValue {
			value = noValue
		}
		return !slices.ContainsFunc(k.versions, func(v version) bool {
			return v.value == value && v.overwritten > read.Invoked
		})
	}
	if sum, isCounter := read.Output.Int(); isCounter {
		return sum < k.sum
	}
	returned, isCollection := read.Output.Elements()
	if !isCollection {
		return false
	}
	returned = slices.Sorted(slices.Values(returned))
	missing := 0
	for element, present := range k.elements {
		if _, has := slices.BinarySearch(returned, element); present && !has {
			missing++
		}
	}
	return missing > k.mayBeTaken
}
