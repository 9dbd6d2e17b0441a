package explore

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// maxDelay is the longest delay that the fault accepts.
const maxDelay = time.Minute

// The delays begin after one part in undelayedShare of a test, or with its first fault if that is earlier.
const undelayedShare = 10

// addDelays lets one kind of goroutine on each node fall behind in some tests, for nearly all of their time. A
// backlog needs time to grow, and does harm only if another fault meets it. The clients get a moment without delays
// first, because the delays can keep every operation from succeeding, and the test would then be undecided.
func (f *faults) addDelays(t *Test, seed uint64) {
	f.dice = dice{rand.New(rand.NewPCG(seed, 0x64656c617973))} // the rest of the test does not depend on it
	longest := f.duration(f.election/2, 4*f.election)
	begin := t.TimeLimit / undelayedShare
	for _, other := range t.Schedule.Steps {
		begin = min(begin, other.At)
	}
	step := schedule.Step{
		At: begin, Duration: t.TimeLimit - begin, Fault: "cpu", Target: schedule.All, Entry: f.entry,
		Params: schedule.Params{"delay": min(longest, maxDelay).String()},
	}
	runsAlone := slices.ContainsFunc(t.Schedule.Steps, schedule.Step.IsEmergency)
	if f.system.HidesRaces && !runsAlone && f.permits(step) && f.chance(weights.delays) {
		t.Schedule.Steps = slices.Insert(t.Schedule.Steps, 0, step)
		t.Schedule = t.Schedule.Expand(schedule.Circumstances{}) // limits the number of steps
	}
}
