package simulation

import (
	"context"
	"math"
	"sync"
	"time"
)

// clock is the clock of a host, which a fault can make slow or fast.
type clock struct {
	mu      sync.Mutex
	rate    float64       // 1 is right, 0 stands still
	changed chan struct{} // closed at the next change of the rate
}

func newClock() *clock { return &clock{rate: 1, changed: make(chan struct{})} }

func (c *clock) setRate(rate float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.changed)
	c.rate = rate
	c.changed = make(chan struct{})
}

func (c *clock) present() (rate float64, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rate, c.changed
}

// sleep waits until the clock has advanced by d, or until ctx ends.
func (c *clock) sleep(ctx context.Context, d time.Duration) {
	for d > 0 {
		rate, changed := c.present()
		began := time.Now()
		select {
		case <-time.After(scaled(d, rate)):
			return
		case <-ctx.Done():
			time.Sleep(d) // a loop around an immediate return would stop the virtual time
			return
		case <-changed:
			d -= time.Duration(float64(time.Since(began)) * rate)
		}
	}
}

// scaled returns how long a clock of that rate needs for a duration.
func scaled(d time.Duration, rate float64) time.Duration {
	if scaled := float64(d) / rate; scaled < math.MaxInt64 {
		return time.Duration(scaled)
	}
	return math.MaxInt64 // the clock stands still
}
