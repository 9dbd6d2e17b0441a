package minimize

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// These are the lower bounds of a case. With less time or load a run tests nothing.
const (
	minTime         = 100 * time.Millisecond
	minStepDuration = 10 * time.Millisecond
	minRate         = 1 // in operations per second
)

// These are the shares that the passes try, with the largest reduction first, because it saves the most trials if it
// works. The last share of each list decides how close a case gets to its minimum. Each further one costs a trial
// whenever the pass makes no progress.
var (
	// keptTimeShares are the shares of the time limit that remain.
	keptTimeShares = []float64{0.25, 0.5, 0.75, 0.9}
	// removedLeadShares are the shares of the time before the first step that are removed.
	removedLeadShares = []float64{0.75, 0.5}
	// keptRateShares are the shares of the rate that remain.
	keptRateShares = []float64{0.1, 0.5, 0.8}
)

// A pass returns the candidates that are smaller than a case in one respect, in the order in which to try them. Each
// must have a smaller [Case.size], or [applyPass] might not end.
type pass func(Case) []Case

// finalPasses follow the passes that remove steps and time, because a short case with few steps makes their trials
// fewer and faster.
var finalPasses = []pass{shorterSteps, fewerClients, fewerKeys, lowerRates, fewerNodes}

// withLessTime returns the case with earlier time limits, the earliest first.
func withLessTime(c Case) (cases []Case) {
	for _, share := range keptTimeShares {
		limit := time.Duration(share * float64(c.TimeLimit)).Round(time.Millisecond)
		if limit >= minTime {
			cases = append(cases, Until(c, limit))
		}
	}
	return cases
}

// Until returns the case with an earlier time limit. Steps that would begin after it are removed, and the others end by
// then. A step that outlasted the old limit moves with the limit, and outlasts the new one by as much.
func Until(c Case, limit time.Duration) Case {
	smaller := c
	smaller.TimeLimit = limit
	smaller.Steps = nil
	for _, step := range c.Steps {
		if step.DuringStart {
			// The time limit does not apply to such a step.
			smaller.Steps = append(smaller.Steps, step)
			continue
		}
		if over := step.At + step.Duration - c.TimeLimit; over > 0 {
			step.At = max(0, step.At-(c.TimeLimit-limit))
			step.Duration = limit + over - step.At
			smaller.Steps = append(smaller.Steps, step)
			continue
		}
		// A step is removed if the limit cuts it to less than minStepDuration, but not if it was that short before.
		shortest := min(step.Duration, minStepDuration)
		step.Duration = min(step.Duration, limit-step.At)
		if step.Duration >= shortest {
			smaller.Steps = append(smaller.Steps, step)
		}
	}
	slices.SortStableFunc(smaller.Steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	return smaller
}

// withoutSteps returns the case without half of the steps, without a quarter, and so on, down to single steps.
func withoutSteps(c Case) (cases []Case) {
	for size := (len(c.Steps) + 1) / 2; size > 0; size /= 2 {
		for from := 0; from < len(c.Steps); from += size {
			smaller := c
			smaller.Steps = slices.Delete(slices.Clone(c.Steps), from, min(from+size, len(c.Steps)))
			cases = append(cases, smaller)
		}
	}
	return cases
}

// withEarlierSteps returns the case without a part of the time before its first step, which [withLessTime] cannot
// remove.
//
// The step never moves before minTime. Otherwise each client would have time for only one operation before it, and the
// case could keep several clients just because one of them begins with a write.
func withEarlierSteps(c Case) (cases []Case) {
	if len(c.Steps) == 0 {
		return nil
	}
	// A shift of less than minShift is not worth a trial.
	const minShift = 10 * time.Millisecond
	first := slices.MinFunc(c.Steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	for _, share := range removedLeadShares {
		removed := time.Duration(share * float64(first.At)).Round(time.Millisecond)
		remaining := min(first.At, c.TimeLimit) - removed
		if removed < minShift || remaining < minTime {
			continue
		}
		smaller := c
		smaller.TimeLimit -= removed
		smaller.Steps = slices.Clone(c.Steps)
		for i := range smaller.Steps {
			smaller.Steps[i].At -= removed
		}
		cases = append(cases, smaller)
	}
	return cases
}

// shorterSteps returns a candidate for each step that is long enough, in which that step lasts half as long.
func shorterSteps(c Case) (cases []Case) {
	for i, step := range c.Steps {
		if half := (step.Duration / 2).Round(time.Millisecond); half >= minStepDuration {
			smaller := c
			smaller.Steps = slices.Clone(c.Steps)
			smaller.Steps[i].Duration = half
			cases = append(cases, smaller)
		}
	}
	return cases
}

// fewerClients returns the case with fewer clients.
func fewerClients(c Case) []Case {
	return fewer(c, c.Concurrency, func(smaller *Case, n int) { smaller.Concurrency = n })
}

// fewerKeys returns the case with fewer keys.
func fewerKeys(c Case) []Case {
	return fewer(c, c.Keys, func(smaller *Case, n int) { smaller.Keys = n })
}

// fewer returns copies of the case with smaller values of one count. current is its present value, and set stores a new
// one. The values 1 and 2 come first, because they often suffice. A small count can give the same candidate twice.
func fewer(c Case, current int, set func(smaller *Case, n int)) (cases []Case) {
	for _, n := range []int{1, 2, current / 2, current - 1} {
		if n >= 1 && n < current {
			smaller := c
			set(&smaller, n)
			cases = append(cases, smaller)
		}
	}
	return cases
}

// lowerRates returns the case with lower rates, the lowest first. A case without a limit on its rate has no such
// candidates.
func lowerRates(c Case) (cases []Case) {
	for _, share := range keptRateShares {
		if rate := share * c.Rate; rate >= minRate {
			smaller := c
			smaller.Rate = rate
			cases = append(cases, smaller)
		}
	}
	return cases
}
