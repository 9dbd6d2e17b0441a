package clientloop

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/run/clock"
)

// pausePoll is how often the threads look for the end of a pause, and [Loop.Pause] for the end of their operations.
const pausePoll = 5 * time.Millisecond

// watch is the operation whose client keeps a stream open, on which changes also arrive during a pause.
const watch = "watch"

// Pause keeps the threads of [Loop.Start] from beginning operations until Resume, and waits until each has completed
// its present one. It reports false if ctx ends before. Whatever the system does during the pause, no client has seen.
func (l *Loop) Pause(ctx context.Context) bool {
	l.paused.Store(true)
	for l.operating.Load() > 0 {
		if !clock.Sleep(ctx, l.Clock, pausePoll) {
			return false
		}
	}
	return true
}

// Resume ends a pause, if there is one.
func (l *Loop) Resume() {
	if l.paused.Load() {
		l.pauses.Add(1)
		l.paused.Store(false)
	}
}

// enter waits for the end of a pause, and counts the thread as operating. It reports false if ctx ends before.
func (t *thread) enter(ctx context.Context) bool {
	for {
		t.operating.Add(1) // first, so that Pause either sees the thread or is seen by it
		if t.pinned || !t.paused.Load() {
			return true
		}
		t.operating.Add(-1)
		if !clock.Sleep(ctx, t.Clock, pausePoll) {
			return false
		}
	}
}

// mayHaveSeenPause reports whether the client had a watch open during a pause, so that it must be replaced.
func (t *thread) mayHaveSeenPause() bool {
	pauses := t.pauses.Load()
	seen := t.watched && pauses != t.lastPauses
	t.lastPauses = pauses
	return seen
}
