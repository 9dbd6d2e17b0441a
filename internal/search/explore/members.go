package explore

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// changeOneOfThree lets some tests of three nodes change their members. Such a change usually needs a fourth node,
// because two voters tolerate no further fault. So this step runs alone: it waits until the cluster has recovered from
// the steps before it, and the later ones wait for it in the same way. It replaces f.dice.
func (f *faults) changeOneOfThree(t *Test, fixed Test, seed uint64) {
	f.dice = newDice(seed, membersStream)
	templates := lists.Filter(f.templates, func(c template) bool {
		return c.Least == t.Nodes+1 && c.about.ChangesMembers()
	})
	hasEmergency := slices.ContainsFunc(t.Schedule.Steps, schedule.Step.IsEmergency)
	canRunAlone := f.system.AwaitsRecovery && !hasEmergency
	isPossible := t.Nodes == fewestNodesWithMinority && len(templates) > 0 && canRunAlone
	if !isPossible || !f.chance(changeOfThreeOdds) {
		return
	}
	step := f.dice.pick(templates).step()
	// The step may leave the cluster with two voters.
	step.Params = schedule.Params{"voters": "2"}
	step.Entry = f.entry
	// In a test without other steps, the clients get a short time to write before the change.
	step.At = min(f.election, f.timeLimit/10)

	// The step takes the place of a round in the first half of the test, which then has to wait for it.
	steps := t.Schedule.Steps
	position := f.dice.pick(roundStarts(steps, f.timeLimit/2))
	if position < len(steps) {
		step.At = steps[position].At
		step.AfterRecovery = position > 0
		steps[position].AfterRecovery = true
	}
	// The range lets the change be undone before or after an election. A longer step would hold up all other faults.
	minDuration, maxDuration := f.election/2, 3*f.election
	step.Duration = min(f.duration(minDuration, maxDuration), f.timeLimit-step.At)
	if fixed.TimeLimit == 0 {
		t.extend(step.Duration + joinElections*f.election)
	}
	t.Schedule.Steps = slices.Insert(t.Schedule.Steps, position, step)
	t.normalizeSchedule()
}

// roundStarts returns the positions of the steps before which no fault is active: position 0, and the position of each
// step that waits for a recovery and begins no later than until.
func roundStarts(steps []schedule.Step, until time.Duration) []int {
	positions := []int{0}
	for i, step := range steps {
		if step.AfterRecovery && step.At <= until {
			positions = append(positions, i)
		}
	}
	return positions
}

// addJoins follows some removals of a node with a step that adds it again, and some additions of a learner with a step
// that promotes it. These faults have no templates, because they need the step before them. It may replace f.dice.
func (f *faults) addJoins(t *Test, seed uint64) {
	if !f.system.AwaitsRecovery {
		// Only a nemesis that waits for its steps knows when a node has been removed.
		return
	}
	f.dice = newDice(seed, joinsStream)
	steps := t.Schedule.Steps
	// During a step that is shorter than minDuration, the cluster has little time to finish its change.
	minDuration := f.election / 4
	// The new step is longer than the step before it, so that other faults can meet the node in its new role.
	minExtension, maxExtension := f.election/4, 2*f.election
	// The loop also visits the steps that it inserts, so that a node which joins as a learner can be promoted.
	for i := 0; i < len(steps); i++ {
		before := steps[i]
		step, follows := f.sequelOf(before)
		waitsForEvent := before.When != nil
		isTooShort := before.Duration < minDuration
		if !follows || waitsForEvent || isTooShort {
			continue
		}
		// The new step begins in the first half of the step before it, and outlasts it unless the test ends first.
		step.At = before.At + f.duration(before.Duration/8, before.Duration/2)
		position := positionInRound(steps, i, step.At)
		if position < len(steps) {
			step.At = min(step.At, steps[position].At)
		}
		step.Duration = min(before.Duration+f.duration(minExtension, maxExtension), t.TimeLimit-step.At)
		step.Entry = before.Entry
		if step.Duration > 0 {
			steps = slices.Insert(steps, position, step)
		}
	}
	t.Schedule.Steps = steps
	t.normalizeSchedule()
}

// positionInRound returns where to insert a step that begins at the given time and follows steps[after]. The position
// keeps the steps sorted by time, but is never beyond the end of the round of steps[after].
func positionInRound(steps []schedule.Step, after int, at time.Duration) int {
	position := after + 1
	for position < len(steps) && steps[position].At <= at && !steps[position].AfterRecovery {
		position++
	}
	return position
}

// sequelOf draws the step that continues a change of the members, without its time, and reports whether there is one.
func (f *faults) sequelOf(before schedule.Step) (step schedule.Step, follows bool) {
	offersTarget := before.About().OffersTarget
	if offersTarget == nil {
		return step, false
	}
	target := offersTarget(before.Params)
	// The choices are in the order of preference, and the first one that is permitted is taken.
	var choices []schedule.Step
	switch {
	case target == schedule.Removed && f.chance(joinOdds):
		if f.chance(joinAsLearnerOdds) {
			choices = append(choices, schedule.Step{Fault: "add", Params: schedule.Params{"as": "learner"}})
		}
		choices = append(choices, schedule.Step{Fault: "add", Params: schedule.Params{"as": "voter"}})
	case target == schedule.Learner && f.chance(promotionOdds):
		choices = append(choices, schedule.Step{Fault: "promote", Params: schedule.Params{}})
	}
	choices = lists.Filter(choices, f.mayAdd)
	if len(choices) == 0 {
		return step, false
	}
	step = choices[0]
	step.Target = target
	if slices.Contains(f.nodes, before.Target) {
		// A name is more exact than a role, which several nodes may have.
		step.Target = before.Target
	}
	if voters := before.Params["voters"]; voters != "" {
		// Both steps must accept the same number of voters, which may be below the default.
		step.Params["voters"] = voters
	}
	return step, true
}

// mayAdd reports whether a step of any fault may be added to the schedule: the user must allow the fault, and the
// system must be able to take the step.
func (f *faults) mayAdd(step schedule.Step) bool {
	return slices.Contains(f.allowed, step.Fault) && f.works(templateOf(step))
}
