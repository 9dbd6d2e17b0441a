package clock

import (
	"context"
	"sync/atomic"
	"time"
)

// StallMeter measures how late this machine wakes a sleeping goroutine. Nodes mostly sleep too, so their timers and
// messages are about as late, and a cluster that does not recover on such a machine may be correct. Virtual time is
// never late. It is safe for concurrent use.
type StallMeter struct {
	Clock Clock
	late  atomic.Int64
}

const (
	stallInterval  = 10 * time.Millisecond
	stallTolerance = 3 * time.Millisecond // what the timers of an idle virtual machine may be late
	// overloadedShare is the part of the time that stalls take on an overloaded machine. The limits of a search leave
	// room for less than that, since its own tests keep the processors busy.
	overloadedShare = 1.0 / 3
)

// Start measures until stop is called.
func (m *StallMeter) Start() (stop func()) {
	measuring := Start(context.Background(), m.Clock, func(ctx context.Context) error {
		for began := m.Clock.Now(); Sleep(ctx, m.Clock, stallInterval); began = m.Clock.Now() {
			m.late.Add(int64(max(0, m.Clock.Now()-began-stallInterval-stallTolerance)))
		}
		return nil
	})
	return func() {
		measuring.Stop()
		measuring.AwaitWithin(context.Background(), time.Second)
	}
}

// Total returns the time that all stalls have taken so far.
func (m *StallMeter) Total() time.Duration { return time.Duration(m.late.Load()) }

// Watch returns a function that reports whether the machine has been overloaded since this call.
func (m *StallMeter) Watch() (overloaded func() bool) {
	began := m.Clock.Now()
	before := m.Total()
	return func() bool { return float64(m.Total()-before) > overloadedShare*float64(m.Clock.Now()-began) }
}
