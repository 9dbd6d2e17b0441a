package search

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// stallMeter measures how late this machine wakes a sleeping goroutine. Nodes mostly sleep too, so their timers and
// messages are about as late, and a cluster that does not recover on such a machine may be correct.
type stallMeter struct{ late atomic.Int64 }

const (
	stallInterval  = 10 * time.Millisecond
	stallTolerance = 3 * time.Millisecond // what the timers of an idle virtual machine may be late
	// overloadedShare is the part of the time that stalls take on an overloaded machine. The limits of a search leave
	// room for less than that, since its own tests keep the processors busy.
	overloadedShare = 1.0 / 3
)

// start measures until stop is called.
func (m *stallMeter) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var measuring sync.WaitGroup
	measuring.Go(func() {
		for began := time.Now(); wait.Sleep(ctx, stallInterval); began = time.Now() {
			m.late.Add(int64(max(0, time.Since(began)-stallInterval-stallTolerance)))
		}
	})
	return func() {
		cancel()
		measuring.Wait()
	}
}

// watch returns a function that reports whether the machine has been overloaded since this call.
func (m *stallMeter) watch() (overloaded func() bool) {
	began := time.Now()
	before := m.late.Load()
	return func() bool { return float64(m.late.Load()-before) > overloadedShare*float64(time.Since(began)) }
}
