package clientloop

import (
	"context"
	"time"
)

// Clock is the time of one thread, counted from the start of the clients.
type Clock interface {
	Now() time.Duration
	// NewWaiter returns a function that waits once: until a time, until ctx ends, or until wake is called. wake does not
	// block, and may be called before or after the wait.
	NewWaiter() (wake func(), wait func(ctx context.Context, until time.Duration))
	// WithTimeout returns the context of an operation.
	WithTimeout(timeout time.Duration) (context.Context, context.CancelFunc)
}

// GoClock is the [Clock] of goroutines. It uses package time, so it is virtual inside a bubble of testing/synctest.
type GoClock struct{ Start time.Time }

// Now implements [Clock].
func (c GoClock) Now() time.Duration { return time.Since(c.Start) }

// NewWaiter implements [Clock].
func (c GoClock) NewWaiter() (wake func(), wait func(ctx context.Context, until time.Duration)) {
	woken := make(chan struct{})
	return func() { close(woken) }, func(ctx context.Context, until time.Duration) {
		timer := time.NewTimer(until - c.Now())
		defer timer.Stop()
		select {
		case <-ctx.Done():
		case <-woken:
		case <-timer.C:
		}
	}
}

// WithTimeout implements [Clock].
func (GoClock) WithTimeout(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), timeout)
}
