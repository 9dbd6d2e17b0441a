package explore

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// described is a system with several workloads, a setting and some events, on which every fault works. It has the
// default election time of one second.
var described = System{
	Workloads:    []string{"register", "set", "bank"},
	MaxValueSize: 4 << 20,
	MaxLinkDelay: 25 * time.Millisecond,
	Settings:     []Setting{{Name: "snapshot", Values: []string{"1", "100"}}},
	Events: []Event{
		{Log: "rare", Count: 1}, {Log: "common", Count: 5000},
	},
}

// drawn returns the tests of the seeds 1 to 200.
func drawn(system System, fixed Test) (tests []Test) {
	for seed := range uint64(200) {
		tests = append(tests, Draw(seed+1, system, fixed))
	}
	return tests
}

// checkValid stops t unless the schedule of a test is valid for its nodes and for the given time limit.
func checkValid(t *testing.T, test Test, limit time.Duration) {
	t.Helper()
	if err := test.Schedule.Validate(plans.NodeNames(test.Nodes), limit); err != nil {
		t.Fatalf("seed %d: %v", test.Schedule.Seed, err)
	}
}

func TestDrawnTestsAreValidAndHaveOnlyFaultsThatACorrectSystemSurvives(t *testing.T) {
	for _, test := range drawn(described, Test{}) {
		checkValid(t, test, test.TimeLimit)
		if len(test.Schedule.Steps) == 0 {
			t.Errorf("seed %d has no faults, want some", test.Schedule.Seed)
		}
		for _, step := range test.Schedule.Steps {
			about := templateOf(step).about
			if about.Beyond != nil && about.Beyond(about.WithDefaults(step.Params)).Why != "" {
				t.Fatalf("seed %d: got %+v, want only steps that a correct system survives", test.Schedule.Seed, step)
			}
		}
	}
}

func TestDrawnTestsDiffer(t *testing.T) {
	// seen has the features of the tests in the form NAME=VALUE.
	seen := make(map[string]bool)
	record := func(name string, value any) { seen[fmt.Sprintf("%s=%v", name, value)] = true }
	for _, test := range drawn(described, Test{}) {
		record("nodes", test.Nodes)
		record("workload", test.Workload)
		record("distribution", test.KeyDistribution)
		record("valuesAbove1MiB", test.ValueSize > 1<<20)
		record("idle", test.Idle > 0)
		record("linkDelay", test.LinkDelay > 0)
		seen[test.Settings[0]] = true
		for _, step := range test.Schedule.Steps {
			record("fault", step.Fault)
			record("entry", step.Entry)
			record("stepBelow10ms", step.Duration < 10*time.Millisecond)
			record("stepAbove8s", step.Duration > 8*time.Second)
		}
	}
	want := []string{
		"nodes=1", "nodes=2", "nodes=7",
		"workload=set", "workload=bank",
		"distribution=uniform", "distribution=zipfian",
		"valuesAbove1MiB=true", "valuesAbove1MiB=false",
		"idle=true", "idle=false",
		"linkDelay=true", "linkDelay=false",
		"snapshot=1", "snapshot=100",
		"fault=clock", "fault=power-failure", "fault=demote",
		"stepBelow10ms=true", "stepAbove8s=true",
	}
	for _, feature := range want {
		if !seen[feature] {
			t.Errorf("no test has %s, want at least one", feature)
		}
	}
	for _, scenario := range schedule.Scenarios() {
		if got, want := seen["entry="+scenario.Name], !scenario.OnlyByName; got != want {
			t.Errorf("some test has the scenario %s: %t, want %t", scenario.Name, got, want)
		}
	}
}

func TestStepsPreferToWaitForRareEvents(t *testing.T) {
	triggers := make(map[string]int)
	for _, test := range drawn(described, Test{}) {
		for _, step := range test.Schedule.Steps {
			if step.When != nil {
				triggers[step.When.Log]++
			}
		}
	}
	if triggers["common"] == 0 || triggers["rare"] < 10*triggers["common"] {
		t.Errorf("the steps wait for the events %v, want both, and the rare one at least ten times as often", triggers)
	}
}

func TestASeedDeterminesItsTest(t *testing.T) {
	first := Draw(7, described, Test{})
	second := Draw(7, described, Test{})
	if !reflect.DeepEqual(first, second) {
		t.Errorf("the second draw is\n%+v\nwant the same as the first:\n%+v", second, first)
	}
}

func TestAnyTimeLimitGivesAValidSchedule(t *testing.T) {
	for _, limit := range []time.Duration{time.Millisecond, 50 * time.Millisecond, 2 * time.Minute, time.Hour} {
		t.Run(limit.String(), func(t *testing.T) {
			for seed := range uint64(3) {
				checkValid(t, Draw(seed, described, Test{TimeLimit: limit}), limit)
			}
		})
	}
}

func TestTheFaultsOfALongTestReachItsLastThird(t *testing.T) {
	const limit = 2 * time.Minute
	for seed := range uint64(3) {
		steps := Draw(seed, described, Test{TimeLimit: limit}).Schedule.Steps
		if last := steps[len(steps)-1]; last.At < limit*2/3 {
			t.Errorf("seed %d: the last fault begins at %s, want it in the last third of %s", seed, last.At, limit)
		}
	}
}

func TestFixedValuesStay(t *testing.T) {
	fixed := Test{
		Nodes:     4,
		Workload:  "queue",
		Rate:      7,
		TimeLimit: 3 * time.Second,
		Nemesis:   []string{"pause", "idle-election"},
	}
	for _, test := range drawn(described, fixed) {
		if test.Nodes != 4 || test.Workload != "queue" || test.Rate != 7 || test.TimeLimit != 3*time.Second {
			t.Fatalf("got %+v, want the values of %+v", test, fixed)
		}
		checkValid(t, test, test.TimeLimit)
		for _, step := range test.Schedule.Steps {
			if !slices.Contains(schedule.FaultsIn("pause"), step.Fault) && step.Entry != "idle-election" {
				t.Fatalf("got the step %+v, want only the faults %q", step, fixed.Nemesis)
			}
		}
	}
}

func TestNoStepNeedsWhatTheSystemLacks(t *testing.T) {
	system := System{Leaderless: true, MinNodes: 3, MaxNodes: 5, Works: func(f schedule.Fault, p schedule.Params) bool {
		return f.About().Group != "kill" && !p.Is("clients", "only")
	}}
	for _, test := range drawn(system, Test{}) {
		if test.Nodes < 3 || test.Nodes > 5 {
			t.Fatalf("got %d nodes, want 3 to 5", test.Nodes)
		}
		if test.ValueSize > 0 || test.LinkDelay > 0 || test.Schedule.NeedingLeader() > 0 {
			t.Fatalf("got %+v, want no large values, no link delay and no step that needs a leader", test)
		}
		for _, step := range test.Schedule.Steps {
			kills := slices.Contains(schedule.FaultsIn("kill"), step.Fault)
			if kills || step.Params["clients"] == "only" || step.When != nil {
				t.Fatalf("got the step %+v, want no kill, no fault of the clients alone and no trigger", step)
			}
		}
	}
}

func TestASystemWithChecksumsHasSomeTestsWithOnlyCorruptions(t *testing.T) {
	system := described
	system.Checksums = true
	seen := make(map[string]int)
	for _, test := range drawn(system, Test{}) {
		checkValid(t, test, test.TimeLimit)
		corrupts := func(s schedule.Step) bool { return s.Fault == "file" || s.Params["kind"] == "garble" }
		for _, step := range test.Schedule.Steps {
			if first := test.Schedule.Steps[0]; corrupts(step) != corrupts(first) {
				t.Fatalf("seed %d has %+v and %+v, want only corruptions or none", test.Schedule.Seed, first, step)
			}
			if corrupts(step) && step.Lane != 1 {
				t.Fatalf("seed %d has a corruption in lane %d, want lane 1", test.Schedule.Seed, step.Lane)
			}
			seen[step.Params["kind"]]++
		}
	}
	if seen["flip"] == 0 || seen["garble"] == 0 {
		t.Errorf("the steps have the kinds %v, want flip and garble among them", seen)
	}
}

// checkLastingFault checks that a fault outlasts the time limit of a test if and only if the overtime is above
// serveWithin, and that this fault leaves a quorum. It returns the fault, and whether the test has one.
func checkLastingFault(t *testing.T, test Test, serveWithin time.Duration) (fault schedule.Planned, has bool) {
	t.Helper()
	seed := test.Schedule.Seed
	i := slices.IndexFunc(test.Schedule.Steps, func(s schedule.Step) bool { return s.At+s.Duration > test.TimeLimit })
	has = i >= 0
	if want := test.Overtime > serveWithin; has != want {
		t.Fatalf("seed %d has an overtime of %s, and a step lasts into it: %t, want %t", seed, test.Overtime, has, want)
	}
	if !has {
		return fault, false
	}
	nodes := plans.NodeNames(test.Nodes)
	// Plan counts the steps from 1. Any node will do as the leader.
	fault, err := test.Schedule.Plan(i+1, schedule.View{Nodes: nodes, Leader: "n2"})
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if !schedule.MajorityWorks(nodes, []schedule.Planned{fault}) {
		t.Fatalf("seed %d: %s leaves no quorum, want one", seed, fault)
	}
	return fault, true
}

func TestSomeTestsEndWithAFaultThatLeavesAQuorumThroughTheirOvertime(t *testing.T) {
	for _, anyQuorum := range []bool{false, true} {
		t.Run(fmt.Sprintf("anyQuorum=%v", anyQuorum), func(t *testing.T) {
			system := described
			system.ServeWithin = 30 * time.Second
			system.AnyQuorum = anyQuorum
			seen := make(map[string]bool)
			for _, test := range drawn(system, Test{}) {
				checkValid(t, test, test.TimeLimit+test.Overtime)
				if fault, has := checkLastingFault(t, test, system.ServeWithin); has {
					seen[fault.Fault] = true
					seen[fault.Params["kind"]] = true
				}
			}
			if !seen["kill"] || !seen["pause"] || !seen["isolate-leader"] {
				t.Errorf("the lasting faults are %v, want kill, pause and isolate-leader among them", seen)
			}
			if hasPartial := seen["bridge"] || seen["one-way"]; hasPartial != anyQuorum {
				t.Errorf("the lasting faults are %v, want a partial partition among them: %t", seen, anyQuorum)
			}
		})
	}
}

func TestInSomeTestsClientsWaitThroughSeveralElections(t *testing.T) {
	// Waiting clients have a timeout of at least six election times, and the others one of at most four.
	waiting := lists.Filter(drawn(described, Test{}), func(test Test) bool { return test.OpTimeout >= 6*time.Second })
	// The clients wait in waitingCases of endingCases, which is about 25 of the 200 tests. The bounds allow for chance.
	const minWaiting, maxWaiting = 10, 40
	if len(waiting) < minWaiting || len(waiting) > maxWaiting {
		t.Errorf("the clients wait in %d tests, want %d to %d", len(waiting), minWaiting, maxWaiting)
	}
}

func TestEachValueOfASettingGetsTheSameTime(t *testing.T) {
	got := Setting{Values: []string{"1s", "250ms", "2s"}, Pace: []float64{1, 0.25, 2}}.ByTime()
	times := make(map[string]float64)
	for i, value := range got.Values {
		times[value] += got.Pace[i]
	}
	// Each value is repeated until it takes as long as the slowest one.
	if want := map[string]float64{"1s": 2, "250ms": 2, "2s": 2}; !maps.Equal(times, want) {
		t.Errorf("the values get the times %v, want %v", times, want)
	}
}
