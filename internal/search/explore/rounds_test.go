package explore

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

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

func TestRoundsAreDrawnForEachUsualSize(t *testing.T) {
	sizes := lists.Map(drawnWithRounds(described), func(test Test) int { return test.Nodes })
	for _, want := range []int{1, 3, 5} {
		if !slices.Contains(sizes, want) {
			t.Errorf("no test with rounds has %d nodes, want at least one", want)
		}
	}
}

func TestARoundCanBeAScenario(t *testing.T) {
	const scenario = "stale-leader"
	hasScenario := func(test Test) bool {
		return slices.ContainsFunc(stepsOfRounds(test), func(s schedule.Step) bool { return s.Entry == scenario })
	}
	if !slices.ContainsFunc(drawnWithRounds(described), hasScenario) {
		t.Errorf("no round is the scenario %s, want at least one", scenario)
	}
}

func TestARoundCanHaveTwoFaultsOnOneNode(t *testing.T) {
	isSecondFault := make(map[string]bool)
	for _, test := range drawnWithRounds(described) {
		steps := stepsOfRounds(test)
		for i := 1; i < len(steps); i++ {
			before, step := steps[i-1], steps[i]
			// Only the first step of a round waits for a recovery.
			isSameRound := !step.AfterRecovery
			isSameNode := step.Target == before.Target && step.Target != schedule.All
			if isSameRound && isSameNode {
				isSecondFault[step.Fault] = true
			}
		}
	}
	for _, want := range []string{"transfer", "kill"} {
		if !isSecondFault[want] {
			t.Errorf("no round has a %s of a node that already has a fault, want at least one", want)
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

// accompaniments are the kinds of steps that accompany the main faults of some rounds.
type accompaniments struct {
	// RaceTargets are the targets whose goroutines are delayed.
	RaceTargets map[string]bool
	// Triggers has the state for which each fault waits, if it waits for one.
	Triggers map[string]string
	// HasCrash is true if a node crashes during its work.
	HasCrash bool
	// HasAbsentMinority is true if a minority stays away until the other nodes have acknowledged a write.
	HasAbsentMinority bool
}

// accompanimentsOf returns the accompaniments in the rounds of a system, and checks that their tests are valid.
func accompanimentsOf(t *testing.T, system System) accompaniments {
	t.Helper()
	found := accompaniments{RaceTargets: make(map[string]bool), Triggers: make(map[string]string)}
	for _, test := range drawnWithRounds(system) {
		checkValid(t, test, test.TimeLimit+test.Overtime)
		for _, step := range test.Schedule.Steps {
			if step.Entry != schedule.AllGroups {
				// A scenario has its own name as the entry, and brings its own lanes and triggers.
				continue
			}
			// The absence of a minority proves an outage only if it may outlast the time in which a quorum must serve.
			outlastsOutage := step.Duration > system.ServeWithin
			switch {
			case step.Lane == racesLane:
				found.RaceTargets[step.Target] = true
			case step.Lane == crashLane:
				found.HasCrash = true
			case step.Lane == minorityLane && step.Until.State == schedule.Acknowledged && outlastsOutage:
				found.HasAbsentMinority = true
			case step.When != nil:
				found.Triggers[step.Fault] = step.When.State
			}
		}
	}
	return found
}

func TestWhatAccompaniesTheRounds(t *testing.T) {
	crashTriggers := map[string]string{"kill": schedule.Acknowledged, "power-failure": schedule.Acknowledged}
	for _, test := range []struct {
		name   string
		system System
		want   accompaniments
	}{
		{
			name: "a plain system has only crashes",
			want: accompaniments{RaceTargets: map[string]bool{}, Triggers: crashTriggers, HasCrash: true},
		},
		{
			name: "a cluster without the fault cpu has no races",
			system: System{HidesRaces: true, Works: func(f schedule.Fault, _ schedule.Params) bool {
				return f.About().Name != "cpu"
			}},
			want: accompaniments{RaceTargets: map[string]bool{}, Triggers: crashTriggers, HasCrash: true},
		},
		{
			name:   "a system that hides races and promises service has all",
			system: System{HidesRaces: true, ServeWithin: 15 * time.Second},
			want: accompaniments{
				RaceTargets:       map[string]bool{"all": true, "leader": true},
				Triggers:          crashTriggers,
				HasCrash:          true,
				HasAbsentMinority: true,
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, accompanimentsOf(t, test.system)); diff != "" {
				t.Errorf("the rounds have other accompaniments (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRoundsKeepToWhatIsSetAndToWhatTheSystemHas(t *testing.T) {
	system := System{AwaitsRecovery: true, Leaderless: true, Works: func(f schedule.Fault, _ schedule.Params) bool {
		return f.About().Group != "kill"
	}}
	for _, test := range drawn(system, Test{Nodes: 2, Rate: 7}) {
		if test.Nodes != 2 || test.Rate != 7 || test.Schedule.NeedingLeader() > 0 || test.Schedule.Uses("kill") {
			t.Fatalf("got %+v, want 2 nodes, the rate 7, no kill and no step that needs a leader", test)
		}
	}
}
