package phases

import (
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// History records the events of a run. A real run has a [histories.Recorder], whose file survives the checker, and a
// simulation has a [Memory].
type History interface {
	// Record adds an event without the secrets in it, and returns it with its index and time.
	Record(histories.Event) histories.Event
	// Elapsed returns the time of the history, which is 0 until it begins.
	Elapsed() time.Duration
	// Err returns why the recording has ended, or nil.
	Err() error
}

// Observed records an event of the observer.
func Observed(h History, e histories.Event) histories.Event {
	e.Process = histories.Observer
	e.Type = histories.Info
	return h.Record(e)
}

// Memory is a [History] in memory. It is safe for concurrent use, also by simulated processes.
type Memory struct {
	clock clock.Clock

	mu     sync.Mutex    // is never held while time passes
	origin time.Duration // the time of clock at which the history begins
	events []histories.Event
}

// NewMemory returns a history that has not begun.
func NewMemory(c clock.Clock) *Memory { return &Memory{clock: c, origin: clock.Never} }

// BeginAt lets the history begin at a time of its clock.
func (m *Memory) BeginAt(origin time.Duration) {
	defer hooks.Leave().Enter()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.origin = origin
}

// Origin returns the time of its clock at which the history begins, and whether that is set.
func (m *Memory) Origin() (origin time.Duration, set bool) {
	defer hooks.Leave().Enter()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.origin, m.origin != clock.Never
}

// HasBegun reports whether [Memory.BeginAt] was called.
func (m *Memory) HasBegun() bool {
	_, set := m.Origin()
	return set
}

// Record implements [History].
func (m *Memory) Record(e histories.Event) histories.Event {
	defer hooks.Leave().Enter() // the caller's process can have another time, and must not be killed with the lock
	if e.Process < 0 {          // histories.Completion has done this for the errors of clients
		e = secrets.HideIn(e)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.events) == cap(m.events) {
		m.events = slices.Grow(m.events, max(len(m.events), 1024)) // append would copy them more often
	}
	e.Index = len(m.events)
	e.Time = m.elapsed()
	m.events = append(m.events, e)
	return e
}

// Elapsed implements [History].
func (m *Memory) Elapsed() time.Duration {
	defer hooks.Leave().Enter()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.elapsed()
}

func (m *Memory) elapsed() time.Duration { return max(m.clock.Now(), m.origin) - m.origin }

// Err implements [History].
func (m *Memory) Err() error { return nil }

// Events returns what was recorded so far.
func (m *Memory) Events() []histories.Event {
	defer hooks.Leave().Enter()
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clip(m.events)
}
