package search

import (
	"time"

	"github.com/capsize-raft/capsize/internal/virtual"
)

// timing holds the parameters that differ between a search in virtual time and one in real time.
type timing struct {
	// wallClock says that a test lasts as long as its time limit, and that the machine can disturb it.
	wallClock bool
	// calibrationRate is in operations per second. With 0 the system gets as many as it can serve.
	calibrationRate float64
	// backlogRate is the rate at which a node misses operations. With 0 it is the throughput of other tests.
	backlogRate float64
	// minOperations is the least number of operations in a test, or 0 for the default.
	minOperations int
	// patience multiplies the timeouts for a start and a recovery.
	patience time.Duration
	// No drawn test begins if less than shortestTest remains of the budget.
	shortestTest time.Duration
	// testsPowerAlone is true if some tests have only power failures.
	testsPowerAlone bool
	// One in movesEvery drawn tests has random moves.
	movesEvery uint64
	// absencesAt has the positions of the tests with an absent node among each [basicEvery] tests.
	absencesAt []uint64

	// testsPerRepetition is the number of other tests for each rule that is repeated.
	testsPerRepetition int
	// testsPerDiskError is the number of other tests for each one in which a single operation of a disk fails.
	testsPerDiskError int
	// comparedFailures is the number of failed variants that suffice for a comparison.
	comparedFailures int
}

var realTime = timing{
	wallClock:    true,
	patience:     1,
	shortestTest: time.Second,
	// The processors limit the number of tests, and requests take most of their time.
	minOperations: 100,
	// Random moves never wait in vain and send few requests, so they have the most elections for their cost.
	movesEvery: 2,
	// The scripts leave a short search the time for only a few drawn tests.
	absencesAt: []uint64{2, 5},
	// A rule takes about as long as another test.
	testsPerRepetition: 8,
	testsPerDiskError:  6,
	comparedFailures:   5,
}

var virtualTime = timing{
	shortestTest: 100 * time.Millisecond,
	// A system is never too slow, but each operation takes the processor from further faults.
	calibrationRate: 50,
	backlogRate:     1000,
	// This is low for the same reason, and because logs that differ in only a few entries have bugs of their own.
	minOperations: 50,
	// TCP doubles its pauses during a partition, so a connection can stay silent for as long again after it. The proxies
	// of a local cluster deliver at once.
	patience: 3,
	// Nothing else reveals a missing fsync, and only one drawn fault in fifty is a power failure. In real time the rounds
	// have more of them.
	testsPowerAlone: true,
	movesEvery:      basicEvery,
	absencesAt:      []uint64{5, 6},
	// A rule has few requests, so it takes less than half of the time of another test.
	testsPerRepetition: 3,
	testsPerDiskError:  2,
	comparedFailures:   16,
}

func timingOf(cluster string) timing {
	if cluster == virtual.Cluster {
		return virtualTime
	}
	return realTime
}
