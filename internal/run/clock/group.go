package clock

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Group runs functions concurrently. Unlike with an errgroup, the caller can stop waiting for them, because the client
// of a system under test may ignore its context. It is safe for concurrent use.
type Group struct {
	clock  Clock
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	running int
	err     error    // the first one
	waiting []func() // each wakes a caller of Await
}

// NewGroup returns an empty group. The context of its functions ends with ctx, at the first error, or at [Group.Stop].
func NewGroup(ctx context.Context, c Clock) *Group {
	g := &Group{clock: c}
	g.ctx, g.cancel = context.WithCancel(ctx)
	return g
}

// Start returns a group in which one function runs.
func Start(ctx context.Context, c Clock, f func(context.Context) error) *Group {
	g := NewGroup(ctx, c)
	g.Go(f)
	return g
}

// Go calls f concurrently.
func (g *Group) Go(f func(context.Context) error) {
	g.mu.Lock()
	g.running++
	g.mu.Unlock()
	go func() { g.returned(f(g.ctx)) }()
}

// Do is like [Group.Go] for a function that cannot fail.
func (g *Group) Do(f func(context.Context)) {
	g.Go(func(ctx context.Context) error {
		f(ctx)
		return nil
	})
}

func (g *Group) returned(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil && g.err == nil {
		g.err = err
		g.cancel()
	}
	g.running--
	if g.running > 0 {
		return
	}
	for _, wake := range g.waiting {
		wake()
	}
	g.waiting = nil
}

// Stop ends the context of the functions. It does not wait for them.
func (g *Group) Stop() { g.cancel() }

// Await waits for the functions, at most until ctx ends. It reports whether all have returned, and returns the first
// error so far.
func (g *Group) Await(ctx context.Context) (returned bool, err error) {
	g.mu.Lock()
	for g.running > 0 && ctx.Err() == nil {
		wake, wait := g.clock.NewWaiter()
		g.waiting = append(g.waiting, wake)
		g.mu.Unlock()
		wait(ctx, Never)
		g.mu.Lock()
	}
	defer g.mu.Unlock()
	return g.running == 0, g.err
}

// AwaitWithin is like [Group.Await] with a timeout, for functions whose errors do not matter.
func (g *Group) AwaitWithin(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, _ = g.Await(ctx)
}

// Each calls f for all items concurrently, waits for the calls, and returns the first error.
func Each[T any](ctx context.Context, c Clock, items []T, f func(context.Context, T) error) error {
	g := NewGroup(ctx, c)
	defer g.Stop()
	for _, item := range items {
		g.Go(func(ctx context.Context) error { return f(ctx, item) })
	}
	_, err := g.Await(context.Background())
	return err
}

// Map calls f for all items concurrently, and returns the results in the order of the items, which must be distinct.
func Map[T comparable, R any](ctx context.Context, c Clock, items []T, f func(context.Context, T) R) []R {
	results := make([]R, len(items))
	_ = Each(ctx, c, items, func(ctx context.Context, item T) error {
		results[slices.Index(items, item)] = f(ctx, item)
		return nil
	})
	return results
}
