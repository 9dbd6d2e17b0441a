package simulation

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryFaultThatALibraryClaimsTakesEffect(t *testing.T) {
	var claimed []string
	for _, fault := range schedule.Faults() {
		name := fault.About().Name
		if len(fault.About().Cards) == 0 { // a library has none of the faults that are never drawn
			continue
		}
		r := runnerOf(t, Plan{TimeLimit: 10 * second, Nemesis: []string{name}})
		if !hasFaults(r.described) {
			continue
		}
		one, err := r.Run(t.Context(), testsOf(t, r, 1)[0])
		if err != nil {
			t.Fatal(err)
		}
		claimed = append(claimed, name)
		if len(one.EffectiveFaults()) == 0 {
			t.Errorf("%s has not taken effect", name)
		}
	}
	if !slices.Contains(claimed, "power-failure") || slices.Contains(claimed, "freeze") {
		t.Errorf("a library claims %v", claimed)
	}
}
