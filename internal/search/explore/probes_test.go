package explore

import (
	"reflect"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// probedSeeds is the number of tests that each check of the probes draws.
const probedSeeds uint64 = 60

// probedWithoutKills returns a system whose tests have the time for probes, and whose nodes cannot be killed.
func probedWithoutKills() System {
	system := described
	system.Works = func(fault schedule.Fault, _ schedule.Params) bool { return fault.About().Name != "kill" }
	system.Probes = true
	return system
}

func TestSomeTestsProbeWithTheFaultsThatTheyMayHave(t *testing.T) {
	seen := make(map[string]int)
	for seed := range probedSeeds {
		for _, fault := range Draw(seed, probedWithoutKills(), Test{}).ProbeFaults {
			seen[fault]++
		}
	}
	if seen["kill"] > 0 {
		t.Errorf("%d tests probe with a kill, want none", seen["kill"])
	}
	// All faults but the kill remain.
	if want := len(faultspec.ProbeFaults()) - 1; len(seen) != want {
		t.Errorf("the tests probe with %v, want all %d other faults", seen, want)
	}
	// By probeFaultsOdds, about a fifth of the tests probe. The bound of a third allows for chance.
	const maxWithPause = int(probedSeeds / 3)
	if seen["pause"] > maxWithPause {
		t.Errorf("%d of %d tests probe with a pause, want at most %d", seen["pause"], probedSeeds, maxWithPause)
	}
}

func TestProbesDoNotChangeTheRestOfATest(t *testing.T) {
	unprobed := probedWithoutKills()
	unprobed.Probes = false
	for seed := range probedSeeds {
		got := Draw(seed, probedWithoutKills(), Test{})
		got.ProbeFaults = nil
		if want := Draw(seed, unprobed, Test{}); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: apart from its probes the test is %+v, want %+v", seed, got, want)
		}
	}
}

func TestProbesUseOnlyTheFaultsThatTheUserHasNamed(t *testing.T) {
	probes := 0
	for seed := range probedSeeds {
		faults := Draw(seed, probedWithoutKills(), Test{Nemesis: []string{"pause"}}).ProbeFaults
		probes += len(faults)
		if slices.ContainsFunc(faults, func(fault string) bool { return fault != "pause" }) {
			t.Errorf("seed %d probes with %v, want only the named pause", seed, faults)
		}
	}
	if probes == 0 {
		t.Error("no test has a probe, want some with the named pause")
	}
}
