package harness

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

// An interrupted run has its verdict within a minute, even if something hangs: these are the latest ends of its phases
// after the interruption. Without an interruption each phase has its own limit.
const (
	clientsDeadline = 7 * time.Second
	healDeadline    = 18 * time.Second
	readDeadline    = 25 * time.Second
	stopDeadline    = 30 * time.Second // removing the cluster then takes up to 20 s
	judgeDeadline   = 55 * time.Second
)

const (
	closeLimit = 5 * time.Second // for clients to return after their last operation
	pollLimit  = 5 * time.Second // for a poll of the system to return after its context has ended
)

// phase returns a context for a phase of the run. It ends after limit or, if the run is interrupted, at the deadline
// after the interruption.
func (r *run) phase(ctx context.Context, deadline, limit time.Duration) (context.Context, context.CancelFunc) {
	r.mu.Lock()
	interrupted := r.interrupted
	r.mu.Unlock()
	if !interrupted.IsZero() {
		deadline = max(0, deadline-time.Since(interrupted))
	}
	return clusters.WithGrace(ctx, deadline, limit)
}

// begin runs do in the background. It is for calls of clients of the system under test, which may ignore their context.
func begin(do func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	return done
}

// await waits for a function that begin started, at most until ctx ends. It reports whether the function returned; if
// not, the goroutine is abandoned.
func await(ctx context.Context, done <-chan error) (returned bool, err error) {
	select {
	case err := <-done:
		return true, err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return true, err
	default:
		return false, nil
	}
}
