package simulation

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryFaultThatALibraryClaimsTakesEffect(t *testing.T) {
	var claimed []string
	for _, fault := range schedule.Faults() {
		name := fault.About().Name
		if len(fault.About().Cards) == 0 { // a library has none of the faults that are never drawn
			continue
		}
		plan, err := Plan{TimeLimit: 10 * second, Nemesis: []string{name}}.withDefaults()
		if err != nil {
			t.Fatal(err)
		}
		one := play(t, &plan, 1, open(""))
		if len(one.Schedule.Steps) == 0 {
			continue
		}
		claimed = append(claimed, name)
		if !slices.ContainsFunc(one.History, func(e histories.Event) bool {
			return e.Fault != nil && e.Fault.Phase == histories.TookEffect
		}) {
			t.Errorf("%s has not taken effect", name)
		}
	}
	if !slices.Contains(claimed, "power-failure") || slices.Contains(claimed, "freeze") {
		t.Errorf("a library claims %v", claimed)
	}
}
