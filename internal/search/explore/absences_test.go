package explore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withAbsences returns a system that asks for tests in which an absent node needs a snapshot. Its only setting
// makes snapshots frequent with "snapshot=1", and it has no events for which a step could wait.
func withAbsences() System {
	system := described
	system.Settings = []Setting{{Name: "snapshot", Values: []string{"1", "100"}, Low: "1"}}
	system.AwaitsRecovery = true
	system.WantsAbsences = true
	system.Deletes = true
	system.Events = nil
	return system
}

func TestAnAbsentNodeMissesDeletesUnderFrequentSnapshots(t *testing.T) {
	// Even the lowest rate of such a test gets this many keys.
	minKeys := keysPerOperation * slices.Min(operationsPerElection)
	seen := make(map[string]bool)
	for _, test := range drawn(withAbsences(), Test{}) {
		checkValid(t, test, test.TimeLimit+test.Overtime)
		if test.Settings[0] != "snapshot=1" || !test.Deletes || test.Nodes < 3 || test.Keys < minKeys {
			t.Fatalf("got %+v, want snapshot=1, deletes, at least 3 nodes and at least %d keys", test, minKeys)
		}
		seen[test.Workload] = true
		for _, step := range test.Schedule.Steps {
			seen[step.Fault] = true
		}
	}
	for _, want := range append([]string{"kill", "partition", "remove", "transfer"}, described.Workloads...) {
		if !seen[want] {
			t.Errorf("no test has %s, want at least one", want)
		}
	}
}

func TestAbsencesKeepToWhatIsSetAndToWhatTheSystemHas(t *testing.T) {
	system := withAbsences()
	system.Leaderless = true
	system.Works = func(f schedule.Fault, _ schedule.Params) bool { return f.About().Name == "pause" }
	isImpossible := func(s schedule.Step) bool { return s.Fault != "pause" || s.Target == schedule.Leader }
	// One node is too few for absences, so that case checks the ordinary test that is drawn instead.
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprintf("nodes=%v", nodes), func(t *testing.T) {
			for _, test := range drawn(system, Test{Nodes: nodes, Rate: 7, Keys: 2, Workload: "set"}) {
				if test.Nodes != nodes || test.Rate != 7 || test.Keys != 2 || test.Workload != "set" {
					t.Fatalf("got %+v, want %d nodes, the rate 7, 2 keys and the workload set", test, nodes)
				}
				if slices.ContainsFunc(test.Schedule.Steps, isImpossible) {
					t.Fatalf("the steps are %+v, want only pauses that do not target the leader", test.Schedule.Steps)
				}
			}
		})
	}
}
