package search

import (
	"time"

	"github.com/capsize-raft/capsize/internal/virtual"
)

// timing has all in which a search in virtual time differs from one in real time.
type timing struct {
	// wallClock says that a test lasts as long as its time limit, and that the machine can disturb it.
	wallClock       bool
	calibrationRate float64       // operations per second; 0: as many as the system can
	backlogRate     float64       // see [explore.System]; 0: the throughput of other tests
	minOperations   int           // of a test; 0: the default
	patience        time.Duration // multiplies the limits for a start and a recovery
	shortestTest    time.Duration // no drawn test begins if less than this remains of the budget
	testsPowerAlone bool          // some tests have only power failures
	movesEvery      uint64        // the number of drawn tests for each one with random moves
	absencesAt      []uint64      // the positions of the tests with absences among each [basicEvery] tests

	testsPerRepetition int // the number of other tests for each rule that is repeated
	comparedFailures   int // the number of failed variants that are enough for a comparison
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
	comparedFailures:   16,
}

func timingOf(cluster string) timing {
	if cluster == virtual.Cluster {
		return virtualTime
	}
	return realTime
}
