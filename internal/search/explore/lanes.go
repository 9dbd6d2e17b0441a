package explore

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A lane repeats up to maxFaultsOfLane faults, each in up to maxVariantsOfFault variants. With more, each
// variant would get fewer attempts.
const (
	maxFaultsOfLane    = 3
	maxVariantsOfFault = 2
)

// These are in election times.
const (
	// maxUnusualElections bounds a duration or a gap that ignores the pace of its lane. A longer one would leave the
	// lane no time for further steps.
	maxUnusualElections = 16
	// minElectionsAwaitingLeader is the least duration of a step that ends at the next election. With less, the step
	// would more often be over before that election.
	minElectionsAwaitingLeader = 3
)

// lane returns steps that follow one another during the present phase. They repeat a few templates at a pace of their
// own, since a bug that needs a fault at the right moment needs many attempts. If number is above maxTimedLanes, each
// step waits for an event, and events must not be empty.
func (f *faults) lane(number int, main group, events []Event) (steps []schedule.Step) {
	var when, until *schedule.Trigger
	maxSteps := maxTimedSteps
	isTriggered := number > maxTimedLanes
	if isTriggered {
		when = f.event(events)
		maxSteps = maxTriggeredSteps
	}
	if f.chance(endAtEventOdds) && len(events) > 0 {
		until = f.event(events)
	}
	templates := f.laneTemplates(main, when)

	// Both ranges reach from well below an election time to above it. So in some lanes a fault ends, or the next one
	// begins, before the cluster has replaced its leader, and in other lanes only afterwards.
	usualDuration := f.duration(f.election/4, 4*f.election)
	usualGap := f.duration(f.election/16, 2*f.election)
	if f.isDense {
		usualDuration = f.duration(f.election/8, 3*f.election/2)
		usualGap = f.duration(f.election/4, f.election)
	}

	// A longer delay would let the cluster finish what the event has begun.
	maxDelayAfterEvent := f.election / 2

	// The first step begins within the first quarter of the phase, so that a lane with long gaps has steps too.
	at := f.phaseStart + f.duration(time.Millisecond, min(usualGap, (f.phaseEnd-f.phaseStart)/4))
	for at < f.phaseEnd && len(steps) < maxSteps {
		c := f.dice.pick(templates)
		step := c.step()
		step.At = at
		step.Duration = min(f.durationOf(c, f.durationNear(usualDuration)), f.phaseEnd-at)
		step.When = when
		step.Until = until
		if isTriggered && f.chance(delayAfterEventOdds) {
			step.Delay = f.duration(time.Millisecond, maxDelayAfterEvent)
		}
		step.Entry = f.entry
		step.Lane = number
		steps = append(steps, step)
		at += step.Duration + f.durationNear(usualGap)
	}
	return steps
}

// laneTemplates draws the templates that a lane repeats. The first fault belongs to the main group, and the others may
// belong to any group of the phase. when is the event for which the steps wait, or nil.
func (f *faults) laneTemplates(main group, when *schedule.Trigger) (templates []template) {
	for i := range 1 + f.IntN(maxFaultsOfLane) {
		g := main
		if i > 0 && f.chance(otherGroupOdds) {
			g = f.dice.pick(f.groups)
		}
		possible := lists.Filter(f.dice.pick(g), func(c template) bool { return c.Least <= len(f.nodes) })
		for range 1 + f.IntN(maxVariantsOfFault) {
			templates = append(templates, f.vary(f.dice.pick(possible), when))
		}
	}
	return templates
}

// durationNear usually draws a duration between half and twice the usual one. Sometimes it ignores the usual one, and
// draws from a much wider range.
func (f *faults) durationNear(usual time.Duration) time.Duration {
	if f.chance(unusualTimeOdds) && !f.isDense {
		return f.duration(time.Millisecond, min(maxUnusualElections*f.election, f.timeLimit/2))
	}
	return f.duration(usual/2, 2*usual)
}

// durationOf returns the duration of a template's step, given the usual one. Some steps that interrupt a process last
// at most an election time instead, so that the node is back before it is missed.
func (f *faults) durationOf(c template, usual time.Duration) time.Duration {
	interruptsProcess := c.about.Effect.Process != histories.ProcessRuns && !c.about.ChangesMembers()
	switch {
	case interruptsProcess && f.chance(quickRestartOdds):
		return f.duration(time.Millisecond, f.election)
	case c.about.EndsAtElection:
		return max(usual, minElectionsAwaitingLeader*f.election)
	}
	return usual
}
