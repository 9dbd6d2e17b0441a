package explore

import (
	"slices"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Groups describes a system with a certain number of Raft groups, under a certain workload.
type Groups struct {
	Names        []string // at which faults can aim; a name that is listed twice is drawn twice as often
	Refused      bool     // the workload does not work
	FixedMembers bool     // the members and the leaders cannot be changed
}

// drawGroups gives some tests several Raft groups, removes the faults that the system does not have then, and returns
// the names.
func (t *Test) drawGroups(d dice, system *System) []string {
	if system.Groups == nil {
		return nil
	}
	count := min(pick(d, weights.groups), system.MaxGroups)
	if d.chance(weights.severalGroups) && count > 1 {
		g := system.Groups(count, t.Workload)
		if t.Groups == 0 && !g.Refused && !(g.FixedMembers && slices.ContainsFunc(t.Nemesis, AsksForMembers)) {
			t.Groups = count
		}
	}
	g := system.Groups(t.Groups, t.Workload)
	works := system.Works
	system.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return !(g.FixedMembers && fault.About().ChangesMembers()) && (works == nil || works(fault, params))
	}
	return g.Names
}

// AsksForMembers reports whether an entry of Test.Nemesis names a fault that needs to change the members.
func AsksForMembers(entry string) bool {
	return entry != schedule.AllGroups && slices.ContainsFunc(schedule.FaultsIn(entry), func(name string) bool {
		fault, _ := schedule.Named(name)
		return fault.About().ChangesMembers()
	})
}

// aim lets half of the lanes aim at other groups than the main one, which may be idle.
func aim(d dice, steps []schedule.Step, groups []string) {
	lanes := make(map[int]string) // the steps of scenarios have lane 0, so they aim at the same group
	for i := range steps {
		step := &steps[i]
		if _, drawn := lanes[step.Lane]; !drawn {
			lanes[step.Lane] = pick(d, []string{"", pick(d, groups)})
		}
		step.Group = lanes[step.Lane]
		if step.Lane != 0 && step.Target == schedule.Leader && d.chance(weights.atBusiest) {
			step.Target = schedule.Busiest
		}
	}
}
