package explore

import (
	"reflect"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestSomeTestsProbeWithTheFaultsThatTheyMayHave(t *testing.T) {
	system := described
	system.Works = func(fault schedule.Fault, _ schedule.Params) bool { return fault.About().Name != "kill" }
	probing := system
	probing.Probes = true
	seen := make(map[string]int)
	for seed := range uint64(60) {
		test := Draw(seed, probing, Test{})
		for _, fault := range test.ProbeFaults {
			seen[fault]++
		}
		test.ProbeFaults = nil
		if !reflect.DeepEqual(test, Draw(seed, system, Test{})) {
			t.Fatalf("seed %d: the probes have changed the rest of the test, or were drawn without being asked for", seed)
		}
		named := Draw(seed, probing, Test{Nemesis: []string{"pause"}}).ProbeFaults
		if slices.ContainsFunc(named, func(fault string) bool { return fault != "pause" }) {
			t.Errorf("seed %d probes with %v, although the user has named only pause", seed, named)
		}
	}
	if len(seen) != 5 || seen["kill"] > 0 || seen["pause"] > 20 {
		t.Errorf("60 tests probe with %v, want 5 faults, no kill and at most 20 pauses", seen)
	}
}
