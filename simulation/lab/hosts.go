package lab

import (
	"bytes"
	"sync"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// hosts has what outlives the nodes of a seed. The seeds of a process run one after the other.
type hosts struct {
	mu         sync.Mutex
	persisters map[string]coursePersister // the last one of each node
	indexes    map[string]int             // that Start has returned, by the ID of the command
}

// locked calls f outside of the calling node, which must not be killed while it holds the lock.
func (h *hosts) locked(f func()) {
	defer hooks.Leave().Enter()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.persisters == nil {
		h.persisters = make(map[string]coursePersister)
		h.indexes = make(map[string]int)
	}
	f()
}

// forget is called when a node first starts in a seed, which is before any client does.
func (h *hosts) forget(node string) {
	h.locked(func() {
		delete(h.persisters, node)
		clear(h.indexes)
	})
}

func (h *hosts) persisterOf(node string) (p coursePersister) {
	h.locked(func() { p = h.persisters[node] })
	return p
}

func (h *hosts) setPersister(node string, p coursePersister) {
	h.locked(func() { h.persisters[node] = p })
}

func (h *hosts) setIndex(id string, index int) {
	h.locked(func() { h.indexes[id] = index })
}

// lastIndexIn returns the highest index of the commands in a saved state; 0 if it has none. A Raft of the course has no
// method that tells where its log ends, but whatever its format, the state has the IDs of its commands as text.
func (h *hosts) lastIndexIn(state []byte) (last int) {
	h.locked(func() {
		for rest := range bytes.SplitSeq(state, []byte(idPrefix)) {
			if len(rest) >= idDigits {
				last = max(last, h.indexes[idPrefix+string(rest[:idDigits])])
			}
		}
	})
	return last
}
