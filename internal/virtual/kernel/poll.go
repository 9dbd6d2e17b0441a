//go:build linux

package kernel

import (
	"sync/atomic"
	"time"
)

// event wakes all goroutines that listen to it. It can happen under any lock.
type event struct{ next atomic.Pointer[chan struct{}] }

// listen returns a channel that is closed when the event next happens.
func (e *event) listen() <-chan struct{} {
	for {
		if c := e.next.Load(); c != nil {
			return *c
		}
		c := make(chan struct{})
		e.next.CompareAndSwap(nil, &c)
	}
}

func (e *event) happen() {
	if c := e.next.Swap(nil); c != nil {
		close(*c)
	}
}

// waitUntil waits for the time that due returns, and asks again after each event. The zero time means that it is not
// known yet. The caller holds the host's lock.
func (p *Process) waitUntil(e *event, due func(now time.Time) time.Time) error {
	for !p.ended {
		happened := e.listen()
		now := time.Now()
		at := due(now)
		switch {
		case at.IsZero():
			p.unlocked(func() { <-happened })
		case at.After(now):
			timer := time.NewTimer(at.Sub(now))
			p.unlocked(func() {
				select {
				case <-happened:
					timer.Stop()
				case <-timer.C:
				}
			})
		default:
			return nil
		}
	}
	return errEnded
}

// nowIf returns the result of a function for waitUntil that only has a condition.
func nowIf(condition bool, now time.Time) time.Time {
	if condition {
		return now
	}
	return time.Time{}
}

// direction is reading or writing. The values are the modes of the runtime's poller, which adds them to mean both.
type direction int

const (
	reading direction = 'r'
	writing direction = 'w'
)

// pollable is an object for which a goroutine can wait.
type pollable interface {
	// readyAt returns from when the object does not return EAGAIN; the zero time: that is not known yet.
	readyAt(dir direction, now time.Time) time.Time
}

func (d *description) event(dir direction) *event {
	if dir == reading {
		return &d.readable
	}
	return &d.writable
}

// waitFor waits until a pollable object is ready, or until the caller has another reason to continue.
func (p *Process) waitFor(d *description, dir direction, interrupted func() bool) error {
	return p.waitUntil(d.event(dir), func(now time.Time) time.Time {
		if d.closed || interrupted() {
			return now
		}
		return d.object.(pollable).readyAt(dir, now)
	})
}

// poller replaces the runtime's poller for one descriptor. The overlay of package internal/poll calls its methods.
type poller struct {
	process     *Process
	description *description
	evicted     atomic.Bool
	read, write atomic.Pointer[deadline] // nil: none
}

// deadline has a timer of the process, so it follows the rate of the process's clock.
type deadline struct {
	timer  *time.Timer
	passed atomic.Bool
}

// The results of the runtime's poller.
const (
	pollReady   = 0
	pollClosing = 1
	pollTimeout = 2
)

// Poller returns the poller for a descriptor, or nil if it never waits.
func (p *Process) Poller(fd int) any {
	defer p.leave(p.enter())
	d := p.descriptors[fd]
	if d == nil {
		return nil
	}
	if _, canWait := d.object.(pollable); !canWait {
		return nil
	}
	return &poller{process: p, description: d}
}

func (p *poller) deadline(dir direction) *atomic.Pointer[deadline] {
	if dir == reading {
		return &p.read
	}
	return &p.write
}

// Prepare returns why an operation cannot begin.
func (p *poller) Prepare(mode int) int {
	if p.evicted.Load() {
		return pollClosing
	}
	if d := p.deadline(direction(mode)).Load(); d != nil && d.passed.Load() {
		return pollTimeout
	}
	return pollReady
}

// Wait waits until an operation can be tried again, or must fail.
func (p *poller) Wait(mode int) int {
	defer p.process.leave(p.process.enter())
	if p.process.waitFor(p.description, direction(mode), func() bool { return p.Prepare(mode) != pollReady }) != nil {
		return pollClosing
	}
	return p.Prepare(mode)
}

// SetDeadline sets the time that remains for operations. 0 means no deadline, and a negative time one that has passed.
func (p *poller) SetDeadline(nanoseconds int64, mode int) {
	if direction(mode) != writing {
		p.setDeadline(reading, time.Duration(nanoseconds))
	}
	if direction(mode) != reading {
		p.setDeadline(writing, time.Duration(nanoseconds))
	}
}

func (p *poller) setDeadline(dir direction, remaining time.Duration) {
	var next *deadline
	if remaining != 0 {
		next = new(deadline)
	}
	pass := func() {
		next.passed.Store(true)
		p.description.event(dir).happen()
	}
	if remaining > 0 {
		next.timer = time.AfterFunc(remaining, pass)
	}
	if before := p.deadline(dir).Swap(next); before != nil && before.timer != nil {
		before.timer.Stop()
	}
	if remaining < 0 {
		pass()
	}
}

// Evict ends all waits, because the descriptor is being closed.
func (p *poller) Evict() {
	p.evicted.Store(true)
	p.SetDeadline(0, int(reading+writing))
	p.description.readable.happen()
	p.description.writable.happen()
}
