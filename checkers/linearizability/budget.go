package linearizability

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/memory"
)

// budget limits the time and memory of searches. Deciding linearizability is NP-complete in general, so
// each search must be cancellable: its context ends with the reason as the cause.
type budget struct {
	memory uint64
	limit  memory.Limit
	cancel context.CancelFunc
	ctx    context.Context

	mu       sync.Mutex
	running  []*searching // oldest first
	watching sync.WaitGroup
}

type searching struct{ end context.CancelCauseFunc }

// newBudget starts a budget. The caller must close it. A timeout or memory of 0 is no limit.
func newBudget(ctx context.Context, limits checkers.Limits) *budget {
	b := &budget{memory: limits.Memory, limit: memory.Begin(limits.Memory)}
	b.ctx, b.cancel = withTimeout(ctx, limits.Timeout)
	if limits.Memory > 0 {
		b.watching.Go(b.watch)
	}
	return b
}

// withTimeout returns a context that ends with a reason for people. A timeout of 0 is no limit.
func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the time budget of %s ended", timeout))
}

func (b *budget) close() {
	b.cancel()
	b.watching.Wait()
	b.limit.End()
}

// begin returns a context for one search. The caller must call done after it.
func (b *budget) begin() (ctx context.Context, done func()) {
	ctx, end := context.WithCancelCause(b.ctx)
	s := &searching{end}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = append(b.running, s)
	return ctx, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.running = slices.DeleteFunc(b.running, func(other *searching) bool { return other == s })
		end(nil)
	}
}

// over reports whether the budget has ended.
func (b *budget) over() bool { return b.ctx.Err() != nil }

// cancelReason returns why a context ended.
func cancelReason(ctx context.Context) string {
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause.Error()
	}
	return "the check was interrupted"
}

const watchEvery = 5 * time.Millisecond

// watch cancels the oldest search when the memory is used up: it is likely to use most of it.
func (b *budget) watch() {
	ticks := time.Tick(watchEvery)
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-ticks:
		}
		if b.searches() && b.limit.Reached() {
			b.endOldest()
		}
	}
}

// searches reports whether a search is running.
func (b *budget) searches() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.running) > 0
}

func (b *budget) endOldest() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.running) > 0 {
		b.running[0].end(fmt.Errorf("the memory budget of %d MiB ended", b.memory>>20))
	}
}
