package simulated

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// History keeps the events of a run in memory. It is safe for concurrent use, even by simulated processes, whose own
// clocks it ignores.
type History struct {
	clock clock.Clock

	mu hooks.Mutex
	// origin is the time of the clock at which the history begins.
	origin time.Duration
	events []histories.Event
}

// NewHistory returns a history that has not begun.
func NewHistory(c clock.Clock) *History { return &History{clock: c, origin: clock.Never} }

// BeginAt lets the history begin at a time of its clock.
func (h *History) BeginAt(origin time.Duration) {
	defer h.mu.Lock().Unlock()
	h.origin = origin
}

// Origin returns the time of its clock at which the history begins, and whether that is set.
func (h *History) Origin() (origin time.Duration, set bool) {
	defer h.mu.Lock().Unlock()
	return h.origin, h.origin != clock.Never
}

// HasBegun reports whether [History.BeginAt] was called.
func (h *History) HasBegun() bool {
	_, set := h.Origin()
	return set
}

// Record adds an event without the secrets in it, and returns it with its index and time.
func (h *History) Record(e histories.Event) histories.Event {
	defer h.mu.Lock().Unlock()
	// histories.Completion has already hidden the secrets in the errors of clients.
	if e.Process < 0 {
		e = secrets.HideIn(e)
	}
	if len(h.events) == cap(h.events) {
		// append grows a large slice in smaller steps, and so would copy the events more often.
		h.events = slices.Grow(h.events, max(len(h.events), 1024))
	}
	e.Index = len(h.events)
	e.Time = h.elapsed()
	h.events = append(h.events, e)
	return e
}

// Elapsed returns the time of the history, which is 0 until it begins.
func (h *History) Elapsed() time.Duration {
	defer h.mu.Lock().Unlock()
	return h.elapsed()
}

func (h *History) elapsed() time.Duration { return max(h.clock.Now(), h.origin) - h.origin }

// Err returns nil, because recording in memory cannot fail.
func (h *History) Err() error { return nil }

// Events returns what was recorded so far.
func (h *History) Events() []histories.Event {
	defer h.mu.Lock().Unlock()
	return slices.Clip(h.events)
}
