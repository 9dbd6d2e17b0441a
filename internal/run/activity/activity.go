// Package activity lets the caller of a real run see for how long no update has succeeded. The caller gets a [Meter]
// from [With], and the run finds it in its context.
package activity

import (
	"context"
	"sync/atomic"
	"time"
)

// Meter has the time of the last update. It is safe for concurrent use.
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

// Note records that the clients have begun, or that an update has succeeded. It does nothing if m is nil.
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
