package announce

import (
	"context"
	"sync/atomic"
	"time"
)

// Meter has the time at which a run has last made progress. In a real run that is an update which succeeds, and in a
// supervised one it is virtual time which passes. It is safe for concurrent use.
type Meter struct{ last atomic.Pointer[time.Time] }

// WithMeter returns a context for one run, and its meter.
func WithMeter(ctx context.Context) (context.Context, *Meter) {
	s := sinkOf(ctx)
	s.meter = new(Meter)
	return s.in(ctx), s.meter
}

// MeterOf returns the meter of a context, or nil.
func MeterOf(ctx context.Context) *Meter { return sinkOf(ctx).meter }

// Note records that the run has begun its test, or has made progress. It does nothing if m is nil.
func (m *Meter) Note() {
	if m != nil {
		m.last.Store(new(time.Now()))
	}
}

// Quiet returns the time since the last call of [Meter.Note]; 0 before the first one.
func (m *Meter) Quiet() time.Duration {
	last := m.last.Load()
	if last == nil {
		return 0
	}
	return time.Since(*last)
}

// WasNotedWithin reports whether [Meter.Note] was called during the last d.
func (m *Meter) WasNotedWithin(d time.Duration) bool { return m.last.Load() != nil && m.Quiet() <= d }
