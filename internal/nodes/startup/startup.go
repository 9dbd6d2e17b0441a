// Package startup measures the time in which client programs start.
//
// That can take seconds on a busy machine, and happens again after each timeout. No request reaches the system under
// test meanwhile, so this time must not count towards a limit of the system. The code that waits for a program calls
// [Begin], and the code that sets a limit uses a [Meter].
package startup

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Timeout is how long a program may take to start.
const Timeout = 30 * time.Second

// ErrUnfinished is why a request was not sent. Such a failure says nothing about the system.
var ErrUnfinished = errors.New("the timeout was spent on the start of a client program")

// Observer is called when a start begins. The function that it returns is called at the end of that start.
type Observer func() (end func())

type observerKey struct{}

// Observe returns a context whose starts are reported to an observer, and also to those of its parent.
func Observe(parent context.Context, observer Observer) context.Context {
	return context.WithValue(parent, observerKey{}, Observer(func() func() {
		endOwn := observer()
		endOthers := Begin(parent)
		return func() {
			endOwn()
			endOthers()
		}
	}))
}

// Begin tells the observers of a context that its request waits for a start, until end is called.
func Begin(ctx context.Context) (end func()) {
	if observer, has := ctx.Value(observerKey{}).(Observer); has {
		return observer()
	}
	return func() {}
}

// Meter adds up the time in which any start is in progress. The zero value is ready, and safe for concurrent use.
type Meter struct {
	mu     sync.Mutex
	active int
	since  time.Time     // when active became positive
	ended  time.Duration // the total before that
}

// Begin is an [Observer].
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

// Longest returns what starts can make of a limit. It suffices for requests of a second between starts of ten.
func Longest(limit time.Duration) time.Duration { return 12*limit + Timeout }

// Extend returns a function that returns a limit plus the time of the starts since this call, up to [Longest].
func (m *Meter) Extend(limit time.Duration) (extended func() time.Duration) {
	before := m.total()
	return func() time.Duration { return min(limit+m.total()-before, Longest(limit)) }
}

// poll is the shortest time between two looks at a limit that a start keeps extending.
const poll = 10 * time.Millisecond

// WithLimit is like [context.WithTimeout], but the time of starts does not count. The meter also observes the starts of
// the new context, whose Deadline is the latest possible one.
func (m *Meter) WithLimit(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	began := time.Now()
	extended := m.Extend(limit)
	longest, cancel := context.WithTimeout(Observe(parent, m.Begin), Longest(limit))
	ctx := &limited{Context: longest, done: make(chan struct{})}
	go func() {
		left := limit
		for left > 0 && wait.Sleep(longest, max(left, poll)) {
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
	err  error // valid once done is closed
}

func (l *limited) Done() <-chan struct{} { return l.done }

func (l *limited) Err() error {
	if wait.Closed(l.done) {
		return l.err
	}
	return nil
}
