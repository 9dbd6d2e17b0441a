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
			// connected is nil if the links stay as they are.
			connected  []string
			node, want string
		}{
			{nil, "n3", "kill n3"},
			{[]string{"n1", "n2"}, "n2", "kill n2,n4"},
			{[]string{"n1", "n3"}, "n2", "kill n2"},
			{[]string{}, "n3", "kill n3,n4"},
		} {
			if c.connected != nil {
				s.Links.Connect(c.connected...)
				if links := len(schedule.AllPairs(s.cluster.Nodes)) - len(s.Links.attempt.cuts); links != 3*len(c.connected) {
					t.Errorf("%s have %d links, want %d", c.connected, links, 3*len(c.connected))
				}
			}
			s.Faults.Restart(Kill, c.node)
			if got := (*steps)[len(*steps)-2]; got != c.want {
				t.Errorf("with %s connected, a restart of %s performs %q, want %q", c.connected, c.node, got, c.want)
			}
		}
	})
}

func TestAnAttemptMissesIfTheFourthNodeLeadsWhenItMustChangeItsGroup(t *testing.T) {
	for leader, continues := range map[string]bool{"n3": true, "n4": false} {
		onNodes(t, 4, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
			s.Links.Connect(s.Nodes.Others(s.Nodes.noteLeader(leader))...)
			if s.isActive() != continues {
				t.Errorf("%s leads, and the attempt continues: %t (%s), want %t", leader, s.isActive(), s.attempt.why, continues)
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
			if got := strings.Join(*steps, "; "); got != c.want || !slices.Equal(s.Nodes.All(), s.cluster.Nodes[:5]) {
				t.Errorf("%s: the steps are %q and the script has %s, want %q and five nodes",
					c.kind.fault, got, s.Nodes.All(), c.want)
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
			learners := s.Members.MakeLearners("n2", "n3")
			s.Members.MakeVoters("n2", "n3")
			if got := strings.Join(*steps, "; "); got != want || slices.Contains(learners, "n3") == noDemotion {
				t.Errorf("the steps are %q and the learners %s, want %q, and n3 only with demotions", got, learners, want)
			}
		})
	}
}

func TestAScriptDoesNotWaitForAWitnessToWin(t *testing.T) {
	for _, c := range []struct {
		// absent is the node that misses the last write.
		absent string
		quorum []string
		waits  bool
	}{
		{"n3", []string{"n2", "n3"}, true},
		{"n2", []string{"n2", "n3"}, false},
		{"n2", []string{"n1", "n3"}, true},
		{"n2", []string{"n3"}, false},
	} {
		withPlayer(t, Cluster{NeverLead: []string{"n3"}}, func(s *Player) {
			s.Links.attempt.cuts = s.Nodes.pairsBetween(s.Nodes.Others(c.absent))
			s.Clients.noteAcknowledgement(&request{node: "n1"})
			s.Clients.expectCandidate(c.quorum...)
			if s.isActive() != c.waits {
				t.Errorf("after %s missed a write, the script waits for %s: %t, want %t", c.absent, c.quorum, s.isActive(), c.waits)
			}
		})
	}
}

func TestAnyTwoGroupsAreAMajorityAndNoneIsOneAlone(t *testing.T) {
	for _, size := range []int{3, 5, 6, 7} {
		onNodes(t, size, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
			for _, node := range s.Nodes.All() {
				alone, others := len(s.Nodes.membersOf(node)), len(s.Nodes.membersOf(s.Nodes.Others(node)...))
				if 2*alone > size || 2*others <= size || alone+others != size {
					t.Errorf("of %d nodes, %s stands for %d, and the others for %d, want a minority and the rest",
						size, node, alone, others)
				}
				if cut := s.Nodes.pairsBetween(s.Nodes.Others(node)); len(cut) != 2*alone*others {
					t.Errorf("of %d nodes, %s is isolated by %v, want %d cuts", size, node, cut, 2*alone*others)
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
			s.Faults.Inject(Demote, "n1")
			if s.isActive() || s.obstacle != want {
				t.Errorf("refused at once: %t: got obstacle %d (%q), want a miss with obstacle %d",
					isRefusedAtOnce, s.obstacle, s.attempt.why, want)
			}
		})
	}
}
