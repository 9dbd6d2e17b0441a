package search

import (
	"runtime"
	"time"

	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/base/sizes"
)

const (
	// Each measurement of the load admits at most one further test, so that the next measurements show its effect. The
	// interval between them is the start time of a cluster divided by intervalsPerStart, and at least minLoadInterval.
	minLoadInterval   = 125 * time.Millisecond
	intervalsPerStart = 16
	// averagedIntervals is about how far back the average load looks. One interval would not do, because a test that
	// waits for an election uses no processor for a while.
	averagedIntervals = 5
	// A further test begins only while the processors are busy for less than maxBusyShare of the time. A higher value
	// would leave them no room for that test, and a lower one would leave them idle.
	maxBusyShare = 0.9
	// Even overloaded processors are idle for a moment when several tests wait. A test that began in each such moment
	// would keep them overloaded. A further test therefore begins only if timers are late for at most maxLateShare of the
	// time, averaged over latePeriod.
	maxLateShare = 0.2
	latePeriod   = 5 * time.Second
)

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

	// measuredAt is the time of the last measurement.
	measuredAt time.Time
	// busyBefore is the result of busy at the last measurement.
	busyBefore time.Duration
	// busyShare is the moving average of the share of the time in which the processors were busy.
	busyShare float64
	// lateBefore is the result of late at the last measurement.
	lateBefore time.Duration
	// lateShare is the moving average of the share of the time in which timers were late.
	lateShare float64
}

// newLoad begins to measure the load. startDuration is the time that a cluster takes to start, and the other arguments
// become the fields of the same names.
func newLoad(
	busy func() (time.Duration, error), late func() time.Duration, available func() int64, startDuration time.Duration,
) *load {
	// An error is ignored here, because [load.hasRoom] calls busy again, and admits no test if that fails.
	worked, _ := busy()
	// Further tests may take only a third of the free memory, because a measurement does not show what the checkers of
	// the running tests will need later.
	reserve := max(memoryPerTest, 2*available()/3)
	return &load{
		busy:       busy,
		late:       late,
		available:  available,
		reserve:    reserve,
		interval:   max(minLoadInterval, startDuration/intervalsPerStart),
		measuredAt: time.Now(),
		busyBefore: worked,
		lateBefore: late(),
	}
}

// untilDue returns the time until the next measurement.
func (l *load) untilDue() time.Duration { return l.interval - time.Since(l.measuredAt) }

// hasRoom takes a measurement, updates the averages, and reports whether the load allows a further test. It returns
// false if the load cannot be measured.
func (l *load) hasRoom() bool {
	worked, err := l.busy()
	if err != nil {
		l.measuredAt = time.Now()
		return false
	}
	elapsed := time.Since(l.measuredAt)
	share := float64(worked-l.busyBefore) / float64(elapsed) / float64(runtime.GOMAXPROCS(0))
	l.busyShare = movingAverage(l.busyShare, share, elapsed, averagedIntervals*l.interval)
	late := l.late()
	l.lateShare = movingAverage(l.lateShare, float64(late-l.lateBefore)/float64(elapsed), elapsed, latePeriod)
	l.measuredAt = time.Now()
	l.busyBefore = worked
	l.lateBefore = late
	hasSpareTime := max(share, l.busyShare) < maxBusyShare
	areTimersPunctual := l.lateShare <= maxLateShare
	return hasSpareTime && areTimersPunctual && l.available() > l.reserve
}

// movingAverage updates an average with a sample that covers the elapsed time. The average looks back about one period.
func movingAverage(average, sample float64, elapsed, period time.Duration) float64 {
	weight := min(1, float64(elapsed)/float64(period))
	return average + weight*(sample-average)
}

// memoryPerTest estimates the bytes that seven nodes, their agents and the history of a short test need.
const memoryPerTest = 1 << 30

// checkMemoryLimit returns the value of --check-memory for a number of concurrent tests. It is at least the usual
// limit, unless the container has little memory. In that case half of the free memory is left to the nodes.
func checkMemoryLimit(usual sizes.Bytes, tests int) sizes.Bytes {
	const (
		// limitPerTest is the part of memoryPerTest that is granted to the checks. The rest is for the nodes.
		limitPerTest = memoryPerTest / 2
		// minLimit keeps a nearly full container from leaving the checks too little memory to reach a verdict.
		minLimit = 256 << 20
	)
	limit := max(usual, sizes.Bytes(tests)*limitPerTest)
	if free := memory.InCgroup(); free > 0 {
		limit = min(limit, sizes.Bytes(max(minLimit, free/2)))
	}
	return limit
}

// concurrentTests returns how many tests this machine has the memory for, up to perProcessor for each processor.
// If the free memory is unknown, it returns one test for each processor.
func concurrentTests(perProcessor int) int {
	available := memory.Available()
	if available == 0 {
		return runtime.GOMAXPROCS(0)
	}
	return max(1, min(perProcessor*runtime.GOMAXPROCS(0), int(available/memoryPerTest)))
}
