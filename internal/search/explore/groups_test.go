package explore

import (
	"reflect"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withGroups returns a system that can have up to 8 Raft groups. With several groups it refuses the workload lock, and
// cannot change its members. The groups are named like nodes, because any distinct names will do.
func withGroups() System {
	return System{
		Workloads: []string{"register", "lock"},
		MaxGroups: 8,
		Groups: func(count int, workload string) Groups {
			return Groups{Names: plans.NodeNames(count), Refused: count > 1 && workload == "lock", FixedMembers: count > 1}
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
		if test.Groups > system.MaxGroups || test.Workload == "lock" || test.Schedule.Needs(schedule.Removal) {
			t.Errorf("seed %d: got %+v, want at most %d groups, no locks and no removal", seed, test, system.MaxGroups)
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
	// The default and the values of raftGroupChoices up to MaxGroups make six numbers, of which one may be missed.
	const minCounts = 5
	if len(counts) < minCounts {
		t.Errorf("the numbers of groups are %v, want at least %d different ones", counts, minCounts)
	}
	if aimed == 0 || busiest == 0 {
		t.Errorf("%d steps name a group, and %d the busiest node, want some of each", aimed, busiest)
	}
}

// movedGroupSeeds is the number of tests that each check of the fault move-group draws.
const movedGroupSeeds uint64 = 40

// withKeylessGroup returns a system whose groups are named like nodes, and whose group n1 has no keys. With several
// groups, it can change only the members of a single one.
func withKeylessGroup() System {
	return System{
		MaxGroups: 8,
		Groups: func(count int, _ string) Groups {
			return Groups{Names: plans.NodeNames(count), Keyless: []string{"n1"}, FixedMembers: count > 1}
		},
	}
}

func TestOnlyGroupsWithKeysMove(t *testing.T) {
	isMisaimed := func(step schedule.Step) bool { return step.Group == "n1" || step.Target == schedule.Busiest }
	for seed := range movedGroupSeeds {
		test := Draw(seed, withKeylessGroup(), Test{Nemesis: []string{"move-group"}})
		if test.Groups < 2 || !test.Schedule.Uses("move-group") {
			t.Errorf("seed %d: got %+v, want several groups and a move", seed, test)
		}
		if steps := test.Schedule.Steps; slices.ContainsFunc(steps, isMisaimed) {
			t.Errorf("seed %d: the steps are %+v, want none at the keyless group n1 or the busiest node", seed, steps)
		}
	}
}

func TestFixedMembersStayIfTheSystemCannotMoveAGroup(t *testing.T) {
	system := withKeylessGroup()
	system.Works = func(fault schedule.Fault, _ schedule.Params) bool { return !fault.About().ChangesGroup() }
	for seed := range movedGroupSeeds {
		if Draw(seed, system, Test{Groups: 4}).Schedule.Needs(schedule.Membership) {
			t.Errorf("seed %d changes the members, want no change of fixed members", seed)
		}
	}
}

func TestTheOnlyGroupOfATestDoesNotMove(t *testing.T) {
	for seed := range movedGroupSeeds {
		if Draw(seed, withKeylessGroup(), Test{Groups: 1}).Schedule.Needs(schedule.GroupMembers) {
			t.Errorf("seed %d moves a group, want no move if there is only one", seed)
		}
	}
}
