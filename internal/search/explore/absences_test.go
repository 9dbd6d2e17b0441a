package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func withAbsences() System {
	system := described
	system.Settings = []Setting{{Name: "snapshot", Values: []string{"1", "100"}, Low: "1"}}
	system.AwaitsRecovery = true
	system.WantsAbsences = true
	system.Deletes = true
	system.Events = nil
	return system
}

// leadsLater reports whether a later step makes the target of a step the leader.
func leadsLater(steps []schedule.Step, i int) bool {
	return slices.ContainsFunc(steps[i+1:], func(s schedule.Step) bool {
		return s.Fault == "transfer" && s.Target == steps[i].Target || s.Params["kind"] == "halves"
	})
}

func TestAnAbsentNodeMissesDeletesUnderFrequentSnapshotsAndThenLeads(t *testing.T) {
	complete := 0
	seen := make(map[string]bool)
	for _, test := range drawn(withAbsences(), Test{}) {
		if err := test.Schedule.Validate(NodeNames(test.Nodes), test.TimeLimit+test.Overtime); err != nil {
			t.Fatalf("seed %d: %v", test.Schedule.Seed, err)
		}
		if test.Settings[0] != "snapshot=1" || !test.Deletes || test.Nodes < 3 || test.Keys < 32 {
			t.Fatalf("%+v", test)
		}
		if test.Workload == "register" && leadsLater(test.Schedule.Steps, 0) {
			complete++
		}
		seen[test.Workload] = true
		for _, step := range test.Schedule.Steps {
			seen[step.Fault] = true
		}
	}
	if complete < 80 {
		t.Errorf("in %d of 200 tests a node misses deletes, and then leads", complete)
	}
	for _, want := range slices.Concat(absenceFaults, missedFaults, interruptions, described.Workloads) {
		if !seen[want] {
			t.Errorf("no test has %s", want)
		}
	}
}

func TestAbsencesKeepToWhatIsSetAndToWhatTheSystemHas(t *testing.T) {
	system := withAbsences()
	system.Leaderless = true
	system.Works = func(f schedule.Fault, _ schedule.Params) bool { return f.About().Name == "pause" }
	for _, nodes := range []int{1, 3} {
		for _, test := range drawn(system, Test{Nodes: nodes, Rate: 7, Keys: 2, Workload: "set"}) {
			isOther := func(s schedule.Step) bool { return s.Fault != "pause" || s.Target == schedule.Leader }
			if test.Nodes != nodes || test.Rate != 7 || test.Keys != 2 || test.Workload != "set" ||
				slices.ContainsFunc(test.Schedule.Steps, isOther) {
				t.Fatalf("%+v", test)
			}
		}
	}
}
