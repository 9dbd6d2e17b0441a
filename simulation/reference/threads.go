package reference

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/capsize-raft/capsize/internal/run/clientloop"
)

// clients perform the operations of a workload, each in a coroutine: the code of workloads runs as in real
// time, and waits for events of the simulation.
type clients struct {
	cluster *cluster
	loop    *clientloop.Loop
	running int // threads that have not ended
}

// thread is a coroutine that waits for events.
type thread struct {
	cluster *cluster
	resume  func() (struct{}, bool)
	stop    func()
	yield   func(struct{}) bool
}

// errStopped unwinds the coroutine of a simulation that has ended early.
var errStopped = errors.New("the simulation has ended")

// goThread runs a function in a coroutine until it waits for the first time.
func (c *cluster) goThread(do func(*thread)) {
	t := &thread{cluster: c}
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if problem := recover(); problem != nil && problem != errStopped {
				panic(problem)
			}
		}()
		t.yield = yield
		do(t)
	})
	c.threads = append(c.threads, t)
	t.run()
}

// run continues the coroutine until it waits again.
func (t *thread) run() { t.resume() }

// wait waits until an event calls run.
func (t *thread) wait() {
	if !t.yield(struct{}{}) {
		panic(errStopped)
	}
}

// once returns a function that continues the coroutine at its first call.
func (t *thread) once() func() {
	called := false
	return func() {
		if !called {
			called = true
			t.run()
		}
	}
}

func (t *thread) sleepUntil(at time.Duration) {
	t.cluster.at(at, t.run)
	t.wait()
}

// Now implements [clientloop.Clock].
func (t *thread) Now() time.Duration { return t.cluster.now }

// NewWaiter implements [clientloop.Clock].
func (t *thread) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	resume := t.once()
	return func() { t.cluster.after(0, resume) }, func(ctx context.Context, until time.Duration) {
		if end, ends := ctx.Deadline(); ends {
			until = min(until, end.Sub(Epoch))
		}
		t.cluster.at(until, resume)
		t.wait()
	}
}

// WithTimeout implements [clientloop.Clock].
func (t *thread) WithTimeout(timeout time.Duration) (context.Context, context.CancelFunc) {
	return t.cluster.withDeadline(t.cluster.now + timeout), func() {}
}

// open returns a client that runs in the thread.
func (t *thread) open(home string, pinned bool) clientloop.Client { return newClient(t, home, pinned) }

func newClients(c *cluster) *clients {
	o := &c.options
	return &clients{cluster: c, loop: &clientloop.Loop{
		Generator: o.Generator, Nodes: o.Nodes, Threads: o.Clients, Record: c.record, OpTimeout: o.OpTimeout,
		Backoff: clientloop.DefaultBackoff, GroupOf: o.Groups.Of,
	}}
}

// run starts the clients. They end with the generator, or at the time limit.
func (c *clients) run() {
	ctx := c.cluster.withDeadline(c.cluster.clientsEnd)
	for number := range c.loop.Threads {
		c.start(func(t *thread) error { return c.loop.RunThread(ctx, t, t.open, number) })
	}
}

// readFinal performs the final reads of the workload on every node until each is answered, or until a time.
func (c *clients) readFinal(until time.Duration) {
	ctx, ops := c.cluster.withDeadline(until), c.loop.FinalOps()
	for _, node := range c.loop.Nodes {
		c.start(func(t *thread) error { return c.loop.ReadFinalFrom(ctx, t, t.open, node, ops) })
	}
}

func (c *clients) start(run func(*thread) error) {
	c.running++
	c.cluster.goThread(func(t *thread) {
		_ = run(t) // these clients are always ready, so there is no error
		c.running--
	})
}

func (c *cluster) withDeadline(at time.Duration) context.Context {
	return &deadline{Context: context.Background(), cluster: c, at: at}
}

// deadline is a context that ends at a time of the simulation. Nothing can wait for its end: operations on a
// [connection] return in time.
type deadline struct {
	context.Context
	cluster *cluster
	at      time.Duration
}

func (d *deadline) Deadline() (time.Time, bool) { return Epoch.Add(d.at), true }

func (d *deadline) Err() error {
	if d.cluster.now >= d.at {
		return context.DeadlineExceeded
	}
	return nil
}
