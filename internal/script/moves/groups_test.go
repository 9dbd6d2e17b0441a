package moves

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheFourthNodeCompletesEachMajorityAndSharesOnlyItsLosses(t *testing.T) {
	onNodes(t, 4, Cluster{ScriptNodes: 3}, func(s *Player, steps *[]string) {
		// The cases build on each other, because the fourth node stays where the previous one has left it.
		for _, c := range []struct {
			// connected is nil if the links stay as they are.
			connected []string
			// wantLinks counts the directed links that work. Two connected nodes and the fourth one have 6.
			wantLinks int
			restarted string
			wantStep  string // wantStep is the step that begins the restart.
		}{
			// The other two nodes serve without n3, so the fourth node stays with them.
			{restarted: "n3", wantStep: "kill n3"},
			// The majority needs n2, so the fourth node must lose what n2 loses.
			{connected: []string{"n1", "n2"}, wantLinks: 6, restarted: "n2", wantStep: "kill n2,n4"},
			// n2 is outside the majority that the fourth node completes.
			{connected: []string{"n1", "n3"}, wantLinks: 6, restarted: "n2", wantStep: "kill n2"},
			// All links are cut, and n3 was a part of the last majority.
			{connected: []string{}, wantLinks: 0, restarted: "n3", wantStep: "kill n3,n4"},
		} {
			if c.connected != nil {
				s.Links.Connect(c.connected...)
				if links := len(schedule.AllPairs(s.cluster.Nodes)) - len(s.Links.attempt.cuts); links != c.wantLinks {
					t.Errorf("%s have %d links, want %d", c.connected, links, c.wantLinks)
				}
			}
			s.Faults.Restart(Kill, c.restarted)
			// The last step ends the kill, and the one before it begins it.
			if got := (*steps)[len(*steps)-2]; got != c.wantStep {
				t.Errorf("with %s connected, a restart of %s performs %q, want %q",
					c.connected, c.restarted, got, c.wantStep)
			}
		}
	})
}

func TestAnAttemptMissesIfTheFourthNodeLeadsWhenItMustChangeItsGroup(t *testing.T) {
	for leader, continues := range map[string]bool{"n3": true, "n4": false} {
		t.Run(leader+" leads", func(t *testing.T) {
			onNodes(t, 4, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
				s.Links.Connect(s.Nodes.Others(s.Nodes.noteLeader(leader))...)
				if s.isActive() != continues {
					t.Errorf("the attempt continues: %t (%s), want %t", s.isActive(), s.attempt.why, continues)
				}
			})
		})
	}
}

func TestAScriptThatChangesTheMembersSetsTheExtraNodesAside(t *testing.T) {
	for _, c := range []struct {
		kind       Kind
		noDemotion bool
		want       string
	}{
		// The script is written for five of the seven nodes, so n6 and n7 are the extra ones.
		{kind: Kill, want: ""}, // A kill changes no members, so n6 and n7 join groups.
		{kind: Remove, want: "remove n6; remove n7"},
		{kind: Promote, want: "demote n6; demote n7"},
		{kind: Promote, noDemotion: true, want: "remove n6; remove n7"},
	} {
		t.Run(fmt.Sprint(c.kind.fault, " noDemotion=", c.noDemotion), func(t *testing.T) {
			cluster := Cluster{ScriptNodes: 5, ScriptFaults: []schedule.Step{c.kind.Step()}, NoDemotion: c.noDemotion}
			onNodes(t, 7, cluster, func(s *Player, steps *[]string) {
				s.Heal() // It must not bring back the extra nodes, so no step may end.
				if got := strings.Join(*steps, "; "); got != c.want {
					t.Errorf("the steps are %q, want %q", got, c.want)
				}
				if got, want := s.Nodes.All(), s.cluster.Nodes[:5]; !slices.Equal(got, want) {
					t.Errorf("the script has the nodes %s, want %s", got, want)
				}
			})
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
		// n3 is the witness. A quorum can elect a leader only if another one of its nodes has the last write.
		{absent: "n3", quorum: []string{"n2", "n3"}, waits: true},
		{absent: "n2", quorum: []string{"n2", "n3"}, waits: false},
		{absent: "n2", quorum: []string{"n1", "n3"}, waits: true},
		{absent: "n2", quorum: []string{"n3"}, waits: false},
	} {
		t.Run(fmt.Sprint(c.absent, " lags, quorum ", c.quorum), func(t *testing.T) {
			withPlayer(t, Cluster{NeverLead: []string{"n3"}}, func(s *Player) {
				s.Links.attempt.cuts = s.Nodes.pairsBetween(s.Nodes.Others(c.absent))
				s.Clients.noteAcknowledgement(&request{node: "n1"})
				s.Clients.expectCandidate(c.quorum...)
				if s.isActive() != c.waits {
					t.Errorf("the script waits for the quorum: %t, want %t", s.isActive(), c.waits)
				}
			})
		})
	}
}

func TestAnyTwoGroupsAreAMajorityAndNoneIsOneAlone(t *testing.T) {
	// Four nodes cannot be divided in this way, which is why they have a spare.
	for _, size := range []int{3, 5, 6, 7} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			onNodes(t, size, Cluster{ScriptNodes: 3}, func(s *Player, _ *[]string) {
				for _, node := range s.Nodes.All() {
					checkGroupAgainstOthers(t, s, node)
				}
			})
		})
	}
}

// checkGroupAgainstOthers checks that the groups other than that of node are a majority, and can be cut off from it.
func checkGroupAgainstOthers(t *testing.T, s *Player, node string) {
	t.Helper()
	size := len(s.cluster.Nodes)
	own := len(s.Nodes.membersOf(node))
	others := len(s.Nodes.membersOf(s.Nodes.Others(node)...))
	if own+others != size {
		t.Errorf("%s stands for %d nodes and the others for %d, want %d in all", node, own, others, size)
	}
	if majority := size/2 + 1; others < majority {
		t.Errorf("the nodes other than %s stand for %d nodes, want at least %d", node, others, majority)
	}
	// Each link between the two sides is cut in both directions.
	wantCuts := 2 * own * others
	if cuts := s.Nodes.pairsBetween(s.Nodes.Others(node)); len(cuts) != wantCuts {
		t.Errorf("%s is isolated by the %d cuts %v, want %d", node, len(cuts), cuts, wantCuts)
	}
}
