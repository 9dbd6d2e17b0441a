// Package clock tells the time of a run, waits for concurrent work, and measures how late the machine is.
package clock

import (
	"context"
	"math"
	"time"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// Clock is the time of a run. Every run uses [Goroutines], and tests also use clocks that are late.
type Clock interface {
	// Now returns the time since an origin that the clock has chosen.
	Now() time.Duration
	// NewWaiter returns a function that waits once: until a time, until ctx ends, or until wake is called. wake does not
	// block, and may be called once, before or after the wait.
	NewWaiter() (wake func(), wait func(ctx context.Context, until time.Duration))
}

// Never is a time that no clock reaches.
const Never time.Duration = math.MaxInt64

// Sleep waits for a duration, or until ctx ends. It reports whether ctx has not ended.
func Sleep(ctx context.Context, c Clock, d time.Duration) bool {
	_, wait := c.NewWaiter()
	wait(ctx, c.Now()+d)
	return ctx.Err() == nil
}

// WithEnd is like [context.WithTimeout] for the end of a test, which must not affect what happens before it. So the
// context has no deadline, by which the contexts below it would decide whether they need timers.
func WithEnd(parent context.Context, after time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	alarm := guest.NewAlarm(cancel)
	alarm.Set(after)
	return ctx, func() {
		cancel()
		alarm.Close()
	}
}

// Goroutines is the [Clock] of package time, so it is virtual inside a bubble of testing/synctest.
type Goroutines struct{ Origin time.Time }

// Now implements [Clock].
func (c Goroutines) Now() time.Duration { return time.Since(c.Origin) }

// NewWaiter implements [Clock].
func (c Goroutines) NewWaiter() (wake func(), wait func(ctx context.Context, until time.Duration)) {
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
