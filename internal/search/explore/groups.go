package explore

import (
	"slices"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Groups describes a system with a certain number of Raft groups, under a certain workload.
type Groups struct {
	// Names has the groups at which faults can aim. A name that is listed twice is drawn twice as often.
	Names []string
	// Refused is true if the workload does not work with this number of groups.
	Refused bool
	// FixedMembers is true if the members of the cluster cannot be changed. The members of a single group may still
	// change.
	FixedMembers bool
	// Keyless has the groups that hold no keys, and so have no replicas to move.
	Keyless []string
}

// drawGroups gives some tests several Raft groups, and returns the groups of the test. It changes system, so that
// system.Works rejects the faults that are impossible with these groups.
func (t *Test) drawGroups(d dice, system *System) Groups {
	if system.Groups == nil {
		system.MaxGroups = 0
		system.Groups = func(int, string) Groups { return Groups{} }
	}
	works := system.Works
	if works == nil {
		works = func(schedule.Fault, schedule.Params) bool { return true }
	}
	move := builtIn("move-group")
	changesOneGroup := works(move, move.About().WithDefaults(nil))
	// needsChanges reports whether an entry of t.Nemesis is impossible if the members of the cluster are fixed.
	needsChanges := asksForMembers
	if changesOneGroup {
		needsChanges = AsksForNodes
	}
	// Both values are drawn even if t.Groups is fixed, because skipping them would change the later draws from d.
	count := min(d.pick(raftGroupChoices), system.MaxGroups)
	wantsGroups := d.chance(severalGroupsOdds) || slices.ContainsFunc(t.Nemesis, asksForGroups)
	if t.Groups == 0 && wantsGroups && count > 1 {
		g := system.Groups(count, t.Workload)
		preventsNamedFault := g.FixedMembers && slices.ContainsFunc(t.Nemesis, needsChanges)
		if !g.Refused && !preventsNamedFault {
			t.Groups = count
		}
	}
	g := system.Groups(t.Groups, t.Workload)
	system.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return g.allows(fault, changesOneGroup) && works(fault, params)
	}
	return g
}

// allows reports whether a fault is possible with these groups. changesOneGroup is true if the system can change the
// members of a single group.
func (g Groups) allows(fault schedule.Fault, changesOneGroup bool) bool {
	about := fault.About()
	if about.ChangesGroup() && len(g.Names) <= 1 {
		return false
	}
	if g.FixedMembers && about.ChangesMembers() {
		return changesOneGroup && suitsOneGroup(about.Name)
	}
	return true
}

// asksForGroups reports whether an entry of Test.Nemesis is a fault that needs several Raft groups.
func asksForGroups(entry string) bool {
	fault, known := schedule.Named(entry)
	return known && fault.About().ChangesGroup()
}

// suitsOneGroup reports whether a fault of the members can leave all Raft groups but one alone.
func suitsOneGroup(fault string) bool {
	return schedule.Planned{Fault: fault}.About().Effect.TransfersLeadership || asksForGroups(fault)
}

// AsksForNodes reports whether an entry of Test.Nemesis needs to change the members of the whole cluster, so that the
// changes of a single Raft group cannot satisfy it.
func AsksForNodes(entry string) bool {
	isScenario := slices.Contains(schedule.ScenarioNames(), entry)
	if !asksForMembers(entry) {
		return false
	}
	// A scenario needs all of its faults, whereas any one of them satisfies another entry.
	return isScenario || !slices.ContainsFunc(schedule.FaultsIn(entry), suitsOneGroup)
}

// asksForMembers reports whether an entry of Test.Nemesis names a fault that needs to change the members.
func asksForMembers(entry string) bool {
	return entry != schedule.AllGroups && slices.ContainsFunc(schedule.FaultsIn(entry), func(name string) bool {
		return builtIn(name).About().ChangesMembers()
	})
}

// aimAtGroups lets half of the lanes aim at a random Raft group instead of the main one, which may be idle. Some steps
// against the leader then aim at the node that leads the most groups.
func aimAtGroups(d dice, steps []schedule.Step, groups Groups) {
	// mainGroup is the value of Step.Group that stands for the main group.
	const mainGroup = ""
	// scenarioLane is the lane of all steps of scenarios, which therefore aim at the same group.
	const scenarioLane = 0
	groupOfLane := make(map[int]string)
	for i := range steps {
		step := &steps[i]
		if _, drawn := groupOfLane[step.Lane]; !drawn {
			randomGroup := d.pick(groups.Names)
			groupOfLane[step.Lane] = d.pick([]string{mainGroup, randomGroup})
		}
		step.Group = groupOfLane[step.Lane]
		if asksForGroups(step.Fault) {
			// Such a step changes the replicas of its group. So the group must have keys, and the step keeps its target,
			// because the busiest node need not belong to the group.
			if slices.Contains(groups.Keyless, step.Group) {
				step.Group = mainGroup
			}
			continue
		}
		if step.Lane != scenarioLane && step.Target == schedule.Leader && d.chance(atBusiestOdds) {
			step.Target = schedule.Busiest
		}
	}
}
