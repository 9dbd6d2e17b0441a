//go:build linux

package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// changeable is a system whose members change when it is asked: all nodes list the same.
type changeable struct {
	process func(string) clusters.Process
	ignored clusters.MemberOp // the operation that it acknowledges and does not do
	// lost reports whether the answer to a change is lost; it is made at the next write then.
	lost func() bool

	mu   sync.Mutex
	list []clusters.Member
	last uint64   // ID that was given out
	done []string // the changes, in order

	pending []clusters.MemberChange // of which the answer was lost
}

func (c *changeable) List(context.Context, string) ([]clusters.Member, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.list), nil
}

func (c *changeable) Change(_ context.Context, changes ...clusters.MemberChange) error {
	if c.lost != nil && c.lost() {
		c.pending = changes
		return errors.New("the answer is lost")
	}
	return c.change(changes)
}

// written is called at each write.
func (c *changeable) written() {
	_ = c.change(c.pending) // what cannot be changed any more is not
	c.pending = nil
}

func (c *changeable) change(changes []clusters.MemberChange) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, change := range changes {
		c.done = append(c.done, string(change.Op)+" "+change.Node)
		if change.Op == c.ignored {
			continue
		}
		at := slices.IndexFunc(c.list, func(m clusters.Member) bool { return m.Node == change.Node })
		if joins := change.Op == clusters.AddVoter || change.Op == clusters.AddLearner; joins == (at >= 0) {
			return fmt.Errorf("%s %s: the members are %s", change.Op, change.Node, membership.Describe(c.list))
		}
		switch change.Op {
		case clusters.AddVoter, clusters.AddLearner:
			c.last++
			c.list = append(c.list, clusters.Member{Node: change.Node, ID: c.last, Voter: change.Op == clusters.AddVoter})
		case clusters.PromoteMember, clusters.DemoteMember:
			c.list[at].Voter = change.Op == clusters.PromoteMember
		case clusters.RemoveMember:
			c.list = slices.Delete(c.list, at, at+1)
		}
	}
	return nil
}

func (*changeable) Transfer(context.Context, string) error { return nil }

func (c *changeable) Joining(node, _ string) clusters.Process { return c.process(node) }

func (c *changeable) changes() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.done)
}

func voters(names ...string) []clusters.Member {
	var list []clusters.Member
	for _, name := range names {
		list = append(list, clusters.Member{Node: name, ID: uint64(name[1] - '0'), Voter: true})
	}
	return list
}

func votersIn(list []clusters.Member) int {
	n := 0
	for _, m := range list {
		if m.Voter {
			n++
		}
	}
	return n
}

// changing makes a Nemesis of a system whose members are all nodes at first.
func (f *fixture) changing(steps ...Step) (*Nemesis, *changeable) {
	system := &changeable{process: f.process, list: voters(f.nodes...), last: uint64(len(f.nodes))}
	f.system = system
	return f.nemesis(steps...), system
}

func step(fault, target string, at, duration time.Duration, params map[string]string) Step {
	return Step{Fault: fault, Target: target, At: at, Duration: duration, Params: params}
}

func TestARemovedNodeIsAddedAndALearnerPromotedAndBothAreUndone(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	learner := map[string]string{"as": asLearner}
	for _, c := range []struct {
		what   string
		steps  []Step
		ends   []int    // the steps, in the order in which they end
		want   []string // the changes
		active map[int]string
		healed map[int]string
	}{
		{
			"added as a voter, and out again until the removal ends",
			[]Step{{Fault: "remove", Target: "n5"}, {Fault: "add", Target: schedule.Removed}},
			[]int{2, 1},
			[]string{"remove n5", "add n5", "remove n5", "add-learner n5", "promote n5"},
			map[int]string{2: "n5 joins as a voter, member 6: a majority of the voters lists n1 (1), n2 (2), n3 (3), n4 (4), n5 (6)"},
			map[int]string{1: "n5 is a voter, member 7, and answers", 2: "n5, member 6, removed: a majority of the voters lists n1 (1), n2 (2), n3 (3), n4 (4); n5: pid"},
		},
		{
			"the removal ends first: it stays",
			[]Step{{Fault: "remove", Target: "n5"}, {Fault: "add", Target: "n5"}},
			[]int{1, 2},
			[]string{"remove n5", "add n5"},
			nil,
			map[int]string{1: "n5 stays a voter, member 6, and answers", 2: "n5 stays a voter, member 6, and answers"},
		},
		{
			"a learner has a vote for a while",
			[]Step{{Fault: "demote", Target: "n5"}, {Fault: "promote", Target: schedule.Learner}},
			[]int{2, 1},
			[]string{"demote n5", "promote n5", "demote n5", "promote n5"},
			map[int]string{2: "n5 is a voter, member 5, and answers"},
			map[int]string{1: "n5 is a voter", 2: "n5 is a learner, member 5: a majority of the voters lists n1 (1), n2 (2), n3 (3), n4 (4), n5 (5) learner"},
		},
		{
			"the demotion ends first: it keeps the vote",
			[]Step{{Fault: "demote", Target: "n5"}, {Fault: "promote", Target: "n5"}},
			[]int{1, 2},
			[]string{"demote n5", "promote n5"},
			nil,
			map[int]string{2: "n5 stays a voter"},
		},
		{
			"added as a learner, promoted, and all the way back",
			[]Step{{Fault: "remove", Target: "n5"}, {Fault: "add", Target: schedule.Removed, Params: learner}, {Fault: "promote", Target: schedule.Learner}},
			[]int{3, 2, 1},
			[]string{"remove n5", "add-learner n5", "promote n5", "demote n5", "remove n5", "add-learner n5", "promote n5"},
			map[int]string{2: "n5 joins as a learner, member 6", 3: "n5 is a voter, member 6"},
			map[int]string{3: "n5 is a learner", 2: "n5, member 6, removed"},
		},
	} {
		t.Run(c.what, func(t *testing.T) {
			f.recorded.events = nil
			_, system := f.changing()
			run := f.runManually(t, c.steps...)
			for i := range c.steps {
				run.begin(i + 1)
			}
			run.end(c.ends...)
			for i := range c.steps {
				expectPhases(t, f.recorded, i+1, injectedAndHealed...)
			}
			for phase, want := range map[histories.Phase]map[int]string{histories.TookEffect: c.active, histories.Healed: c.healed} {
				for id, line := range want {
					if proof := f.recorded.phase(t, id, phase).Fault.Proof; len(proof) != 1 || !strings.HasPrefix(proof[0], line) {
						t.Errorf("step %d %s with the proof %q, want %q", id, phase, proof, line)
					}
				}
			}
			if got := system.changes(); !slices.Equal(got, c.want) {
				t.Errorf("the changes were %q, want %q", got, c.want)
			}
			if list, _ := system.List(t.Context(), ""); votersIn(list) != len(f.nodes) {
				t.Errorf("in the end the members are %s", membership.Describe(list))
			}
			if err := run.n.HealAll(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestWhoIsAMemberIsNotAddedAndWhoHasAVoteIsNotPromoted(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	_, system := f.changing()
	run := f.runManually(t,
		Step{Fault: "remove", Target: "n5"}, Step{Fault: "demote", Target: "n4"},
		Step{Fault: "add", Target: "n3"}, Step{Fault: "promote", Target: "n3"}, // nobody removed or demoted n3
		Step{Fault: "add", Target: "n5"}, Step{Fault: "promote", Target: "n4"},
		Step{Fault: "add", Target: "n5"}, Step{Fault: "promote", Target: "n4"}, // twice
	)
	run.begin(1, 2, 3, 4, 5, 6, 7, 8)
	run.end(5, 6, 1, 2)
	for id, why := range map[int]string{3: "add n3: n3 is not removed", 4: "promote n3: n3 is not a learner", 7: "n5 is a voter already, by step 5", 8: "n4 is a voter already, by step 6"} {
		expectPhases(t, f.recorded, id, undone...)
		if got := f.recorded.phase(t, id, histories.Missed).Error; !strings.Contains(got, why) {
			t.Errorf("step %d missed: %q, want %q", id, got, why)
		}
	}
	for _, id := range []int{1, 2, 5, 6} {
		expectPhases(t, f.recorded, id, injectedAndHealed...)
	}
	if list, _ := system.List(t.Context(), ""); votersIn(list) != len(f.nodes) {
		t.Errorf("in the end the members are %s, after %q", membership.Describe(list), system.changes())
	}
}

// What the system says it did is not what it did: only the list is believed.
func TestAChangeThatTheMembersDoNotShowHasMissed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	for _, c := range []struct {
		before  Fault
		fault   Fault
		ignored clusters.MemberOp
	}{
		{requestedFault("remove"), requestedFault("add"), clusters.AddVoter},
		{requestedFault("demote"), requestedFault("promote"), clusters.PromoteMember},
	} {
		for _, wrong := range []bool{true, false} {
			n, system := f.changing()
			e := n.injector
			planned := func(id int, fault Fault) Planned {
				return Planned{ID: id, Nodes: f.nodes[4:], Params: fault.About().WithDefaults(nil)}
			}
			if _, err := c.before.Inject(t.Context(), e, planned(1, c.before)); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := t.Context(), context.CancelFunc(func() {})
			if wrong {
				system.ignored = c.ignored
				ctx, cancel = context.WithTimeout(ctx, patience)
				system.lost = func() bool { // the time begins at the change, because its preparation can take long
					time.AfterFunc(short, cancel)
					return false
				}
			}
			_, err := c.fault.Inject(ctx, e, planned(2, c.fault))
			cancel()
			system.ignored = ""
			system.lost = nil
			if name := c.fault.About().Name; (err != nil) != wrong || wrong && !strings.Contains(err.Error(), "no majority of the voters lists n5") {
				t.Errorf("%s, wrong %v: %v", name, wrong, err)
			}
			for i, fault := range []Fault{c.fault, c.before} {
				if _, err := fault.Heal(t.Context(), e, planned(2-i, fault)); err != nil {
					t.Errorf("heal of %s, wrong %v: %v", fault.About().Name, wrong, err)
				}
			}
			list, _ := system.List(t.Context(), "")
			if votersIn(list) != len(f.nodes) || !e.members.IsFree("n5") {
				t.Errorf("%s, wrong %v: in the end the members are %s", c.fault.About().Name, wrong, membership.Describe(list))
			}
		}
	}
}

func TestWhoIsRemovedOrALearnerIsKnownFromWhatIsInForce(t *testing.T) {
	for fault, role := range map[string]string{"remove": schedule.Removed, "demote": schedule.Learner} {
		other := map[string]string{schedule.Removed: schedule.Learner, schedule.Learner: schedule.Removed}[role]
		planned, err := (Schedule{Steps: []Step{{Fault: fault, Target: "n2,n4"}}}).Plan(1, View{Nodes: fiveNodes})
		if err != nil {
			t.Fatal(err)
		}
		view := View{Nodes: fiveNodes, Active: []Planned{{Down: []string{"n1"}}, planned}}
		seen := map[string]bool{}
		for seed := range uint64(50) {
			got, err := (Schedule{Seed: seed, Steps: []Step{{Fault: "pause", Target: role}}}).Plan(1, view)
			if err != nil || len(got.Nodes) != 1 {
				t.Fatal(got, err)
			}
			seen[got.Nodes[0]] = true
		}
		if len(seen) != 2 || !seen["n2"] || !seen["n4"] {
			t.Errorf("%s: %v", role, seen)
		}
		if got, err := (Schedule{Steps: []Step{{Fault: "pause", Target: other}}}).Plan(1, view); !schedule.IsTransient(err) {
			t.Errorf("%s after %s: %v, %v", other, fault, got, err)
		}
	}
}
