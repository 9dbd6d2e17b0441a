package moves

import (
	"fmt"
	"testing"
)

func TestAScriptDoesNotWaitForAWitnessToWin(t *testing.T) {
	for _, c := range []struct {
		absent string // at the last write
		quorum []string
		waits  bool
	}{
		{"n3", []string{"n2", "n3"}, true},
		{"n2", []string{"n2", "n3"}, false},
		{"n2", []string{"n1", "n3"}, true},
		{"n2", []string{"n3"}, false},
	} {
		onStage(t, Cluster{NeverLead: []string{"n3"}}, func(s *Stage) {
			s.attempt.cuts = s.pairsBetween(s.Others(c.absent))
			s.noteAcknowledgement(&request{node: "n1"})
			s.expectCandidate(c.quorum...)
			if s.isActive() != c.waits {
				t.Errorf("%+v: %s", c, s.attempt.why)
			}
		})
	}
}

func TestAnyTwoGroupsAreAMajorityAndNoneIsOneAlone(t *testing.T) {
	for _, size := range []int{3, 5, 6, 7} {
		onStage(t, Cluster{ScriptNodes: 3}, func(s *Stage) {
			s.cluster.Nodes = nil
			for i := range size {
				s.cluster.Nodes = append(s.cluster.Nodes, fmt.Sprint("n", i+1))
			}
			for _, node := range s.formGroups(s.cluster.Nodes) {
				alone, others := len(s.membersOf(node)), len(s.membersOf(s.Others(node)...))
				if 2*alone > size || 2*others <= size || alone+others != size {
					t.Errorf("of %d nodes, %s stands for %d, and the others for %d", size, node, alone, others)
				}
				if cut := s.pairsBetween(s.Others(node)); len(cut) != 2*alone*others {
					t.Errorf("of %d nodes, %s is isolated by %v", size, node, cut)
				}
			}
		})
	}
}
