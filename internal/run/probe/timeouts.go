package probe

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
)

const (
	// ReturnLimit is how long a call of the system under test may take to return after its context has ended.
	ReturnLimit = 5 * time.Second
	// MaxAnswerTimeout is where the timeout of a request stops doubling.
	MaxAnswerTimeout = 8 * time.Second
	// TransferTimeout is how long a transfer of the leadership is tried if it does not have to succeed.
	TransferTimeout = 5 * time.Second
	// ActionGrace is the least time that an action of an operator gets in addition to the restart of a node.
	ActionGrace = 10 * time.Second
)

// An interrupted run must have its verdict within a minute, even if something hangs. These are the times after the
// interruption by which its phases end. The gap after StopDeadline leaves 20 seconds to remove the cluster.
const (
	ClientsDeadline = 7 * time.Second
	HealDeadline    = 18 * time.Second
	ReadDeadline    = 25 * time.Second
	StopDeadline    = 30 * time.Second
	JudgeDeadline   = 55 * time.Second
)

// Interruption knows when a run was interrupted. It is safe for concurrent use.
type Interruption struct {
	Clock clock.Clock
	// at is nil until the run is interrupted.
	at atomic.Pointer[time.Duration]
}

// Watch treats the end of ctx as the interruption, until stop is called.
func (i *Interruption) Watch(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() { i.at.Store(new(i.Clock.Now())) })
}

// Phase returns the context of a phase. It ends after limit or, if ctx ends, at the deadline after the interruption.
func (i *Interruption) Phase(ctx context.Context, deadline, limit time.Duration) (context.Context, context.CancelFunc) {
	if at := i.at.Load(); at != nil {
		deadline = max(0, deadline-(i.Clock.Now()-*at))
	}
	return clusters.WithGrace(ctx, deadline, limit)
}

// Timeouts measures the time that the system has for its answers. A client program can take seconds to start, which is
// not the system's fault, so that time does not count. For other clients these are ordinary timeouts.
type Timeouts struct {
	// Starts measures how long requests have waited for client programs to start.
	Starts startup.Meter
	env    *Env
}

// WithLimit returns a context that ends after a limit, which the start of any client program extends.
func (t *Timeouts) WithLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if t.env.Can.ClientPrograms {
		return t.Starts.WithLimit(ctx, limit)
	}
	return context.WithTimeout(ctx, limit)
}

// WithTimeout returns the context of one request. Unlike a limit, it is extended only by the request's own starts.
func (t *Timeouts) WithTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if t.env.Can.ClientPrograms {
		return new(startup.Meter).WithLimit(startup.Observe(ctx, t.Starts.Begin), timeout)
	}
	return context.WithTimeout(ctx, timeout)
}

// Begin is like [Timeouts.WithLimit], but interrupts nothing. The caller asks whether the limit is over.
func (t *Timeouts) Begin(limit time.Duration) (isOver func() bool) {
	began := t.env.Clock.Now()
	extended := t.Starts.Extend(limit)
	return func() bool { return t.env.Clock.Now()-began >= extended() }
}

// Longest returns how long a limit can last after all extensions, including a start that begins just before its end.
func (t *Timeouts) Longest(limit time.Duration) time.Duration {
	if t.env.Can.ClientPrograms {
		return startup.Longest(limit) + startup.Timeout
	}
	return limit
}

// LongestDemand returns how long [Client.Demand] can take if the system's clients honor their contexts.
func (t *Timeouts) LongestDemand(limit time.Duration) time.Duration {
	return t.Longest(limit) + 2*max(t.env.AnswerTimeout, MaxAnswerTimeout) + ReturnLimit
}

// Clients returns the system's clients, which report to an observer when they start a program.
func (t *Timeouts) Clients(observer startup.Observer, home string, pinned bool) clientloop.OpenClients {
	open := clientloop.OpenClients{System: t.env.Adapter, Cluster: t.env.Hosts, Home: home, Pinned: pinned}
	if t.env.Can.ClientPrograms {
		open.System = observedAdapter{open.System, observer}
	}
	return open
}

// observedAdapter reports each Open as the start of a program.
type observedAdapter struct {
	systems.System
	begin startup.Observer
}

func (a observedAdapter) Open(c clusters.Cluster, node string) (systems.KV, error) {
	end := a.begin()
	defer end()
	return a.System.Open(c, node)
}
