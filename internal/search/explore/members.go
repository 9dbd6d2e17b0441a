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
		return c.about.ChangesMembers() && c.Least == t.Nodes+1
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
