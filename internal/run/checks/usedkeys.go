package checks

import (
	"math"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// UsedKeys remembers what became of the updates of each key, so that the end of a run can return to keys that the
// workload has replaced long ago. The zero value is empty. It is safe for concurrent use.
type UsedKeys struct {
	mu sync.Mutex
	// all holds the keys in the order of their first use.
	all     []*UsedKey
	byName  map[string]*UsedKey
	updates int64
	readers []string
}

// UsedKey is what is known of one key.
type UsedKey struct {
	Name string
	// Acknowledged counts the successful updates.
	Acknowledged int

	// hasHadValue is true if an update was acknowledged, or if a read has returned something that an update has written.
	hasHadValue bool
	// failed counts the updates that ended with an error or a timeout.
	failed int
	// failedInARow counts only the failures since the last successful update.
	failedInARow int
	// mayBeMissing is true unless an acknowledged update has followed every attempt to remove something from the key.
	mayBeMissing bool
	// removalsEnd is the index of the event after which no removal can take effect any more.
	removalsEnd int
	// isAsked is true if a final read has asked for the key, and isRead if one has succeeded.
	isAsked bool
	isRead  bool
}

// removals are the operations after which a key may no longer exist.
var removals = []string{"delete", "delete-range", "dequeue"}

// Observe is called with each operation when it has completed.
func (k *UsedKeys) Observe(op histories.Operation) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if op.Final && op.Type == histories.OK && !slices.Contains(k.readers, op.Node) {
		k.readers = append(k.readers, op.Node)
	}
	steps, hasSteps := op.Input.Micros()
	if !hasSteps {
		k.observe(&op, op.F, op.Key)
	}
	for _, step := range steps {
		k.observe(&op, step.F, step.Key)
	}
	if op.Type == histories.OK {
		k.noteValues(&op)
	}
}

// noteValues notes the keys of which an operation has returned a value. After that a write must last even if it was
// never acknowledged.
func (k *UsedKeys) noteValues(op *histories.Operation) {
	note := func(name string, value histories.Value) {
		if key := k.byName[name]; key != nil && !key.hasHadValue && !value.IsNil() {
			elements, isCollection := value.Elements()
			key.hasHadValue = !isCollection || len(elements) > 0
		}
	}
	note(op.Key, op.Output)
	steps, _ := op.Output.Micros()
	for _, step := range steps {
		note(step.Key, step.Value)
	}
}

func (k *UsedKeys) observe(op *histories.Operation, f, name string) {
	if op.Final {
		if key := k.byName[name]; key != nil {
			key.isAsked = true
			key.isRead = key.isRead || op.Type == histories.OK
		}
		return
	}
	removes := slices.Contains(removals, f)
	if !removes && !histories.IsUpdate(f, histories.Value{}) {
		return
	}
	k.updates++
	key := k.named(name)
	if removes {
		key.noteRemoval(op)
	}
	switch {
	// The system may have refused the update without writing anything, so that shows nothing.
	case op.Refused:
	case op.Type != histories.OK:
		key.failed++
		key.failedInARow++
	// A removal shows nothing either, because there may have been nothing to remove.
	case !removes:
		key.Acknowledged++
		key.hasHadValue = true
		key.failedInARow = 0
		key.mayBeMissing = key.mayBeMissing && op.Invoked <= key.removalsEnd
	}
}

func (key *UsedKey) noteRemoval(op *histories.Operation) {
	key.mayBeMissing = true
	key.removalsEnd = max(key.removalsEnd, op.Returned)
	if op.Type == histories.Info {
		key.removalsEnd = math.MaxInt
	}
}

func (k *UsedKeys) named(name string) *UsedKey {
	if key := k.byName[name]; key != nil {
		return key
	}
	if k.byName == nil {
		k.byName = make(map[string]*UsedKey)
	}
	key := &UsedKey{Name: name}
	k.byName[name] = key
	k.all = append(k.all, key)
	return key
}

// Readers returns the nodes, among the given ones, that have served a final read themselves.
func (k *UsedKeys) Readers(nodes []string) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return lists.Filter(nodes, func(node string) bool { return slices.Contains(k.readers, node) })
}

// UnusedValue returns a value that no key has had, if the values of each key count from 1.
func (k *UsedKeys) UnusedValue() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.updates++
	return k.updates
}

// All returns the keys that have had an update, whatever its result, beginning with the oldest.
func (k *UsedKeys) All() []UsedKey { return k.where(func(*UsedKey) bool { return true }) }

// Unreadable returns the keys that must exist, and whose final reads have all failed. Some systems answer a read of a
// missing key with an error.
func (k *UsedKeys) Unreadable() []UsedKey {
	return k.where(func(key *UsedKey) bool {
		return key.Acknowledged > 0 && !key.mayBeMissing && key.isAsked && !key.isRead
	})
}

// Unwritable returns the keys of which several updates have failed, including the last one. The longest series of
// failures comes first.
func (k *UsedKeys) Unwritable() []UsedKey {
	keys := k.where(func(key *UsedKey) bool { return key.failed > 1 && key.failedInARow > 0 })
	slices.SortStableFunc(keys, func(a, b UsedKey) int { return b.failedInARow - a.failedInARow })
	return keys
}

func (k *UsedKeys) where(matches func(*UsedKey) bool) []UsedKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	return lists.Map(lists.Filter(k.all, matches), func(key *UsedKey) UsedKey { return *key })
}
