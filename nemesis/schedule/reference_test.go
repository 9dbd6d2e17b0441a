package schedule_test

import (
	"testing"

	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryAbilityHasItsMechanisms(t *testing.T) {
	for _, fault := range Faults() {
		about := fault.About()
		for _, ability := range about.Abilities() {
			how, known := Mechanisms(ability)
			if !known {
				t.Errorf("%s needs %q, for which no mechanism is described", about.Name, ability)
			}
			for kind, mechanism := range how {
				if mechanism == "" {
					t.Errorf("%s needs %q, for which no mechanism is described on %s clusters", about.Name, ability, ClusterKinds[kind])
				}
			}
		}
	}
}
