package phases

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/run/clock"
)

// An interrupted run has its verdict within a minute, even if something hangs: these are the latest ends of its phases
// after the interruption. Without an interruption each phase has its own limit.
const (
	clientsDeadline = 7 * time.Second
	HealDeadline    = 18 * time.Second
	ReadDeadline    = 25 * time.Second
	StopDeadline    = 30 * time.Second // removing the cluster then takes up to 20 s
	JudgeDeadline   = 55 * time.Second
)

// ReturnLimit is the time for a call of the system under test to return after its context has ended.
const ReturnLimit = 5 * time.Second

// Interruption knows when a run was interrupted. It is safe for concurrent use.
type Interruption struct {
	Clock clock.Clock
	at    atomic.Pointer[time.Duration] // nil: the run was not interrupted
}

// Watch takes the end of ctx for the interruption, until stop is called.
func (i *Interruption) Watch(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { i.at.Store(new(i.Clock.Now())) })
}

// Phase returns the context of a phase. It ends after limit or, if ctx ends, at the deadline after the interruption.
func (i *Interruption) Phase(ctx context.Context, deadline, limit time.Duration) (context.Context, context.CancelFunc) {
	if at := i.at.Load(); at != nil {
		deadline = max(0, deadline-(i.Clock.Now()-*at))
	}
	return i.Clock.WithGrace(ctx, deadline, limit)
}
