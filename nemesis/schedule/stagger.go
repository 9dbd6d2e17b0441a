package schedule

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// staggered returns steps that begin with each named entry alone, and continue with all entries side by side. If they
// all began at once, the kill of the leader could, for example, waste the only clock pause of a short run. It reports
// false if the time is too short to give each entry a turn.
func (r RandomSteps) staggered(seed uint64, number int, named []string, o options) (steps []Step, fits bool) {
	random := rand.New(rand.NewPCG(seed, uint64(number)+3<<32))
	o.from, o.until = o.window()
	// A scenario that ends with the clients has its turn at the end.
	for _, scenario := range scenarios {
		if scenario.Last && slices.Contains(named, scenario.Name) {
			steps = append(steps, scenario.steps(random, o)...)
			named = Without(named, []string{scenario.Name})
			r.From = Without(r.From, []string{scenario.Name})
		}
	}
	for _, last := range steps {
		o.until = min(o.until, last.At)
	}

	timeForEach := (o.until - o.from) / time.Duration(max(1, len(named)))
	if timeForEach < minInterval {
		return nil, false
	}
	// In a short run, a third of the time remains for faults that overlap.
	turn := min(max(2*timeForEach/3, minInterval), 3*o.interval/2)
	// The last third of a turn has no fault, so that the cluster can elect a leader.
	rest := (turn / 3).Truncate(grain)
	for i, entry := range named {
		own := o
		own.until -= rest + turn*time.Duration(len(named)-1-i)
		first := firstSteps(entry, random, own)
		if len(first) == 1 {
			first[0].Duration = min(first[0].Duration, max(grain, 2*rest))
			// In a common lane, a step waits if the one before it heals later than planned.
			first[0].Lane = number*maxOverlap + 1
		}
		for _, step := range first {
			o.from = max(o.from, step.At+step.Duration+rest)
		}
		steps = append(steps, first...)
	}
	o.spacing = (o.interval / 3).Truncate(grain)
	return append(steps, r.sideBySide(seed, number, o)...), true
}

// firstSteps returns the steps with which an entry begins. That is one step for a fault or a group. For a scenario, it
// is the steps until none of them is active, because steps that overlap depend on each other.
func firstSteps(entry string, random *rand.Rand, o options) []Step {
	if scenario, known := scenarioNamed(entry); known {
		steps := scenario.steps(random, o)
		slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
		var end time.Duration
		for i, step := range steps {
			if i > 0 && step.At >= end {
				return steps[:i]
			}
			end = max(end, step.At+step.Duration)
		}
		return steps
	}

	// A group such as kill begins with the fault that has its name, if that is possible.
	o.faults = []string{entry}
	if len(templatesFor(o)) == 0 {
		o.faults = FaultsIn(entry)
	}
	step, found := newStepQueue(random, templatesFor(o)).next(random, func(Step) bool { return true })
	if !found {
		return nil
	}
	step.At = o.from.Round(grain)
	step.Duration = max(grain, randomDuration(random, o.interval/2, o.interval))
	step.Entry = entry
	return []Step{step}
}
