package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// denseTests returns the tests of the seeds 1 to 50 with a focus.
func denseTests(system System, focus Focus, fixed Test) (tests []Test) {
	system.Focus = focus
	for seed := range uint64(50) {
		tests = append(tests, DrawDense(seed+1, system, fixed))
	}
	return tests
}

func TestADenseTestHasFarMoreOfItsFocusForEachRequest(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	for focus, isOfFocus := range map[Focus]func(schedule.Step) bool{
		OnMembers: func(s schedule.Step) bool { return s.About().ChangesMembers() },
		OnCrashes: func(s schedule.Step) bool { return s.About().Crashes },
		OnEvents:  func(s schedule.Step) bool { return s.When != nil },
	} {
		perRequest := func(tests []Test) float64 {
			var steps, requests float64
			for _, test := range tests {
				steps += float64(len(lists.Filter(test.Schedule.Steps, isOfFocus)))
				requests += test.Rate * test.TimeLimit.Seconds()
			}
			return steps / requests
		}
		dense := denseTests(system, focus, Test{})
		for _, test := range dense {
			checkValid(t, test, test.TimeLimit)
			if slices.ContainsFunc(test.Schedule.Steps, func(s schedule.Step) bool { return s.About().ChangesGroup() }) {
				t.Fatalf("%s: seed %d changes a Raft group, although the system has only one", focus, test.Schedule.Seed)
			}
		}
		if got, usual := perRequest(dense), perRequest(drawn(system, Test{})); got < 5*usual {
			t.Errorf("%s: %.4f steps for each request, want five times the usual %.4f", focus, got, usual)
		}
	}
}

func TestADenseTestKeepsWhatIsFixedAndWhatTheSystemAllows(t *testing.T) {
	system := described
	system.Sizes = []int{3, 5}
	system.Works = func(fault schedule.Fault, _ schedule.Params) bool { return fault.About().Group != "membership" }
	for _, test := range denseTests(system, OnMembers, Test{}) {
		if len(test.Schedule.Steps) > 0 || test.Nodes != 5 {
			t.Fatalf("a system without members has %d nodes and the steps %v, want 5 and none", test.Nodes, test.Schedule.Steps)
		}
	}
	for _, test := range denseTests(system, OnCrashes, Test{Nodes: 1, Rate: 7, Workload: "set"}) {
		checkValid(t, test, test.TimeLimit)
		if test.Nodes != 1 || test.Rate != 7 || test.Workload != "set" {
			t.Fatalf("the test has %d nodes, the rate %v and the workload %s", test.Nodes, test.Rate, test.Workload)
		}
	}
}
