package explore

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// changeOneOfThree lets some tests of three nodes change their members. The templates need a fourth node, because two
// voters tolerate no further fault. So this step runs alone: it waits until the cluster has recovered from the steps
// before it, and the later ones wait for it in the same way.
func (f *faults) changeOneOfThree(t *Test, fixed Test, seed uint64) {
	f.dice = dice{rand.New(rand.NewPCG(seed, 0x6d656d62657273))} // the rest of the test does not depend on it
	templates := lists.Filter(f.templates, func(c template) bool {
		return c.Least == t.Nodes+1 && c.about.ChangesMembers()
	})
	isAlone := !slices.ContainsFunc(t.Schedule.Steps, schedule.Step.IsEmergency)
	if t.Nodes != 3 || !f.system.AwaitsRecovery || len(templates) == 0 || !isAlone || !f.chance(weights.changeOfThree) {
		return
	}
	step := pick(f.dice, templates).step()
	step.Params = schedule.Params{"voters": "2"}
	step.Entry = f.entry
	step.At = min(f.election, f.timeLimit/10)
	steps := t.Schedule.Steps
	position := pick(f.dice, pauses(steps, f.timeLimit/2))
	if position < len(steps) {
		step.At = steps[position].At
		step.AfterRecovery = position > 0
		steps[position].AfterRecovery = true
	}
	step.Duration = min(f.duration(f.election/2, 3*f.election), f.timeLimit-step.At)
	if fixed.TimeLimit == 0 {
		t.extend(step.Duration + joinElections*f.election)
	}
	t.Schedule.Steps = slices.Insert(steps, position, step)
	t.Schedule = t.Schedule.Expand(schedule.Circumstances{}) // limits the number of steps
}

// pauses returns the positions of the steps before which no fault is active, up to a time. The first is 0.
func pauses(steps []schedule.Step, until time.Duration) []int {
	positions := []int{0}
	for i, step := range steps {
		if step.AfterRecovery && step.At <= until {
			positions = append(positions, i)
		}
	}
	return positions
}

// addJoins gives some removals a step that adds the node, and some learners one that promotes it. These faults have no
// templates, because they need the step before them.
func (f *faults) addJoins(t *Test, seed uint64) {
	if !f.system.AwaitsRecovery { // only a nemesis that waits for its steps knows when a node has been removed
		return
	}
	f.dice = dice{rand.New(rand.NewPCG(seed, 0x6a6f696e73))} // the rest of the test does not depend on it
	steps := t.Schedule.Steps
	for i := 0; i < len(steps); i++ { // it also visits the steps that it inserts
		before := steps[i]
		step, follows := f.sequelOf(before)
		if !follows || before.When != nil || before.Duration < f.election/4 {
			continue
		}
		step.At = before.At + f.duration(before.Duration/8, before.Duration/2)
		next := i + 1
		for next < len(steps) && steps[next].At <= step.At && !steps[next].AfterRecovery {
			next++
		}
		if next < len(steps) {
			step.At = min(step.At, steps[next].At)
		}
		step.Duration = min(before.Duration+f.duration(f.election/4, 2*f.election), t.TimeLimit-step.At)
		step.Entry = before.Entry
		if step.Duration > 0 {
			steps = slices.Insert(steps, next, step)
		}
	}
	t.Schedule.Steps = steps
	t.Schedule = t.Schedule.Expand(schedule.Circumstances{}) // limits the number of steps
}

// sequelOf draws the step that continues a change of the members, without its time, and reports whether there is one.
func (f *faults) sequelOf(before schedule.Step) (step schedule.Step, follows bool) {
	offersTarget := before.About().OffersTarget
	if offersTarget == nil {
		return step, false
	}
	target := offersTarget(before.Params)
	var choices []schedule.Step
	switch {
	case target == schedule.Removed && f.chance(weights.join):
		if f.chance(weights.joinAsLearner) {
			choices = append(choices, schedule.Step{Fault: "add", Params: schedule.Params{"as": "learner"}})
		}
		choices = append(choices, schedule.Step{Fault: "add", Params: schedule.Params{"as": "voter"}})
	case target == schedule.Learner && f.chance(weights.promotion):
		choices = append(choices, schedule.Step{Fault: "promote", Params: schedule.Params{}})
	}
	choices = lists.Filter(choices, f.permits)
	if len(choices) == 0 {
		return step, false
	}
	step = choices[0]
	step.Target = target
	if slices.Contains(f.nodes, before.Target) {
		step.Target = before.Target
	}
	if voters := before.Params["voters"]; voters != "" {
		step.Params["voters"] = voters
	}
	return step, true
}

// permits reports whether the user allows the fault of a step, and the system can take the step.
func (f *faults) permits(step schedule.Step) bool {
	return slices.Contains(f.allowed, step.Fault) && f.works(templateOf(step))
}
