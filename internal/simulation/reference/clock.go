package reference

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/run/clock"
)

// timelineClock is the [clock.Clock] of a cluster. A thread waits for an event of the timeline, and the caller of [Run]
// performs the events while it waits.
type timelineClock struct{ *cluster }

func (c timelineClock) Now() time.Duration { return c.now }

func (c timelineClock) Go(f func()) { c.goThread(func(*thread) { f() }) }

func (c timelineClock) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	t := c.running
	if t == nil {
		woken := false
		return func() { woken = true }, func(ctx context.Context, until time.Duration) {
			c.runUntil(min(until, endOf(ctx)), func() bool { return woken || c.interrupted.Err() != nil })
		}
	}
	resume := t.once()
	return func() { c.after(0, resume) }, func(ctx context.Context, until time.Duration) {
		if until = min(until, endOf(ctx)); until != clock.Never {
			c.at(until, resume)
		}
		t.wait()
	}
}

func (c timelineClock) WithCancel(parent context.Context) (context.Context, context.CancelFunc) {
	return c.withDeadline(parent, clock.Never)
}

func (c timelineClock) WithTimeout(
	parent context.Context, timeout time.Duration,
) (context.Context, context.CancelFunc) {
	return c.withDeadline(parent, c.now+timeout)
}

// WithGrace grants no grace, because no time passes in a simulation that has ended.
func (c timelineClock) WithGrace(
	parent context.Context, _, timeout time.Duration,
) (context.Context, context.CancelFunc) {
	return c.WithTimeout(parent, timeout)
}

func (c *cluster) withDeadline(parent context.Context, at time.Duration) (context.Context, context.CancelFunc) {
	d := &deadline{Context: parent, cluster: c, at: min(at, endOf(parent))}
	return d, func() { d.canceled = true }
}

// endOf returns the time of the simulation at which a context ends.
func endOf(ctx context.Context) time.Duration {
	if d, limited := ctx.(*deadline); limited {
		return d.at
	}
	return clock.Never
}

// deadline is a context that ends at a time of the simulation, or when the simulation ends early. Nothing can wait for
// its channel: operations on a [connection] return in time.
type deadline struct {
	context.Context
	cluster  *cluster
	at       time.Duration
	canceled bool
}

func (d *deadline) Deadline() (time.Time, bool) { return Epoch.Add(d.at), d.at != clock.Never }

func (d *deadline) Err() error {
	switch c := d.cluster; {
	case c.now >= d.at:
		return context.DeadlineExceeded
	case d.canceled || c.broken != "" || c.interrupted.Err() != nil:
		return context.Canceled
	}
	return d.Context.Err()
}
