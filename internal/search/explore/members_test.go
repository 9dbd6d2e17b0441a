package explore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// leavesTwoVoters reports whether a step is the one that [faults.changeOneOfThree] adds.
func leavesTwoVoters(step schedule.Step) bool {
	return step.Params["voters"] == "2" && step.Entry == schedule.AllGroups
}

// isJoin reports whether a step is one of those that [faults.addJoins] adds.
func isJoin(step schedule.Step) bool { return step.Fault == "add" || step.Fault == "promote" }

func TestTestsOfThreeNodesChangeTheirMembersWithoutAnotherFault(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	seen := make(map[string]int)
	for _, test := range drawn(system, Test{Nodes: 3}) {
		// A join continues the change and overlaps it on purpose, so it does not count as another fault.
		steps := slices.DeleteFunc(slices.Clone(test.Schedule.Steps), isJoin)
		i := slices.IndexFunc(steps, leavesTwoVoters)
		if i < 0 {
			continue
		}
		seen[steps[i].Fault]++
		checkValid(t, test, test.TimeLimit+test.Overtime)
		overlapsPrevious := i > 0 && !steps[i].AfterRecovery
		overlapsNext := i+1 < len(steps) && !steps[i+1].AfterRecovery
		if overlapsPrevious || overlapsNext {
			t.Errorf("seed %d: step %d overlaps another one, want it to run alone", test.Schedule.Seed, i+1)
		}
	}
	// The plain removal must be common. For the other changes, one test is enough.
	const minRemovals = 10
	if seen["remove"] < minRemovals || seen["remove-running"] == 0 || seen["demote"] == 0 {
		t.Errorf("the changes are %v, want at least %d of remove, and some of remove-running and demote", seen, minRemovals)
	}
}

func TestTestsOfThreeNodesKeepTheirMembersIfTheNemesisCannotWait(t *testing.T) {
	for _, test := range drawn(described, Test{Nodes: 3}) {
		if slices.ContainsFunc(test.Schedule.Steps, leavesTwoVoters) {
			t.Fatalf("seed %d changes the members, want no change if the nemesis cannot wait", test.Schedule.Seed)
		}
	}
}

// checkJoins checks that a node is added only during a step that removes one, and promoted only during a step that adds
// one.
func checkJoins(t *testing.T, test Test) {
	t.Helper()
	enclosingFaults := map[string]string{"add": "remove", "promote": "add"}
	steps := test.Schedule.Steps
	for i, step := range steps {
		if !isJoin(step) {
			continue
		}
		want := enclosingFaults[step.Fault]
		encloses := func(s schedule.Step) bool { return s.Fault == want && s.At+s.Duration > step.At }
		// A step that waits for the recovery begins only after all earlier steps have ended.
		if step.AfterRecovery || !slices.ContainsFunc(steps[:i], encloses) {
			t.Fatalf("seed %d: step %d is %s, want it during a step of %s", test.Schedule.Seed, i+1, step.Fault, want)
		}
	}
}

func TestRemovedNodesAreAddedAndLearnersArePromoted(t *testing.T) {
	for _, hasLearners := range []bool{true, false} {
		t.Run(fmt.Sprintf("hasLearners=%v", hasLearners), func(t *testing.T) {
			// The nemesis of this system waits for its steps, which joins need.
			system := withAbsences()
			system.Works = func(f schedule.Fault, p schedule.Params) bool {
				name := f.About().Name
				needsLearners := name == "promote" || p["as"] == "learner"
				if needsLearners && !hasLearners {
					return false
				}
				// A demotion can be followed by a promotion too, but checkJoins expects one only during an addition.
				return name != "demote"
			}
			seen := make(map[string]bool)
			for _, test := range drawn(system, Test{}) {
				checkJoins(t, test)
				for _, step := range test.Schedule.Steps {
					seen[strings.TrimSpace(step.Fault+" "+step.Params["as"])] = true
				}
			}
			for name, want := range map[string]bool{"add voter": true, "add learner": hasLearners, "promote": hasLearners} {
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
			t.Fatalf("seed %d adds a node, want only the named removals", test.Schedule.Seed)
		}
	}
}
