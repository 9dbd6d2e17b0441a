package subject

import (
	"time"

	"github.com/capsize-raft/capsize/internal/virtual"
)

// Timing holds the parameters that differ between a search in virtual time and one in real time.
type Timing struct {
	// WallClock says that a test lasts as long as its time limit, and that the machine can disturb it.
	WallClock bool
	// calibrationRate is in operations per second. With 0 the system gets as many as it can serve.
	calibrationRate float64
	// BacklogRate is the rate at which a node misses operations. With 0 it is the throughput of other tests.
	BacklogRate float64
	// minOperations is the least number of operations in a test, or 0 for the default.
	minOperations int
	// limitFactor multiplies the timeouts for a start and a recovery.
	limitFactor int
	// ShortestTest is the least remaining budget with which a drawn test still begins.
	ShortestTest time.Duration
	// TestsPowerAlone is true if some tests have only power failures.
	TestsPowerAlone bool
	// MovesEvery is the number of drawn tests for each one with random moves.
	MovesEvery uint64
	// AbsencesAt has the positions of the tests with an absent node among each [BasicEvery] tests.
	AbsencesAt []uint64

	// TestsPerRepetition is the number of other tests for each rule that is repeated.
	TestsPerRepetition int
	// TestsPerDiskError is the number of other tests for each one in which a single operation of a disk fails.
	TestsPerDiskError int
	// ComparedFailures is the number of failed variants that suffice for a comparison.
	ComparedFailures int
}

var realTime = Timing{
	WallClock:    true,
	limitFactor:  1,
	ShortestTest: time.Second,
	// The processors limit the number of tests, and requests take most of their time.
	minOperations: 100,
	// Random moves never wait in vain and send few requests, so they have the most elections for their cost.
	MovesEvery: 2,
	// The scripts leave a short search the time for only a few drawn tests.
	AbsencesAt: []uint64{2, 5},
	// A rule takes about as long as another test.
	TestsPerRepetition: 8,
	TestsPerDiskError:  6,
	ComparedFailures:   5,
}

var virtualTime = Timing{
	ShortestTest: 100 * time.Millisecond,
	// A system is never too slow, but each operation takes the processor from further faults.
	calibrationRate: 50,
	BacklogRate:     1000,
	// Few operations leave more processor time to faults, and logs that differ in only a few entries have bugs of their
	// own.
	minOperations: 50,
	// TCP doubles the pauses between its retries during a partition, so after the partition a connection can stay silent
	// for as long as the partition has lasted. Real time needs no factor, because its proxies deliver at once.
	limitFactor: 3,
	// Nothing else reveals a missing fsync, and only one drawn fault in fifty is a power failure. In real time the rounds
	// have more of them.
	TestsPowerAlone: true,
	MovesEvery:      BasicEvery,
	AbsencesAt:      []uint64{5, 6},
	// A rule has few requests, so it takes less than half of the time of another test.
	TestsPerRepetition: 3,
	TestsPerDiskError:  2,
	ComparedFailures:   16,
}

// TimingOf returns the parameters for a kind of cluster.
func TimingOf(cluster string) Timing {
	if cluster == virtual.Cluster {
		return virtualTime
	}
	return realTime
}
