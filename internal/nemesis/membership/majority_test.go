package membership

import (
	"context"
	"errors"
	"testing"
)

func TestARemovalLeavesAMajorityOfTheEarlierVoters(t *testing.T) {
	names := []string{"n1", "n2", "n3", "n4", "n5", "n6"}
	for _, c := range []struct {
		voters, withoutData int
		isAllowed           bool
	}{{6, 2, false}, {6, 1, true}, {5, 1, true}, {4, 1, false}, {4, 0, true}, {3, 0, true}, {2, 0, true}, {2, 1, false}} {
		list := voters(names[:c.voters]...)
		m := New(views{}, names, new(stubs), nil)
		for _, member := range list[:c.withoutData] {
			m.nodes[member.Node].forgotten = member.ID
		}
		if err := m.checkRemoval(list[c.voters-1], list, 1); (err == nil) != c.isAllowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAVoterKeepsItsDataWhileTheOthersCanForgetARemoval(t *testing.T) {
	errNoLeader := errors.New("no leader")
	for _, c := range []struct {
		nodes, voters int
		writeErr      error
		losesData     bool
	}{{4, 3, errNoLeader, false}, {4, 3, nil, true}, {3, 3, errNoLeader, true}, {5, 4, errNoLeader, true}} {
		list := voters(fiveNodes[:c.voters]...)
		write := func(context.Context, string) error { return c.writeErr }
		m := New(views{"n1": list, "n2": list, "n3": list}, fiveNodes[:c.nodes], new(stubs), write)
		for _, name := range m.names {
			m.note(name, list)
		}
		_, err := m.forgetVoter(t.Context(), "n1", 1)
		if hasLostData := m.stateOf("n1").forgotten != 0; hasLostData != c.losesData || (err == nil) != c.losesData {
			t.Errorf("%+v: the data is gone: %t: %v", c, hasLostData, err)
		}
	}
}
