package finalreads

import (
	"math"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// trackedKey holds what a final read of a register, a counter or a collection must return.
type trackedKey struct {
	allows allowances

	// versions are the values of a register that were not overwritten before the final reads.
	versions []version
	// written is true if a write of the register has certainly taken effect before the final reads.
	written bool
	// lastSeen has the value that each process has last read or written, if reads may be stale but must not recede.
	lastSeen map[int]int64
	// wasRead has the numbers that were read before the final reads, if reads may be stale.
	wasRead map[int64]bool

	// elements maps each element of a collection to true if it was added, and to false if it was removed.
	elements map[int64]bool
	// sum is the sum of the acknowledged additions to a counter, and highestRead is the greatest number of wasRead.
	sum         int64
	highestRead int64
	// mayBeTaken counts the removals whose result is unknown.
	mayBeTaken int
	// unsupported is true if the key has had an operation that this model does not know.
	unsupported bool
}

// version is a value of a register. Its times are indices of events, or [never].
type version struct {
	value int64
	// invoked is the time at which its write began.
	invoked int
	// effective is the time by which the value had certainly been written.
	effective int
	// effectiveOn has that time for each node that has shown the value, if the nodes may merge their writes.
	effectiveOn map[string]int
	// overwritten is the time by which an operation had shown a newer value.
	overwritten int
}

const (
	never = math.MaxInt
	// noValue is the value of a register after a delete.
	noValue = math.MinInt64
)

func (k *trackedKey) apply(op *histories.Operation) {
	input, isNumber := op.Input.Int()
	if pair, _ := op.Input.Ints(); op.F == "cas" && len(pair) == 2 {
		input, isNumber = pair[1], true
	}
	ok := op.Type == histories.OK
	switch {
	case op.F == "read":
		if ok && !k.allows.dirtyReads {
			k.read(op)
		}
	case op.F == "delete" && op.Input.IsNil():
		k.write(noValue, op)
	case isNumber && (op.F == "write" || op.F == "cas"):
		k.write(input, op)
	case isNumber && (op.F == "add" || op.F == "add-and-get" || op.F == "append" || op.F == "enqueue"):
		k.unsupported = k.unsupported || input < 0
		if ok {
			k.sum += input
			k.add(input)
		}
	case op.F == "dequeue" && !ok:
		k.mayBeTaken++
	case op.F == "dequeue":
		if element, hasElement := op.Output.Int(); hasElement {
			put(&k.elements, element, false)
		}
	default:
		k.unsupported = true
	}
}

// add records an element, unless its removal has completed before the operation that shows it.
func (k *trackedKey) add(element int64) {
	if _, known := k.elements[element]; !known {
		put(&k.elements, element, true)
	}
}

// read records what a successful read has shown. That must last even if its write was never acknowledged, which no
// checker demands of a system whose reads may be stale.
func (k *trackedKey) read(op *histories.Operation) {
	value, isNumber := op.Output.Int()
	if isNumber {
		k.show(value, op)
	}
	if !k.allows.staleReads || op.Final {
		return
	}
	if isNumber {
		put(&k.wasRead, value, true)
		k.highestRead = max(k.highestRead, value)
	}
	elements, _ := op.Output.Elements()
	for _, element := range elements {
		k.add(element)
	}
}

func (k *trackedKey) write(value int64, op *histories.Operation) {
	k.versions = append(k.versions, version{value: value, invoked: op.Invoked, effective: never, overwritten: never})
	if op.Type == histories.OK || k.wasRead[value] {
		k.show(value, op)
	}
}

// show records that the register had a value according to an operation, so that the values before it are overwritten.
func (k *trackedKey) show(value int64, op *histories.Operation) {
	if k.allows.staleReads && !k.allows.receding {
		k.followProcess(value, op)
	}
	// A write has just added its own version.
	at := len(k.versions) - 1
	if op.F == "read" {
		at = slices.IndexFunc(k.versions, func(v version) bool { return v.value == value && v.overwritten == never })
	}
	if at < 0 {
		// Either the read is stale, or the write has not completed yet.
		return
	}
	k.written = k.written || !op.Final
	shown := &k.versions[at]
	shown.effective = min(shown.effective, op.Returned)
	if _, known := shown.effectiveOn[op.Node]; k.allows.mergedWrites && !known {
		put(&shown.effectiveOn, op.Node, op.Returned)
	}
	// If two writes overlap, a stale read of the older one can begin after the newer one has ended. So such a read
	// shows only that its value has replaced those from before its write.
	since := op.Invoked
	if k.allows.staleReads && op.F == "read" {
		since = shown.invoked
	}
	k.overwrite(op, func(v *version) bool {
		effective, isKnown := v.effective, true
		if k.allows.mergedWrites {
			effective, isKnown = v.effectiveOn[op.Node]
		}
		return v.value != value && isKnown && effective < since
	})
}

// followProcess records that a value is newer than the one that its process has seen before. That says nothing about a
// delete, because all deletes have the same value.
func (k *trackedKey) followProcess(value int64, op *histories.Operation) {
	previous, hasPrevious := k.lastSeen[op.Process]
	put(&k.lastSeen, op.Process, value)
	if hasPrevious && previous != value && previous != noValue {
		k.overwrite(op, func(v *version) bool { return v.value == previous })
	}
}

// overwrite records that an operation has shown a newer value than some versions.
func (k *trackedKey) overwrite(op *histories.Operation, isOlder func(*version) bool) {
	for i := range k.versions {
		if v := &k.versions[i]; isOlder(v) {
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
	value, isNumber := read.Output.Int()
	if k.written {
		if !isNumber {
			value = noValue
		}
		return !slices.ContainsFunc(k.versions, func(v version) bool {
			return v.value == value && v.overwritten > read.Invoked
		})
	}
	if isNumber {
		return value < max(k.sum, k.highestRead)
	}
	returned, isCollection := read.Output.Elements()
	if !isCollection {
		return false
	}
	returned = slices.Sorted(slices.Values(returned))
	missing := 0
	for element, present := range k.elements {
		_, has := slices.BinarySearch(returned, element)
		switch {
		case present && !has:
			missing++
		case has && !present:
			return true
		}
	}
	return missing > k.mayBeTaken
}
