package explore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// leavesTwoVoters reports whether a step is the one that [faults.changeOneOfThree] adds.
func leavesTwoVoters(step schedule.Step) bool {
	return step.Params["voters"] == "2" && step.Entry == schedule.AllGroups
}

func isJoin(step schedule.Step) bool { return step.Fault == "add" || step.Fault == "promote" }

func TestTestsOfThreeNodesChangeTheirMembersWithoutAnotherFault(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	seen := make(map[string]int)
	for _, test := range drawn(system, Test{Nodes: 3}) {
		steps := slices.DeleteFunc(slices.Clone(test.Schedule.Steps), isJoin)
		i := slices.IndexFunc(steps, leavesTwoVoters)
		if i < 0 {
			continue
		}
		seen[steps[i].Fault]++
		if err := test.Schedule.Validate(NodeNames(3), test.TimeLimit+test.Overtime); err != nil {
			t.Fatalf("seed %d: %v", test.Schedule.Seed, err)
		}
		overlapsPrevious := i > 0 && !steps[i].AfterRecovery
		overlapsNext := i+1 < len(steps) && !steps[i+1].AfterRecovery
		if overlapsPrevious || overlapsNext {
			t.Errorf("seed %d: step %d overlaps another one, want it to run alone", test.Schedule.Seed, i+1)
		}
	}
	if seen["remove"] < 10 || seen["remove-running"] == 0 || seen["demote"] == 0 {
		t.Errorf("200 tests have the changes %v, want at least 10 of remove, and some of remove-running and demote", seen)
	}
}

func TestTestsOfThreeNodesKeepTheirMembersIfTheNemesisCannotWait(t *testing.T) {
	for _, test := range drawn(described, Test{Nodes: 3}) {
		if slices.ContainsFunc(test.Schedule.Steps, leavesTwoVoters) {
			t.Fatalf("seed %d changes the members, although its nemesis cannot wait", test.Schedule.Seed)
		}
	}
}

func TestRemovedNodesAreAddedAndLearnersArePromoted(t *testing.T) {
	for _, hasLearners := range []bool{true, false} {
		t.Run(fmt.Sprintf("hasLearners=%v", hasLearners), func(t *testing.T) {
			system := withAbsences()
			system.Works = func(f schedule.Fault, p schedule.Params) bool {
				name := f.About().Name
				needsLearners := name == "promote" || p["as"] == "learner"
				if needsLearners && !hasLearners {
					return false
				}
				return name != "demote"
			}
			seen := make(map[string]bool)
			for _, test := range drawn(system, Test{}) {
				steps := test.Schedule.Steps
				for i, step := range steps {
					needed := map[string]string{"add": "remove", "promote": "add"}[step.Fault]
					isActive := func(s schedule.Step) bool { return s.Fault == needed && s.At+s.Duration > step.At }
					isDuringNeeded := !step.AfterRecovery && slices.ContainsFunc(steps[:i], isActive)
					if isJoin(step) && !isDuringNeeded {
						t.Fatalf("seed %d: step %d is %s, want it during a step of %s", test.Schedule.Seed, i+1, step.Fault, needed)
					}
					seen[step.Fault+step.Params["as"]] = true
				}
			}
			for name, want := range map[string]bool{"addvoter": true, "addlearner": hasLearners, "promote": hasLearners} {
				if seen[name] != want {
					t.Errorf("some test has %s: %t, want %t", name, seen[name], want)
				}
			}
		})
	}
}

func TestNoNodeIsAddedIfTheUserHasNamedOnlyRemovals(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	for _, test := range drawn(system, Test{Nemesis: []string{"remove"}}) {
		if test.Schedule.Uses("add") {
			t.Fatalf("seed %d adds a node, although only removals were asked for", test.Schedule.Seed)
		}
	}
}
