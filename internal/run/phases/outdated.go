package phases

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/histories"
)

// outdatedReads finds the keys whose final reads miss an acknowledged write, so that they can be read again after a
// wait. It is no checker: it finds none in a linearizable history, and a key that it overlooks only keeps a weaker
// title. It is safe for concurrent use.
type outdatedReads struct {
	mu sync.Mutex // is never held while time passes
	// When recent has maxFollowedKeys it replaces older. Most final reads are of keys that were used recently.
	recent, older map[string]*followedKey
	found         map[string]bool
}

const maxFollowedKeys = 1 << 14

// followedKey has what a read of a register, or of a collection, must return.
type followedKey struct {
	versions []version // of a register: those that were not overwritten before the final reads
	written  bool      // a write of the register was acknowledged

	elements    map[int64]bool // of a collection: true if it was added, false if it was removed
	mayBeTaken  int            // the number of removals with an unknown result
	unsupported bool           // the key has other operations
}

// version is a value of a register. Its times are indices of events, or [never].
type version struct {
	value       int64
	effective   int // by which it had taken effect
	overwritten int // by which a final read had returned a newer value
}

const (
	never   = math.MaxInt
	noValue = math.MinInt64 // is written by a delete
)

// observe is called with each operation when it has completed.
func (o *outdatedReads) observe(op histories.Operation) {
	if op.Key == "" || op.Type == histories.Fail || op.Stale {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	k := o.follow(op.Key)
	if op.Final && op.F == "read" && op.Type == histories.OK && k.isMissedBy(&op) {
		if o.found == nil {
			o.found = make(map[string]bool)
		}
		o.found[op.Key] = true
	}
	k.apply(&op)
}

// take returns the keys that were found since its last call.
func (o *outdatedReads) take() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	keys := slices.Collect(maps.Keys(o.found))
	o.found = nil
	return keys
}

func (o *outdatedReads) follow(key string) *followedKey {
	k := o.recent[key]
	if k != nil {
		return k
	}
	k = o.older[key]
	if k == nil {
		k = new(followedKey)
	}
	if o.recent == nil || len(o.recent) == maxFollowedKeys {
		o.older = o.recent
		o.recent = make(map[string]*followedKey)
	}
	o.recent[key] = k
	return k
}

func (k *followedKey) apply(op *histories.Operation) {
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
	case isNumber && (op.F == "add" || op.F == "append" || op.F == "enqueue"):
		if _, known := k.elements[input]; ok && !known { // its removal may have completed first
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

func (k *followedKey) setElement(element int64, present bool) {
	if k.elements == nil {
		k.elements = make(map[int64]bool)
	}
	k.elements[element] = present
}

// show records that the register had a value during an operation, so that the values before it are overwritten.
func (k *followedKey) show(value int64, op *histories.Operation) {
	shown := slices.IndexFunc(k.versions, func(v version) bool { return v.value == value && v.overwritten == never })
	if shown < 0 {
		return // the read is stale, or the write has not completed yet
	}
	k.versions[shown].effective = min(k.versions[shown].effective, op.Returned)
	for i := range k.versions {
		if v := &k.versions[i]; v.value != value && v.effective < op.Invoked {
			v.overwritten = min(v.overwritten, op.Returned)
		}
	}
	if !op.Final { // a concurrent final read may still return them
		k.versions = slices.DeleteFunc(k.versions, func(v version) bool { return v.overwritten != never })
	}
}

// isMissedBy reports whether a read that began after all writes misses one of them.
func (k *followedKey) isMissedBy(read *histories.Operation) bool {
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
