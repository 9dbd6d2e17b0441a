package moves

import (
	"fmt"
	"testing"
)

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
