package search

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// testers runs tests side by side: a fixed number in any case, and more while the machine has processor time and memory
// left. A test mostly waits for timeouts, so many fit on one processor, and each further one finds a bug sooner.
//
// Only one goroutine at a time may call [testers.await] or [testers.awaitRoom].
type testers struct {
	// least is the number of tests that may run at a time whatever the load is.
	least int
	// load admits further tests. If it is nil, no more than least run at a time.
	load *load

	// group has the goroutines of the tests, and running counts those that have not ended.
	group   errgroup.Group
	running atomic.Int64
	// stalled counts the running tests that have stalled.
	stalled atomic.Int64
	// ended receives a token when a test ends. One buffered token is enough, because await then reads running again.
	ended chan struct{}
}

// newTesters returns testers that run least tests at a time, until their load is set.
func newTesters(least int) *testers {
	return &testers{least: least, ended: make(chan struct{}, 1)}
}

// await waits until a test may begin, and reports false if ctx ends first.
func (t *testers) await(ctx context.Context) bool {
	for ctx.Err() == nil {
		if t.running.Load() < int64(t.least)+t.replacements() {
			return true
		}
		var measure <-chan time.Time
		if t.load != nil {
			measure = time.After(t.load.untilDue())
		}
		select {
		case <-t.ended:
		case <-ctx.Done():
		case <-measure:
			if t.load.hasRoom() {
				return true
			}
		}
	}
	return false
}

// replacements returns how many further tests may run in place of the stalled ones. It returns 0 if the number of tests
// is fixed, or if memory is short. A stalled test keeps its memory, so at most t.least of them are replaced.
func (t *testers) replacements() int64 {
	stalled := t.stalled.Load()
	if stalled == 0 || t.load == nil || t.load.available() < memoryPerTest {
		return 0
	}
	return min(stalled, int64(t.least))
}

// noteStall updates the number of stalled tests. wasStalled is what the caller has last reported for a test, and
// isStalled is its present state. It is safe for concurrent use.
func (t *testers) noteStall(wasStalled, isStalled bool) {
	switch {
	case isStalled && !wasStalled:
		t.stalled.Add(1)
	case wasStalled && !isStalled:
		t.stalled.Add(-1)
	}
}

// awaitRoom is like [testers.await] for a test that must not disturb the calibration, which runs beside it. It
// admits a test only if the load allows one, so it reports false at once if the load is not measured.
func (t *testers) awaitRoom(ctx context.Context) bool {
	for t.load != nil && wait.Sleep(ctx, t.load.untilDue()) {
		if t.load.hasRoom() {
			return true
		}
	}
	return false
}

// start runs a test in the background.
func (t *testers) start(test func() error) {
	t.running.Add(1)
	t.group.Go(func() error {
		// The count must fall before the token is sent, or await could wake up, see no free place, and sleep again.
		defer wait.Notify(t.ended)
		defer t.running.Add(-1)
		return test()
	})
}
