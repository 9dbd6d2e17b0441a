package subject

import (
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
)

// Timing holds the parameters that differ between a search in virtual time and one in real time.
type Timing struct {
	// WallClock says that a test lasts as long as its time limit, and that the machine can disturb it.
	WallClock bool
	// calibrationRate is the number of operations per second in the calibration. If it is 0, the system gets as many as
	// it can serve.
	calibrationRate float64
	// BacklogRate is the number of operations per second in a test that fills the logs, for example while a node is
	// absent. If it is 0, such a test uses the same throughput as the others.
	BacklogRate float64
	// minOperations is the least number of operations in a test, or 0 for the default.
	minOperations int
	// limitFactor multiplies the timeouts for a start and a recovery.
	limitFactor int
	// ShortestTest is the time that must remain of the budget, beyond the overhead of a test, for another test to begin.
	ShortestTest time.Duration
	// TestsPowerAlone is true if some tests have only power failures.
	TestsPowerAlone bool
	// MovesEvery says that one in this many drawn tests plays random moves. It must be positive.
	MovesEvery uint64
	// AbsencesAt says which drawn tests have an absent node. Its values are remainders of [Subject.DrawnTests] divided by
	// [BasicEvery], in increasing order, and there must be at least one. Package drawn reserves other remainders for
	// other kinds of tests, so a change must take those into account.
	AbsencesAt []uint64

	// ComparedFailures is the number of failed tests that the search wants to compare with passed ones, in order to
	// explain a failure. A higher value leaves fewer coincidences in the explanation, but delays the report.
	ComparedFailures int
}

// realTime applies to clusters of real processes. Their tests are slow, so it spends few of them on comparisons.
var realTime = Timing{
	WallClock:    true,
	limitFactor:  1,
	ShortestTest: time.Second,
	// Requests take most of the processor time, which limits the number of tests, so a test needs only a few of them.
	minOperations: 100,
	// Random moves never wait in vain and send few requests, so they cause the most elections for their cost.
	MovesEvery: 2,
	// The first absence comes early, because the scripts leave a short search the time for only a few drawn tests.
	AbsencesAt:       []uint64{2, 5},
	ComparedFailures: 5,
}

// virtualTime applies to simulations, whose tests cost only processor time.
var virtualTime = Timing{
	ShortestTest: 100 * time.Millisecond,
	// A simulated system can serve any rate, but each operation costs processor time that is better spent on faults.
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
	TestsPowerAlone:  true,
	MovesEvery:       BasicEvery,
	AbsencesAt:       []uint64{5, 6},
	ComparedFailures: 16,
}

// TimingOf returns the parameters for a kind of cluster.
func TimingOf(cluster string) Timing {
	if cluster == plans.Virtual {
		return virtualTime
	}
	return realTime
}
