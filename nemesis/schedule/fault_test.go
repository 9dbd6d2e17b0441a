package schedule_test

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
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
		if about.GroupName() == "kill" && effect.Process != histories.ProcessEnded || about.GroupName() == "pause" && effect.Process != histories.ProcessPaused {
			t.Errorf("%s of %s: %+v", about.Name, about.GroupName(), effect)
		}
		if effect.Rejoins && !about.ChangesMembers() && !about.IsEmergency() {
			t.Errorf("%s: nodes cannot join without a change of the members", about.Name)
		}
	}
}
