package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// sharded is a system in memory whose group g can change, and which can have a bug.
type sharded struct {
	systems.System
	bug    string
	mu     sync.Mutex
	voters []string
	sizes  []int // of the group after each change
	values map[string]string
	exists bool // the scratch group
}

type shardedClient struct {
	systems.KV
	*sharded
	node string
}

func (s *sharded) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return shardedClient{sharded: s, node: node}, nil
}

func (shardedClient) Close() error { return nil }

func (c shardedClient) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if strings.HasPrefix(key, systems.ScratchPrefix) && !c.exists || c.bug == "full" && len(c.values) > 100 {
		return histories.Reply{}, histories.Definite(errors.New("no room"))
	}
	c.values[key] = payload.Encode(ctx, value)
	return histories.Reply{}, nil
}

func (c shardedClient) Get(_ context.Context, key string) (histories.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	text, found := c.values[key]
	value, err := payload.Decode(text)
	isHit := c.node == "n2" && value > 500 && value <= 510
	switch {
	case c.bug == "mute", isHit && c.bug == "unreadable":
		return histories.Reply{}, errors.New("internal error")
	case !found, isHit && c.bug == "loses":
		return histories.Reply{}, nil
	case isHit && c.bug == "truncates":
		value, err = payload.Decode(text[:len(text)-1])
	}
	return histories.Reply{Value: histories.Int(value)}, err
}

func (s *sharded) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// call returns a request that has an effect. With the bug "unanswered" the first one of a kind gets no answer.
func (s *sharded) call(effect func(systems.GroupRequest)) systems.GroupCall {
	calls := 0
	return func(_ context.Context, _ clusters.Cluster, r systems.GroupRequest) error {
		s.locked(func() {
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

func newShardedRun(bug, voters string) (*Run, *sharded) {
	s := &sharded{bug: bug, voters: strings.Fields(voters), values: make(map[string]string)}
	run := newTestRun(System{Adapter: s, Groups: Groups{Count: 2, OfKey: func(string) string { return "g" }}})
	run.Nodes = []string{"n1", "n2", "n3", "n4", "n5"}
	run.Observer.Leaders.Report("g", "n1", true, 1)
	run.Can.GroupChanges = systems.GroupChanges{
		Members: func(context.Context, clusters.Cluster, string, string) (list []systems.Member, _ error) {
			s.locked(func() {
				list = lists.Map(s.voters, func(node string) systems.Member { return systems.Member{Node: node, Voter: true} })
			})
			return list, nil
		},
		Add:      s.call(func(r systems.GroupRequest) { s.voters = append(s.voters, r.Node) }),
		Remove:   s.call(func(r systems.GroupRequest) { s.voters = schedule.Without(s.voters, []string{r.Node}) }),
		Transfer: s.call(func(r systems.GroupRequest) { run.Observer.Leaders.Report(r.Group, r.Node, true, 2) }),
		Scratch:  "scratch",
		Create:   s.call(func(systems.GroupRequest) { s.exists = true }),
		Delete: s.call(func(systems.GroupRequest) {
			s.exists = false
			if bug != "revives" {
				clear(s.values)
			}
		}),
	}
	return run, s
}

// performStep injects a step on n2, calls meanwhile, and heals the step.
func performStep(t *testing.T, run *Run, fault string, params schedule.Params, meanwhile func()) {
	t.Helper()
	step := schedule.Planned{Fault: fault, Group: "g", Nodes: []string{"n2"}, Params: params}
	procedure := run.GroupChanges()[fault]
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

// wantProbes demands the beginning of the verdict and the summary of the probes; "nothing" if none was recorded.
func wantProbes(t *testing.T, run *Run, want string) {
	t.Helper()
	got := "nothing"
	for _, checker := range checkers.Probes(eventsOf(run)) {
		r := checker.Check(t.Context(), &checkers.Run{History: eventsOf(run), Nodes: run.Nodes})
		got = string(r.Verdict) + " " + r.Summary
	}
	if !strings.HasPrefix(got, want) {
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
			wantProbes(t, run, "valid changes of the replicas lasted in 1 group")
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
					run.requested.begin([]clusters.MemberChange{{Op: clusters.RemoveMember, Node: "n4"}})()
				}
				if bug == "replays" {
					time.AfterFunc(3*time.Second, func() { s.locked(func() { s.voters = []string{"n1", "n3"} }) })
				}
			})
			wantProbes(t, run, want)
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

func TestARecreatedGroupHasOnlyItsNewValues(t *testing.T) {
	for bug, want := range map[string]string{
		"":              "valid a deletion left no value behind in 1 group, and the writes after a deletion were kept",
		"revives":       "invalid in group scratch: a value from before the deletion is still there",
		"deletes again": "invalid in group scratch: a write from after the deletion was lost",
		"mute":          "invalid in group scratch: no read was answered after healing",
		"unanswered":    "valid",
	} {
		synctest.Test(t, func(t *testing.T) {
			run, s := newShardedRun(bug, "")
			performStep(t, run, "recreate-group", nil, func() {})
			performStep(t, run, "recreate-group", nil, func() {})
			if bug == "deletes again" || bug == "unanswered" {
				clear(s.values)
			}
			run.demandScratch(t.Context())
			wantProbes(t, run, want)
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
			if doubted := slices.ContainsFunc(eventsOf(run), isDoubt); doubted != (manages == nil) {
				t.Errorf("doubted: %v", doubted)
			}
		})
	}
}
