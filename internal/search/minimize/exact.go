package minimize

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file reduces a case in virtual time. There the future never changes the past, so whatever follows the violation
// can be cut off for certain. Any other change gives a new history, which shows the bug only with some luck. So the
// trials go to the few and short cases that are the likeliest to fail, each with several seeds.

// Failure is what the failed run of a case has shown. Its times are those of the history.
type Failure struct {
	// At is when the violation had occurred at the latest, or 0 if that is unknown.
	At time.Duration
	// Faults has the steps that had begun by then, in the order in which they did.
	Faults []Fault
}

// Fault is a step as it has happened.
type Fault struct {
	// Index is its place in [Case].Steps.
	Index int
	// Ended is not later than the violation.
	Began, Ended time.Duration
	// Role, unless it is empty, is the role that its randomly chosen node had.
	Role string
}

// Trial runs a case once, and returns nil if it has not failed in the wanted way. Attempt 0 has the seeds of the latest
// case that has failed, and each further attempt has other seeds.
type Trial func(ctx context.Context, c Case, attempt int) (*Failure, error)

// margin is how long the clients continue after a violation, because their clock begins a little after the history's.
const margin = 50 * time.Millisecond

// Cuts returns the cases that have the same history as c up to its violation, and less after it, the smallest first.
// The last one keeps the time limit, because a ramp depends on that, and some violations need time to be confirmed.
func Cuts(c Case, f Failure) (cases []Case) {
	if f.At == 0 {
		return nil
	}
	inTime := c
	inTime.Steps = slices.DeleteFunc(slices.Clone(c.Steps), func(s schedule.Step) bool {
		return !s.DuringStart && s.At > f.At
	})
	if limit := max((f.At + margin).Round(time.Millisecond), minTime); limit < c.TimeLimit {
		cases = append(cases, endAt(inTime, limit))
	}
	if len(inTime.Steps) < len(c.Steps) {
		cases = append(cases, inTime)
	}
	return cases
}

// Shortcuts returns short cases with the faults just before the violation, which together take less time than a cut.
// One of them often fails, and the long way to the violation then never has to be repeated.
func Shortcuts(c Case, f Failure) (cases []Case) {
	const overhead = 2 * time.Second // for the start of a cluster and its final checks
	if f.At >= c.TimeLimit {
		return nil // the damage may have been done at any time
	}
	e := exact{smallest: c, failure: f}
	left := f.At
	for _, candidate := range e.candidates(0) {
		if cost := candidate.TimeLimit + overhead; cost <= left {
			cases = append(cases, candidate)
			left -= cost
		}
	}
	return cases
}

// endAt returns the case with another time limit. Unlike [Until], it changes nothing before that limit.
func endAt(c Case, limit time.Duration) Case {
	smaller := c
	smaller.TimeLimit = limit
	smaller.Steps = nil
	for _, step := range c.Steps {
		if !step.DuringStart {
			step.Duration = min(step.Duration, limit-step.At)
		}
		if step.Duration > 0 {
			smaller.Steps = append(smaller.Steps, step)
		}
	}
	return smaller
}

// exact is the smallest failure so far.
type exact struct {
	smallest Case
	failure  Failure
	trial    Trial
}

// FewestSteps returns the case with the fewest steps that it finds to fail like c, whose run has shown f. After an
// error, such as the end of ctx, the case is the smallest so far.
func FewestSteps(ctx context.Context, c Case, f Failure, trial Trial) (Case, error) {
	e := &exact{smallest: c, failure: f, trial: trial}
	if err := e.findLastNeeded(ctx); err != nil {
		return e.smallest, err
	}
	// A long case is worth more attempts, because it is hardly readable.
	const fewSteps, attemptsForFew, attemptsForMany = 3, 2, 8
	for attempt := 0; attempt < attemptsForFew || attempt < attemptsForMany && len(e.smallest.Steps) > fewSteps; {
		hasFailed, err := e.tryEach(ctx, e.candidates(attempt), attempt)
		if err == nil && !hasFailed && attempt == 0 { // this trial is as long as the case, so the short ones come first
			err = e.dropUnused(ctx)
		}
		if err != nil {
			return e.smallest, err
		}
		attempt++
		if hasFailed {
			attempt = 0
		}
	}
	return e.smallest, nil
}

// try runs a case, which becomes the smallest one if it fails.
func (e *exact) try(ctx context.Context, c Case, attempt int) (bool, error) {
	failure, err := e.trial(ctx, c, attempt)
	if failure == nil {
		return false, err
	}
	e.smallest = c
	e.failure = *failure
	return true, nil
}

// tryEach tries cases until one fails, and then cuts off what follows its violation.
func (e *exact) tryEach(ctx context.Context, cases []Case, attempt int) (bool, error) {
	for _, c := range cases {
		hasFailed, err := e.try(ctx, c, attempt)
		if err != nil {
			return false, err
		}
		if !hasFailed {
			continue
		}
		if cuts := Cuts(c, e.failure); len(cuts) > 0 && len(cuts[0].Steps) < len(c.Steps) {
			_, err = e.try(ctx, cuts[0], 0)
		}
		return true, err
	}
	return false, nil
}

// withOnly returns the smallest case without the steps that are not among some faults.
func (e *exact) withOnly(faults []Fault) Case {
	smaller := e.smallest
	smaller.Steps = nil
	for i, step := range e.smallest.Steps {
		if slices.ContainsFunc(faults, func(f Fault) bool { return f.Index == i }) {
			smaller.Steps = append(smaller.Steps, step)
		}
	}
	return smaller
}

// dropUnused removes the steps that were still waiting for an event or for another step.
func (e *exact) dropUnused(ctx context.Context) (err error) {
	if e.failure.At > 0 && len(e.failure.Faults) < len(e.smallest.Steps) {
		_, err = e.try(ctx, e.withOnly(e.failure.Faults), 0)
	}
	return err
}

// findLastNeeded is for a violation that only the final checks have seen. The damage was done at some earlier time, and
// a test that ends after that time has it too, so a binary search finds it.
func (e *exact) findLastNeeded(ctx context.Context) error {
	for passing := -1; e.failure.At == 0 || e.failure.At >= e.smallest.TimeLimit; {
		faults := e.failure.Faults
		count := (passing + len(faults) + 1) / 2
		if count >= len(faults) {
			return nil
		}
		limit := min(max(faults[count].Began.Truncate(time.Millisecond), minTime), e.smallest.TimeLimit)
		hasFailed, err := e.try(ctx, endAt(e.withOnly(faults[:count]), limit), 0)
		if err != nil {
			return err
		}
		if !hasFailed {
			passing = count
		}
	}
	return nil
}

// candidates returns cases that consist of the faults just before the violation. Each has fewer steps than the smallest
// case so far, or is much shorter. The later attempts also get more of these faults, or leave out one of them.
func (e *exact) candidates(attempt int) (cases []Case) {
	latest := slices.Clone(e.failure.Faults)
	slices.Reverse(latest)
	slices.SortStableFunc(latest, func(a, b Fault) int { return cmp.Compare(b.Ended, a.Ended) })
	add := func(faults []Fault) {
		c := e.replay(faults)
		if len(c.Steps) < len(e.smallest.Steps) || 2*c.TimeLimit < e.smallest.TimeLimit {
			cases = append(cases, c)
		}
	}
	for _, count := range []int{1, 2, 3, 4 << (attempt % 3)} {
		if count <= len(latest) {
			add(latest[:count])
		}
	}
	const maxToThinOut = 8
	if len(latest) <= maxToThinOut {
		for i := range len(latest) - 1 {
			add(slices.Delete(slices.Clone(latest), i, i+1))
		}
	}
	if len(latest) > 4 && len(latest) <= maxToThinOut {
		add(latest[:len(latest)-1])
	}
	return cases
}

// replay returns a case in which some faults happen as they did, but soon after its start.
func (e *exact) replay(faults []Fault) Case {
	const (
		lead = 500 * time.Millisecond // lets the clients write something before the first fault
		// In another history an election may take longer, so an event is awaited earlier, and the test lasts longer.
		earlier, longer = 300 * time.Millisecond, time.Second
	)
	c := e.smallest
	c.Steps = nil
	c.IsUnprepared = true // its history is a new one anyway
	shift := c.TimeLimit
	for _, fault := range faults {
		if !e.smallest.Steps[fault.Index].DuringStart {
			shift = min(shift, fault.Began.Truncate(time.Millisecond))
		}
	}
	shift = max(shift-lead, 0)
	end := e.smallest.TimeLimit
	if e.failure.At > 0 && e.failure.At < end {
		end = e.failure.At.Round(time.Millisecond) + longer
	}
	c.TimeLimit = max(end-shift, 2*lead)
	for _, fault := range faults {
		step := e.smallest.Steps[fault.Index]
		if !step.DuringStart {
			overtime := max(step.At+step.Duration-e.smallest.TimeLimit, 0)
			isCutShort := fault.Ended >= e.failure.At || overtime > 0
			step.At = max(fault.Began.Truncate(time.Millisecond)-shift, 0)
			if step.When != nil {
				step.At = max(step.At-step.Delay-earlier, 0)
			}
			step.At = min(step.At, c.TimeLimit-minStepDuration)
			if room := c.TimeLimit + overtime - step.At; step.Duration > room || isCutShort && e.failure.At > 0 {
				step.Duration = room
			}
			step.Target = cmp.Or(fault.Role, step.Target)
			step.Lane = 0
			step.AfterRecovery = false
		}
		c.Steps = append(c.Steps, step)
	}
	slices.Reverse(c.Steps) // of two steps with the same time, the one that has ended first comes first
	slices.SortStableFunc(c.Steps, func(a, b schedule.Step) int { return cmp.Compare(a.At, b.At) })
	return c
}
