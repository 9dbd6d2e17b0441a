package hooks

import "sync"

// Mutex is a lock that simulated processes share with the harness. Its holder is outside of its process, as after
// [Leave], so no fault can pause or kill it halfway through an update. No time may pass while the lock is held.
//
// A function usually defers the Unlock of the value that Lock returns.
type Mutex struct{ mu sync.Mutex }

// Held is a [Mutex] that is locked.
type Held struct {
	mu   *sync.Mutex
	left Left
}

// Lock takes the caller out of its process, and locks m.
func (m *Mutex) Lock() Held {
	left := Leave()
	m.mu.Lock()
	return Held{&m.mu, left}
}

// Unlock unlocks the mutex, and returns the caller to its process.
func (h Held) Unlock() {
	h.mu.Unlock()
	h.left.Enter()
}
