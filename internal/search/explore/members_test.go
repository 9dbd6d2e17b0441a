package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func leavesTwoVoters(step schedule.Step) bool {
	return step.Params["voters"] == "2" && step.Entry == "all"
}

func TestTestsOfThreeNodesChangeTheirMembersWithoutAnotherFault(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	seen := make(map[string]int)
	for _, test := range drawn(system, Test{Nodes: 3}) {
		steps := test.Schedule.Steps
		i := slices.IndexFunc(steps, leavesTwoVoters)
		if i < 0 {
			continue
		}
		seen[steps[i].Fault]++
		if err := test.Schedule.Validate(NodeNames(3), test.TimeLimit+test.Overtime); err != nil {
			t.Fatalf("seed %d: %v", test.Schedule.Seed, err)
		}
		if i > 0 && !steps[i].AfterRecovery || i+1 < len(steps) && !steps[i+1].AfterRecovery {
			t.Errorf("seed %d: step %d does not run alone", test.Schedule.Seed, i+1)
		}
	}
	if seen["remove"] < 10 || seen["remove-running"] == 0 || seen["demote"] == 0 {
		t.Errorf("of 200 tests: %v", seen)
	}
	for _, test := range drawn(described, Test{Nodes: 3}) {
		if slices.ContainsFunc(test.Schedule.Steps, leavesTwoVoters) {
			t.Fatalf("seed %d changes the members, although its nemesis cannot wait", test.Schedule.Seed)
		}
	}
}
