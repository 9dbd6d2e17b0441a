package schedule_test

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryFaultDeclaresWhatItDoesToProcesses(t *testing.T) {
	effects := FaultEffects()
	for _, fault := range Faults() {
		about := fault.About()
		effect, listed := effects[about.Name]
		if !listed {
			t.Errorf("%s has no effect", about.Name)
		}
		if about.Group == "kill" && effect.Process != histories.ProcessEnded || about.Group == "pause" && effect.Process != histories.ProcessPaused {
			t.Errorf("%s of %s: %+v", about.Name, about.Group, effect)
		}
		if effect.Rejoins && !about.ChangesMembers() && !about.IsEmergency() {
			t.Errorf("%s: nodes cannot join without a change of the members", about.Name)
		}
	}
}

func TestAStepNeedsOnlyTheAbilitiesOfItsOwnParameters(t *testing.T) {
	for delay, wantsDelay := range map[string]bool{"0s": false, "1s": true} {
		step := Step{Fault: "cpu", Params: Params{"delay": delay}}
		if step.DelaysGoroutines() != wantsDelay || step.Needs(faultspec.LimitCPU) == wantsDelay {
			t.Errorf("cpu with the delay %s delays goroutines: %t, limits the processor: %t; want %t and %t",
				delay, step.DelaysGoroutines(), step.Needs(faultspec.LimitCPU), wantsDelay, !wantsDelay)
		}
	}
}

// A deployment tries such a fault as a removal, so a second one would need its own way.
func TestOnlyAnAdditionNeedsARemovedNode(t *testing.T) {
	for _, fault := range Faults() {
		about := fault.About()
		if got, want := about.NeedsRemovedNode(), about.Name == "add"; got != want {
			t.Errorf("%s needs a removed node: %t, want %t", about.Name, got, want)
		}
	}
}
