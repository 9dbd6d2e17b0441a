// Package startup measures how long client programs take to start, so that the system under test is not blamed for that
// time.
//
// A start can take seconds on a busy machine, and happens again after each timeout. The request does not reach the
// system meanwhile, so this time must not count towards a timeout that judges the system. Code that waits for a program
// calls [Begin], and code that sets a timeout uses a [Meter]. No timeout grows beyond [Longest].
package startup

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
)

// Timeout is how long a program may take to start.
const Timeout = 30 * time.Second

// ErrUnfinished means that a request was not sent, because its client program was still starting. Such a failure says
// nothing about the system.
var ErrUnfinished = errors.New("the timeout was spent on the start of a client program")

// Observer is called when a start begins. The function that it returns is called at the end of that start.
type Observer func() (end func())

// Observe returns a context that reports each start to observer, and also to the observers of parent.
func Observe(parent context.Context, observer Observer) context.Context {
	both := func() func() {
		endOwn := observer()
		endOthers := Begin(parent)
		return func() {
			endOwn()
			endOthers()
		}
	}
	return attached.With(parent, func(v *attached.Values) { v.OnStart = both })
}

// Begin tells the observers of ctx that a request is waiting for a program to start. The caller must call end when the
// wait is over.
func Begin(ctx context.Context) (end func()) {
	if observer := attached.To(ctx).OnStart; observer != nil {
		return observer()
	}
	return func() {}
}

// Meter adds up the time during which at least one start is in progress. The zero value is ready for use, and it is
// safe for concurrent use.
type Meter struct {
	mu     sync.Mutex
	active int
	// since is the time at which active last became positive.
	since time.Time
	// ended is the total length of the periods of activity that are over.
	ended time.Duration
}

// Begin records the beginning of a start. It can be used as an [Observer].
func (m *Meter) Begin() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active == 0 {
		m.since = time.Now()
	}
	m.active++
	return m.end
}

func (m *Meter) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active--
	if m.active == 0 {
		m.ended += time.Since(m.since)
	}
}

// IsActive reports whether a start is in progress.
func (m *Meter) IsActive() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.active > 0
}

func (m *Meter) total() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active == 0 {
		return m.ended
	}
	return m.ended + time.Since(m.since)
}

// Longest returns the maximum to which starts can extend a timeout. It is enough even if each second of requests is
// followed by a start of ten seconds.
func Longest(limit time.Duration) time.Duration { return 12*limit + Timeout }

// Extend returns a function that computes the extended timeout: limit plus the time that starts have taken since the
// call of Extend, but no more than [Longest].
func (m *Meter) Extend(limit time.Duration) (extended func() time.Duration) {
	before := m.total()
	return func() time.Duration { return min(limit+m.total()-before, Longest(limit)) }
}

// minCheckInterval is the shortest time between two checks of a timeout that a start keeps extending.
const minCheckInterval = 10 * time.Millisecond

// WithLimit is like [context.WithTimeout], but the time that starts take does not count. The meter observes the starts
// in the new context. The context's Deadline is the latest time at which it can expire.
func (m *Meter) WithLimit(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	began := time.Now()
	extended := m.Extend(limit)
	longest, cancel := context.WithTimeout(Observe(parent, m.Begin), Longest(limit))
	ctx := &limited{Context: longest, done: make(chan struct{})}
	go func() {
		left := limit
		for left > 0 && wait.Sleep(longest, max(left, minCheckInterval)) {
			left = extended() - time.Since(began)
		}
		ctx.err = cmp.Or(longest.Err(), context.DeadlineExceeded)
		close(ctx.done)
	}()
	return ctx, cancel
}

// limited is a context that can end with [context.DeadlineExceeded] before its deadline.
type limited struct {
	context.Context
	done chan struct{}
	// err may be read only after done is closed.
	err error
}

func (l *limited) Done() <-chan struct{} { return l.done }

func (l *limited) Err() error {
	if wait.Closed(l.done) {
		return l.err
	}
	return nil
}
