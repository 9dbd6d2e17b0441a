// Package activity lets the caller of a run see for how long it has made no progress. In a real run that is an update
// which succeeds, and in a supervised one it is virtual time which passes. The caller gets a [Meter] from [With], and
// the run finds it in its context.
package activity

import (
	"context"
	"sync/atomic"
	"time"
)

// Meter has the time of the last progress. It is safe for concurrent use.
type Meter struct{ last atomic.Pointer[time.Time] }

type key struct{}

// With returns a context for one run, and its meter.
func With(ctx context.Context) (context.Context, *Meter) {
	m := new(Meter)
	return context.WithValue(ctx, key{}, m), m
}

// Of returns the meter of a context, or nil.
func Of(ctx context.Context) *Meter {
	m, _ := ctx.Value(key{}).(*Meter)
	return m
}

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
