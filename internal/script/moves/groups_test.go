package moves

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// onNodes plays on a number of nodes, whose faults take effect and heal at once. The steps list them as "kill n1,n4".
func onNodes(t *testing.T, size int, c Cluster, play func(s *Player, steps *[]string)) {
	t.Helper()
	var steps []string
	c.Callers = new(clientloop.Callers)
	c.Perform = func(step schedule.Step, listen func(histories.Event)) func() {
		steps = append(steps, step.Fault+" "+step.Target)
		listen(histories.Event{Fault: &histories.Fault{Phase: histories.TookEffect}})
		return func() {
			steps = append(steps, "end "+step.Fault+" "+step.Target)
			listen(histories.Event{Fault: &histories.Fault{Phase: histories.Healed}})
		}
	}
	withPlayer(t, c, func(s *Player) {
		s.cluster.Nodes = nil
		for i := range size {
			s.cluster.Nodes = append(s.cluster.Nodes, fmt.Sprint("n", i+1))
		}
		s.formGroups(s.cluster.Nodes)
		play(s, &steps)
	})
}

func TestTheFourthNodeCompletesEachMajorityAndSharesOnlyItsLosses(t *testing.T) {
	onNodes(t, 4, Cluster{ScriptNodes: 3}, func(s *Player, steps *[]string) {
		for _, c := range []struct {
			connected  []string // nil: as before
			node, want string
		}{
			{nil, "n3", "kill n3"},
			{[]string{"n1", "n2"}, "n2", "kill n2,n4"},
			{[]string{"n1", "n3"}, "n2", "kill n2"},
			{[]string{}, "n3", "kill n3,n4"},
		} {
			if c.connected != nil {
				s.Connect(c.connected...)
				if links := len(schedule.AllPairs(s.cluster.Nodes)) - len(s.attempt.cuts); links != 3*len(c.connected) {
					t.Errorf("%s have %d links", c.connected, links)
				}
			}
			s.Restart(Kill, c.node)
			if got := (*steps)[len(*steps)-2]; got != c.want {
				t.Errorf("%+v: %s", c, got)
			}
		}
	})
}

func TestAnAttemptMissesIfTheFourthNodeLeadsWhenItMustChangeItsGroup(t *testing.T) {
	for leader, continues := range map[string]bool{"n3": true, "n4": false} {
		onNodes(t, 4, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
			s.Connect(s.Others(s.noteLeader(leader))...)
			if s.isActive() != continues {
				t.Errorf("%s leads: %q", leader, s.attempt.why)
			}
		})
	}
}

func TestAScriptThatChangesTheMembersSetsTheFurtherNodesAside(t *testing.T) {
	for _, c := range []struct {
		kind       Kind
		noDemotion bool
		want       string
	}{
		{Kill, false, ""},
		{Remove, false, "remove n6; remove n7"},
		{Learners, false, "demote n6; demote n7"},
		{Learners, true, "remove n6; remove n7"},
	} {
		cluster := Cluster{ScriptNodes: 5, ScriptFaults: []schedule.Step{c.kind.Step()}, NoDemotion: c.noDemotion}
		onNodes(t, 7, cluster, func(s *Player, steps *[]string) {
			s.Heal()
			if got := strings.Join(*steps, "; "); got != c.want || !slices.Equal(s.Others(), s.cluster.Nodes[:5]) {
				t.Errorf("%+v: %s, and the script has %s", c, got, s.Others())
			}
		})
	}
}

func TestALearnerIsMadeAndPromotedInTheWayThatTheSystemHas(t *testing.T) {
	for noDemotion, want := range map[bool]string{
		false: "demote n2; demote n3; end demote n2; end demote n3",
		true:  "remove n3; remove n2; add n2; end remove n2; end add n2; end remove n3",
	} {
		onNodes(t, 5, Cluster{NoDemotion: noDemotion}, func(s *Player, steps *[]string) {
			learners := s.MakeLearners("n2", "n3")
			s.MakeVoters("n2", "n3")
			if got := strings.Join(*steps, "; "); got != want || slices.Contains(learners, "n3") == noDemotion {
				t.Errorf("%s: the learners are %s", got, learners)
			}
		})
	}
}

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
		withPlayer(t, Cluster{NeverLead: []string{"n3"}}, func(s *Player) {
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
		onNodes(t, size, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
			for _, node := range s.Others() {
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

func TestAFaultThatIsRefusedForLongIsNotTriedAgain(t *testing.T) {
	for isRefusedAtOnce, want := range map[bool]obstacle{true: noObstacle, false: refused} {
		perform := func(_ schedule.Step, listen func(histories.Event)) func() {
			if isRefusedAtOnce {
				listen(histories.Event{Fault: &histories.Fault{Phase: histories.Missed}})
			}
			return func() {}
		}
		withPlayer(t, Cluster{Perform: perform}, func(s *Player) {
			s.Inject(Demote, "n1")
			if s.isActive() || s.obstacle != want {
				t.Errorf("at once: %v: obstacle %d: %q", isRefusedAtOnce, s.obstacle, s.attempt.why)
			}
		})
	}
}
