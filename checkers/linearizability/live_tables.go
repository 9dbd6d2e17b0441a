package linearizability

import (
	"hash/maphash"

	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// A Live looks up a key and a process twice for each operation. A map would take longer than the check itself.
// So each lookup starts in a small table with one slot for several names or numbers, and uses the map only if
// another one has the slot.

// knownKeys are the recently used keys. The clock algorithm (Corbató, 1968) selects the key to evict: a
// hand goes round the keys and spares each that was used since its last round. So a use costs only a
// mark.
type knownKeys struct {
	byName  map[string]*liveKey
	recent  [recentKeys]*liveKey
	ring    []*liveKey
	hand    int
	evicted map[uint64]struct{} // hashes of the evicted keys
	seed    maphash.Seed
}

const (
	maxLiveKeys = 4096 // beside those with open operations
	recentKeys  = 1024
)

// liveKey is one key. Its judge is nil once the key is no longer checked.
type liveKey struct {
	name  string
	judge judge
	open  int // operations without a completion
	used  bool

	revision int64 // the highest of the operations that have ended
}

func newKnownKeys() knownKeys {
	return knownKeys{byName: make(map[string]*liveKey), evicted: make(map[uint64]struct{}), seed: maphash.MakeSeed()}
}

// use returns a key, or nil if it is unknown.
func (k *knownKeys) use(name string) *liveKey {
	slot := k.slot(name)
	key := *slot
	if key == nil || key.name != name {
		if key = k.byName[name]; key == nil {
			return nil
		}
		*slot = key
	}
	key.used = true
	return key
}

// slot returns a key's slot in the table. Most names differ in their last characters.
func (k *knownKeys) slot(name string) **liveKey {
	hash := uint32(len(name))
	for i := max(0, len(name)-4); i < len(name); i++ {
		hash = hash*31 + uint32(name[i])
	}
	return &k.recent[hash%recentKeys]
}

// add adds a key and evicts others if necessary. before reports whether the key itself was evicted
// earlier.
func (k *knownKeys) add(name string) (key *liveKey, before bool) {
	_, before = k.evicted[maphash.String(k.seed, name)]
	for len(k.ring) >= maxLiveKeys && k.evict() {
	}
	key = &liveKey{name: name, used: true}
	k.byName[name], *k.slot(name) = key, key
	k.ring = append(k.ring, key)
	return key, before
}

// evict removes a key, unless all have open operations.
func (k *knownKeys) evict() bool {
	for range 2 * len(k.ring) {
		k.hand = (k.hand + 1) % len(k.ring)
		key := k.ring[k.hand]
		if key.used || key.open > 0 {
			key.used = false
			continue
		}
		k.ring[k.hand] = k.ring[len(k.ring)-1]
		k.ring = k.ring[:len(k.ring)-1]
		if slot := k.slot(key.name); *slot == key {
			*slot = nil
		}
		delete(k.byName, key.name)
		k.evicted[maphash.String(k.seed, key.name)] = struct{}{}
		return true
	}
	return false
}

// liveOperation is an open operation, identified by its process.
type liveOperation struct {
	process  int
	key      *liveKey         // nil: the slot is free
	handle   registers.Handle // of a registerJudge
	expected int64            // by a swap of a registerJudge
	pending  *pending         // of a modelJudge

	floor   int64 // the key's highest revision when the operation started
	stale   bool  // its revision may be old
	changes bool  // if it succeeds, it makes a revision of its own
}

// liveOperations are the open operations of all processes.
type liveOperations struct {
	recent [recentProcesses]liveOperation
	others map[int]*liveOperation // those whose slot was taken
}

const recentProcesses = 1024

// begin adds an operation of a process. The caller sets its fields.
func (p *liveOperations) begin(process int, key *liveKey) *liveOperation {
	op := p.slot(process)
	if op.key != nil && op.process != process {
		op = new(liveOperation)
		p.others[process] = op
	}
	op.process, op.key = process, key
	return op
}

// slot returns a process's slot in the table. process must not be negative.
func (p *liveOperations) slot(process int) *liveOperation {
	return &p.recent[uint(process)%recentProcesses]
}

// find returns the operation of a process, or nil.
func (p *liveOperations) find(process int) *liveOperation {
	if op := p.slot(process); op.key != nil && op.process == process {
		return op
	}
	return p.others[process]
}

// end removes an operation that find returned.
func (p *liveOperations) end(op *liveOperation) {
	if op == p.slot(op.process) {
		op.key, op.pending = nil, nil
	} else {
		delete(p.others, op.process)
	}
}
