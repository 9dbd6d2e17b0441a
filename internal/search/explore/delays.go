package explore

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// maxDelay is the longest delay that the fault cpu accepts.
const maxDelay = time.Minute

// addDelays lets one kind of goroutine on each node fall behind in some tests, for nearly all of their time. A
// backlog needs time to grow, and does harm only if another fault meets it. The clients get a moment without delays
// first, because the delays can keep every operation from succeeding, and the test would then be undecided.
func (f *faults) addDelays(t *Test, seed uint64) {
	f.dice = newDice(seed, delaysStream)
	longest := f.duration(f.election/2, 4*f.election)
	// The delays begin after a tenth of the test, or with the first fault if that is earlier.
	begin := t.TimeLimit / 10
	for _, other := range t.Schedule.Steps {
		begin = min(begin, other.At)
	}
	step := schedule.Step{
		At:       begin,
		Duration: t.TimeLimit - begin,
		Fault:    "cpu",
		Target:   schedule.All,
		Entry:    f.entry,
		Params:   schedule.Params{"delay": min(longest, maxDelay).String()},
	}
	hasEmergency := slices.ContainsFunc(t.Schedule.Steps, schedule.Step.IsEmergency)
	isPossible := f.system.HidesRaces && !hasEmergency && f.mayAdd(step)
	if isPossible && f.chance(delaysOdds) {
		t.Schedule.Steps = slices.Insert(t.Schedule.Steps, 0, step)
		t.normalizeSchedule()
	}
}
