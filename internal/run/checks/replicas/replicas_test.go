package replicas

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// sharded adds a Raft group g to the fake, whose voters can change.
type sharded struct {
	*probetest.Cluster
	bug    string
	voters []string
	// sizes holds the number of voters after each change.
	sizes []int
}

// call returns a request that has an effect. With the bug "unanswered" the first one of a kind gets no answer.
func (s *sharded) call(effect func(systems.GroupRequest)) systems.GroupCall {
	calls := 0
	return func(_ context.Context, _ clusters.Cluster, r systems.GroupRequest) error {
		s.Update(func() {
			effect(r)
			slices.Sort(s.voters)
			s.sizes = append(s.sizes, len(s.voters))
		})
		calls++
		if s.bug == "unanswered" && calls == 1 {
			return context.DeadlineExceeded
		}
		return nil
	}
}

func newShardedRun(bug, voters string) (*Check, *sharded) {
	s := &sharded{bug: bug, voters: strings.Fields(voters), Cluster: probetest.New()}
	s.Nodes["n4"] = new(probetest.Node)
	s.Nodes["n5"] = new(probetest.Node)
	run := &Check{Env: s.Env, Members: members.New(s.Env)}
	run.Can.Membership = nil
	run.Groups = probe.Groups{Count: 2, OfKey: func(string) string { return "g" }}
	run.Nodes = []string{"n1", "n2", "n3", "n4", "n5"}
	run.Observer.Leaders.Report("g", "n1", true, 1)
	run.Can.GroupChanges = systems.GroupChanges{
		Members: func(context.Context, clusters.Cluster, string, string) (list []systems.Member, _ error) {
			s.Update(func() {
				list = lists.Map(s.voters, func(node string) systems.Member { return systems.Member{Node: node, Voter: true} })
			})
			return list, nil
		},
		Add:      s.call(func(r systems.GroupRequest) { s.voters = append(s.voters, r.Node) }),
		Remove:   s.call(func(r systems.GroupRequest) { s.voters = schedule.Without(s.voters, []string{r.Node}) }),
		Transfer: s.call(func(r systems.GroupRequest) { run.Observer.Leaders.Report(r.Group, r.Node, true, 2) }),
	}
	return run, s
}

// performStep injects a step on n2, calls meanwhile, and heals the step.
func performStep(t *testing.T, run *Check, fault string, params schedule.Params, meanwhile func()) {
	t.Helper()
	step := schedule.Planned{Fault: fault, Group: "g", Nodes: []string{"n2"}, Params: params}
	procedure := run.Procedures()[fault]
	ctx, cancel := context.WithTimeout(t.Context(), procedure.Limit)
	defer cancel()
	if _, err := procedure.Inject(ctx, step); err != nil {
		t.Fatal(err)
	}
	meanwhile()
	if _, err := procedure.Heal(ctx, step); err != nil {
		t.Fatal(err)
	}
}

func wantResult(t *testing.T, s *sharded, want string) {
	t.Helper()
	if got := s.Result(); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAGroupChangesItsVotersAndGetsThemBack(t *testing.T) {
	for _, c := range []struct{ fault, replicas, first, home, want string }{
		{"shrink-group", "1", "", "n1 n2 n3", "[n1 n3] [2]"},
		{"shrink-group", "9", "", "n1 n2 n3 n4", "[n3 n4] [3 2]"},
		{"shrink-group", "1", "", "n1 n2", "[n1 n3] [3 2]"},
		{"grow-group", "1", "", "n1 n4 n5", "[n1 n2 n4 n5] [4]"},
		{"grow-group", "1", "", "n1 n2 n3 n4 n5", "[n1 n2 n3 n4 n5] [4 5]"},
		{"move-group", "2", "add", "n1 n2 n3", "[n3 n4 n5] [4 3 4 3]"},
		{"move-group", "1", "remove", "n1 n2 n3", "[n1 n3 n4] [2 3]"},
		{"move-group", "1", "remove", "n1 n2", "[n1 n3] [3 2]"},
		{"move-group", "1", "add", "n1 n2 n3 n4 n5", "[n1 n3 n4 n5] [4 5 4]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			run, s := newShardedRun("", c.home)
			performStep(t, run, c.fault, schedule.Params{"replicas": c.replicas, "first": c.first}, func() {
				if got := fmt.Sprint(s.voters, s.sizes); got != c.want {
					t.Errorf("%+v: the voters and the sizes are %s", c, got)
				}
			})
			if strings.Join(s.voters, " ") != c.home {
				t.Errorf("%+v: healing has left %v", c, s.voters)
			}
			wantResult(t, s, "valid changes of the replicas lasted in 1 group")
		})
	}
}

func TestASystemThatChoosesTheNodesGetsItsNumberOfVotersBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run, s := newShardedRun("unanswered", "n1 n2 n3 n4 n5")
		can := &run.Can.GroupChanges
		can.Resize = s.call(func(r systems.GroupRequest) { s.voters = slices.Clone(run.Nodes[5-r.Voters:]) })
		can.Move = s.call(func(r systems.GroupRequest) { s.voters[slices.Index(s.voters, r.Node)] = "n1" })
		performStep(t, run, "move-group", schedule.Params{"replicas": "1"}, func() {
			if fmt.Sprint(s.voters) != "[n1 n3 n4 n5]" {
				t.Errorf("the voters are %v", s.voters)
			}
		})
		if fmt.Sprint(s.sizes) != "[4 4 4 5]" {
			t.Errorf("the sizes were %v, want the first request again until it is answered", s.sizes)
		}
	})
}

func TestARemovedReplicaMustNotReturnWithoutARequest(t *testing.T) {
	for bug, want := range map[string]string{
		"returns": "invalid in group g: the members have changed without a request",
		"replays": "valid", "unanswered": "nothing", "a node has left": "nothing",
	} {
		synctest.Test(t, func(t *testing.T) {
			run, s := newShardedRun(bug, "n1 n2 n3")
			performStep(t, run, "shrink-group", schedule.Params{"replicas": "1"}, func() {
				s.voters = []string{"n1", "n2", "n3"}
				if bug == "a node has left" {
					run.Can.Membership = s
					s.Fail(errors.New("timeout"), func(r *probetest.Request) bool { return r.Node == "n4" })
					_ = run.Members.Change(t.Context(), clusters.MemberChange{Op: clusters.RemoveMember, Node: "n4"})
				}
				if bug == "replays" {
					time.AfterFunc(3*time.Second, func() { s.Update(func() { s.voters = []string{"n1", "n3"} }) })
				}
			})
			wantResult(t, s, want)
		})
	}
}

func TestTheLeadershipOfAGroupGoesToOneOfItsVoters(t *testing.T) {
	for voters, want := range map[string]string{"n1 n2 n3": "n2", "n1 n4 n5": "n4"} {
		synctest.Test(t, func(t *testing.T) {
			run, _ := newShardedRun("", voters)
			performStep(t, run, "transfer", nil, func() {})
			if leader, _ := run.Observer.Leaders.Leader("g"); leader != want {
				t.Errorf("%s leads %s, want %s", leader, voters, want)
			}
		})
	}
}

func TestAReplicaThatReturnsIsDoubtedOnlyIfTheSystemMayManageItsMembers(t *testing.T) {
	for _, manages := range []*bool{nil, new(false)} {
		synctest.Test(t, func(t *testing.T) {
			run, s := newShardedRun("", "n1 n2 n3")
			run.Hosts = struct{ clusters.Cluster }{}
			run.Traits.ManagesMembers = manages
			performStep(t, run, "shrink-group", schedule.Params{"replicas": "1"}, func() { s.voters = run.Nodes[:3] })
			isDoubt := func(e histories.Event) bool { return e.F == evidence.MembersUnasked }
			if doubted := slices.ContainsFunc(s.History.Events(), isDoubt); doubted != (manages == nil) {
				t.Errorf("doubted: %v", doubted)
			}
		})
	}
}

func TestAGroupMustGetItsVotersBackAfterHealing(t *testing.T) {
	for hangs, want := range map[bool]string{false: "nothing", true: "unknown a group of the healed cluster"} {
		synctest.Test(t, func(t *testing.T) {
			run, s := newShardedRun("unanswered", "n1 n2 n3")
			performStep(t, run, "shrink-group", schedule.Params{"replicas": "1"}, func() {})
			leads := histories.GroupStatus{Group: "g", Role: "leader", Term: 1}
			run.Observer.Report("n1", histories.Status{Up: true, Groups: &[]histories.GroupStatus{leads}})
			// The unanswered removal takes effect again.
			s.voters = []string{"n1", "n3"}
			if hangs {
				run.Can.GroupChanges.Add = s.call(func(systems.GroupRequest) {})
			}
			run.RestoreAll(t.Context())
			wantResult(t, s, want)
		})
	}
}
