package explore

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStepWaitsOnlyForAnEventThatItsTestCanCause(t *testing.T) {
	system := described
	system.Settings = []Setting{{Name: "snapshot", Values: []string{"1", "100"}, Low: "1"}}
	system.Events = []Event{
		{Log: "restored", Causes: [][]string{{"kill", "snapshot=1"}}},
		// No drawn test has amnesia, so none can cause this line.
		{Log: "impossible", Causes: [][]string{{"amnesia"}}},
	}
	waiting := 0
	for _, test := range drawn(system, Test{}) {
		steps := test.Schedule.Steps
		kills := slices.ContainsFunc(steps, func(s schedule.Step) bool { return s.Fault == "kill" && s.When == nil })
		for _, step := range steps {
			if step.When == nil {
				continue
			}
			waiting++
			if step.When.Log != "restored" {
				t.Fatalf("seed %d waits for %s, want only the line restored", test.Schedule.Seed, step.When)
			}
			if !kills || test.Settings[0] != "snapshot=1" {
				t.Fatalf("seed %d waits with the settings %s and the steps %+v, want snapshot=1 and a timed kill",
					test.Schedule.Seed, test.Settings, steps)
			}
		}
	}
	if waiting == 0 {
		t.Error("no step waits for an event, want some")
	}
}

func TestASearchPrefersTheFaultsThatItHasHadLeast(t *testing.T) {
	const (
		// These say how often the search has had a fault. All faults but the pause have the usual count.
		rareCount, usualCount, frequentCount = 0, 100, 1000
		// minDifference is the number of further tests with a pause that counts as a preference rather than as chance.
		minDifference = 10
	)
	testsWithPause := func(pauses int) (tests int) {
		system := described
		// This allows rounds, which prefer neglected faults as the lanes do.
		system.AwaitsRecovery = true
		system.Covered = make(map[string]int)
		for _, name := range schedule.FaultNames() {
			system.Covered[name] = usualCount
		}
		system.Covered["pause"] = pauses
		for _, test := range drawn(system, Test{}) {
			if test.Schedule.Uses("pause") {
				tests++
			}
		}
		return tests
	}
	ifRare := testsWithPause(rareCount)
	ifFrequent := testsWithPause(frequentCount)
	if ifRare < ifFrequent+minDifference {
		t.Errorf("%d tests have a pause if it was rare, want at least %d more than the %d if it was frequent",
			ifRare, minDifference, ifFrequent)
	}
}
