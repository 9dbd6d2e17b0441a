package search

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	// Each measurement of the load admits at most one further test, so that the next measurements show its effect. The
	// interval between them is the start time of a cluster divided by intervalsPerStart, and at least minLoadInterval.
	minLoadInterval   = 125 * time.Millisecond
	intervalsPerStart = 16
	// averagedIntervals is about how far back the average load looks. Tests wait for elections without using a processor.
	averagedIntervals = 5
	// spareShare is the share of the processors below which they have time for a further test.
	spareShare = 0.9
	// Even overloaded processors are idle for a moment when several tests wait. A test that began in each such moment
	// would keep them overloaded. A further test therefore begins only if timers are late for at most maxLateShare of the
	// time, averaged over latePeriod.
	maxLateShare = 0.2
	latePeriod   = 5 * time.Second
)

// testers runs tests side by side: a fixed number in any case, and more while the machine has processor time and memory
// left. With election timeouts of a second a test uses a small part of a processor, and the number of tests decides how
// soon a bug is found. Only one goroutine at a time may admit tests.
type testers struct {
	least int
	// load admits further tests. If it is nil, no more than least run at a time.
	load *load

	group   errgroup.Group
	running atomic.Int64
	// stalled counts the running tests that have stalled.
	stalled atomic.Int64
	// ended receives a token when a test ends.
	ended chan struct{}
}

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
// is fixed, or if memory is short.
func (t *testers) replacements() int64 {
	stalled := t.stalled.Load()
	if stalled == 0 || t.load == nil || t.load.available() < memoryPerTest {
		return 0
	}
	return min(stalled, int64(t.least))
}

// noteStall records whether a test had stalled before, and whether it has now. It is safe for concurrent use.
func (t *testers) noteStall(before, now bool) {
	switch {
	case now && !before:
		t.stalled.Add(1)
	case before && !now:
		t.stalled.Add(-1)
	}
}

// awaitRoom is like [testers.await] for a test that must not disturb the calibration, which runs beside it.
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
		defer wait.Notify(t.ended)
		defer t.running.Add(-1)
		return test()
	})
}

// load measures how much of the machine is in use.
type load struct {
	// busy returns the time for which all processors have worked so far.
	busy func() (time.Duration, error)
	// late returns the time by which timers have been late so far.
	late func() time.Duration
	// available returns the bytes of free memory.
	available func() int64
	// reserve is the memory that must stay free for the checkers of the running tests.
	reserve int64
	// interval is the time between two measurements.
	interval time.Duration

	measured time.Time
	// worked is the result of busy at the last measurement.
	worked time.Duration
	// average is the moving average of the share of the time in which the processors were busy.
	average float64
	// lateBefore is the result of late at the last measurement.
	lateBefore time.Duration
	// lateShare is the moving average of the share of the time in which timers were late.
	lateShare float64
}

// newLoad returns the load for tests whose clusters take some time to start.
func newLoad(
	busy func() (time.Duration, error), late func() time.Duration, available func() int64, start time.Duration,
) *load {
	// [load.hasRoom] gets the same error, and handles it.
	worked, _ := busy()
	return &load{
		busy:       busy,
		late:       late,
		available:  available,
		reserve:    max(memoryPerTest, 2*available()/3),
		interval:   max(minLoadInterval, start/intervalsPerStart),
		measured:   time.Now(),
		worked:     worked,
		lateBefore: late(),
	}
}

// untilDue returns the time until the next measurement.
func (l *load) untilDue() time.Duration { return l.interval - time.Since(l.measured) }

// hasRoom measures the load, and reports whether it allows a further test. It does not if the load is unknown.
func (l *load) hasRoom() bool {
	worked, err := l.busy()
	if err != nil {
		l.measured = time.Now()
		return false
	}
	elapsed := time.Since(l.measured)
	share := float64(worked-l.worked) / float64(elapsed) / float64(runtime.GOMAXPROCS(0))
	l.average = movingAverage(l.average, share, elapsed, averagedIntervals*l.interval)
	late := l.late()
	l.lateShare = movingAverage(l.lateShare, float64(late-l.lateBefore)/float64(elapsed), elapsed, latePeriod)
	l.measured = time.Now()
	l.worked = worked
	l.lateBefore = late
	return max(share, l.average) < spareShare && l.lateShare <= maxLateShare && l.available() > l.reserve
}

// movingAverage updates an average with a sample that covers the elapsed time. The average looks back about one period.
func movingAverage(average, sample float64, elapsed, period time.Duration) float64 {
	weight := min(1, float64(elapsed)/float64(period))
	return average + weight*(sample-average)
}
