package explore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// hasRounds reports whether a test has at least two rounds. A single one cannot be told from lanes in this way.
func hasRounds(test Test) bool {
	steps := withoutAdditions(test.Schedule.Steps)
	return slices.ContainsFunc(steps, func(s schedule.Step) bool { return s.AfterRecovery })
}

// withoutAdditions returns the steps without those that are added to the lanes or rounds afterwards: the change of the
// members of three nodes, the joins, and the delays of goroutines.
func withoutAdditions(steps []schedule.Step) []schedule.Step {
	isAdded := func(s schedule.Step) bool { return leavesTwoVoters(s) || isJoin(s) || s.DelaysGoroutines() }
	steps = slices.DeleteFunc(slices.Clone(steps), isAdded)
	if len(steps) > 0 {
		// The first remaining step can only have waited for an addition, which is no sign of a round.
		steps[0].AfterRecovery = false
	}
	return steps
}

// drawnWithRounds returns the drawn tests that have rounds, for a system whose nemesis can wait.
func drawnWithRounds(system System) []Test {
	system.AwaitsRecovery = true
	return lists.Filter(drawn(system, Test{}), hasRounds)
}

// stepsOfRounds returns the steps that were drawn for the rounds of a test. It returns none for a test with an
// emergency, because the nemesis postpones the rounds for that.
func stepsOfRounds(test Test) []schedule.Step {
	if slices.ContainsFunc(test.Schedule.Steps, schedule.Step.IsEmergency) {
		return nil
	}
	return withoutAdditions(test.Schedule.Steps)
}

func TestAlmostHalfOfTheTestsHaveRoundsIfTheNemesisCanWait(t *testing.T) {
	tests := drawnWithRounds(described)
	if len(tests) < 80 || len(tests) > 100 {
		t.Errorf("%d of 200 tests have rounds, want 80 to 100", len(tests))
	}
	for _, test := range tests {
		checkValid(t, test, test.TimeLimit)
		if !test.ProbeEachNode {
			t.Fatalf("seed %d does not probe each node, want that in every test with rounds", test.Schedule.Seed)
		}
	}
}

func TestARoundBeginsAfterTheEndOfTheStepBeforeIt(t *testing.T) {
	for _, test := range drawnWithRounds(described) {
		steps := stepsOfRounds(test)
		for i := 1; i < len(steps); i++ {
			before, step := steps[i-1], steps[i]
			if step.AfterRecovery && step.At < before.At+before.Duration {
				t.Fatalf("seed %d: a round begins with %+v, want it after the end of %+v", test.Schedule.Seed, step, before)
			}
		}
	}
}

func TestRoundsHaveSeveralSizesScenariosAndTwoFaultsOnOneNode(t *testing.T) {
	seen := make(map[string]bool)
	for _, test := range drawnWithRounds(described) {
		seen[fmt.Sprint(test.Nodes, " nodes")] = true
		steps := stepsOfRounds(test)
		for i := 1; i < len(steps); i++ {
			before, step := steps[i-1], steps[i]
			seen[step.Entry] = true
			if !step.AfterRecovery && step.Target == before.Target && step.Target != schedule.All {
				seen[step.Fault+" of a node with a fault"] = true
			}
		}
	}
	for _, want := range []string{
		"1 nodes", "3 nodes", "5 nodes", "stale-leader", "transfer of a node with a fault", "kill of a node with a fault",
	} {
		if !seen[want] {
			t.Errorf("no test has %s, want at least one", want)
		}
	}
}

func TestNoTestHasRoundsIfTheNemesisCannotWait(t *testing.T) {
	if slices.ContainsFunc(drawn(described, Test{}), hasRounds) {
		t.Error("a test has rounds, want none if the nemesis cannot wait")
	}
}

func TestNoTestHasRoundsIfTheUserHasNamedTheFaults(t *testing.T) {
	system := described
	system.AwaitsRecovery = true
	if slices.ContainsFunc(drawn(system, Test{Nemesis: []string{"kill"}}), hasRounds) {
		t.Error("a test has rounds, want none if the faults were named")
	}
}

// featuresOfRounds returns a sorted list of the accompanying steps and the triggers in the rounds of a system.
func featuresOfRounds(t *testing.T, system System) string {
	t.Helper()
	seen := make(map[string]bool)
	for _, test := range drawnWithRounds(system) {
		checkValid(t, test, test.TimeLimit+test.Overtime)
		for _, step := range test.Schedule.Steps {
			if step.Entry != schedule.AllGroups {
				// A scenario has its own name as the entry, and brings its own lanes and triggers.
				continue
			}
			switch {
			case step.Lane == racesLane:
				seen["races on "+step.Target] = true
			case step.Lane == crashLane:
				seen["crash in work"] = true
			case step.Lane == minorityLane && step.Until.State == schedule.Acknowledged && step.Duration > system.ServeWithin:
				seen["minority"] = true
			case step.When != nil:
				seen[step.Fault+" when "+step.When.State] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), ", ")
}

func TestTheRoundsOfAPlainSystemAreAccompaniedOnlyByCrashes(t *testing.T) {
	const want = "crash in work, kill when acknowledged, power-failure when acknowledged"
	if got := featuresOfRounds(t, System{}); got != want {
		t.Errorf("the rounds of a plain system have %q, want %q", got, want)
	}
}

func TestRoundsHaveRacesAndAnAbsentMinorityIfTheSystemAllowsIt(t *testing.T) {
	const want = "crash in work, kill when acknowledged, minority, power-failure when acknowledged, " +
		"races on all, races on leader"
	if got := featuresOfRounds(t, System{HidesRaces: true, ServeWithin: 15 * time.Second}); got != want {
		t.Errorf("the rounds have %q, want %q", got, want)
	}
}

func TestRoundsKeepToWhatIsSetAndToWhatTheSystemHas(t *testing.T) {
	system := System{AwaitsRecovery: true, Leaderless: true, Works: func(f schedule.Fault, _ schedule.Params) bool {
		return f.About().GroupName() != "kill"
	}}
	for _, test := range drawn(system, Test{Nodes: 2, Rate: 7}) {
		if test.Nodes != 2 || test.Rate != 7 || test.Schedule.NeedingLeader() > 0 || test.Schedule.Uses("kill") {
			t.Fatalf("got %+v, want 2 nodes, the rate 7, no kill and no step that needs a leader", test)
		}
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
