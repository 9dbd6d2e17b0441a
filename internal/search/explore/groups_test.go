package explore

import (
	"reflect"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withGroups returns a system that can have up to 8 Raft groups. With several groups it refuses the workload lock, and
// cannot change its members.
func withGroups() System {
	return System{
		Workloads: []string{"register", "lock"},
		MaxGroups: 8,
		Groups: func(count int, workload string) Groups {
			return Groups{Names: NodeNames(count), Refused: count > 1 && workload == "lock", FixedMembers: count > 1}
		},
	}
}

func TestATestWithOneGroupIsTheSameAsForASystemWithoutGroups(t *testing.T) {
	system := withGroups()
	withoutGroups := System{Workloads: system.Workloads}
	for seed := range uint64(100) {
		got := Draw(seed, system, Test{})
		if got.Groups != 0 {
			continue
		}
		if want := Draw(seed, withoutGroups, Test{}); !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: got %+v, want %+v", seed, got, want)
		}
	}
}

func TestSomeTestsHaveSeveralGroupsAndAimAtThem(t *testing.T) {
	system := withGroups()
	counts := make(map[int]bool)
	var aimed, busiest int
	for seed := range uint64(300) {
		test := Draw(seed, system, Test{})
		counts[test.Groups] = true
		if test.Groups == 0 {
			continue
		}
		checkValid(t, test, test.TimeLimit)
		if test.Groups > 8 || test.Workload == "lock" || test.Schedule.Needs(schedule.Removal) {
			t.Errorf("seed %d: got %+v, want at most 8 groups, no locks and no removal", seed, test)
		}
		for _, step := range test.Schedule.Steps {
			if step.Group != "" {
				aimed++
			}
			if step.Target == schedule.Busiest {
				busiest++
			}
		}
	}
	if len(counts) < 5 {
		t.Errorf("the numbers of groups are %v, want at least 5 different ones", counts)
	}
	if aimed == 0 || busiest == 0 {
		t.Errorf("%d steps name a group, and %d the busiest node, want some of each", aimed, busiest)
	}
}

func TestOnlyGroupsWithKeysMoveAndOnlyIfTheSystemCan(t *testing.T) {
	system := System{MaxGroups: 8, Groups: func(count int, _ string) Groups {
		return Groups{Names: NodeNames(count), Keyless: []string{"n1"}, FixedMembers: count > 1}
	}}
	unable := system
	unable.Works = func(fault schedule.Fault, _ schedule.Params) bool { return !fault.About().ChangesGroup() }
	for seed := range uint64(40) {
		test := Draw(seed, system, Test{Nemesis: []string{"move-group"}})
		if test.Groups < 2 || !test.Schedule.Uses("move-group") {
			t.Errorf("seed %d: got %+v, want several groups and a move", seed, test)
		}
		isMisaimed := func(step schedule.Step) bool { return step.Group == "n1" || step.Target == schedule.Busiest }
		if steps := test.Schedule.Steps; slices.ContainsFunc(steps, isMisaimed) {
			t.Errorf("seed %d: the steps are %+v, want none at the keyless group n1 or the busiest node", seed, steps)
		}
		if Draw(seed, unable, Test{Groups: 4}).Schedule.Needs(schedule.Membership) {
			t.Errorf("seed %d changes the members, want no change of fixed members", seed)
		}
		if Draw(seed, system, Test{Groups: 1}).Schedule.Needs(schedule.GroupMembers) {
			t.Errorf("seed %d moves a group, want no move if there is only one", seed)
		}
	}
}
