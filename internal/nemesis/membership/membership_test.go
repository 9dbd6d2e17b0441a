package membership

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var fiveNodes = []string{"n1", "n2", "n3", "n4", "n5"}

// stubs are processes that do as they are told. asideErr is what PutAside returns although the data may be gone.
type stubs struct {
	down     map[string]int
	asideErr error
}

func (p *stubs) TakeOver(_ context.Context, node string, step int) (string, error) {
	if p.down == nil {
		p.down = make(map[string]int)
	}
	p.down[node] = step
	return node + " is down", nil
}
func (p *stubs) PutAside(_ context.Context, _ string, before func()) error {
	before()
	return p.asideErr
}
func (p *stubs) Restart(_ context.Context, node string, _ int) error {
	delete(p.down, node)
	return nil
}
func (*stubs) AwaitServing(context.Context, string) error  { return nil }
func (*stubs) AdoptExit(context.Context, string, int) bool { return false }
func (p *stubs) DownBy(node string) int                    { return p.down[node] }

// views are what each node lists; nothing can be changed.
type views map[string][]clusters.Member

func (v views) List(_ context.Context, node string) ([]clusters.Member, error) {
	if list, up := v[node]; up {
		return list, nil
	}
	return nil, errors.New("down")
}
func (views) Change(context.Context, ...clusters.MemberChange) error {
	return errors.New("nothing can be changed")
}
func (views) Transfer(context.Context, string) error  { return errors.New("no node can lead") }
func (views) Joining(string, string) clusters.Process { return clusters.Process{} }

func voters(names ...string) []clusters.Member {
	var list []clusters.Member
	for _, name := range names {
		list = append(list, clusters.Member{Node: name, ID: uint64(name[1] - '0'), Voter: true})
	}
	return list
}

func TestOnlyAMajorityOfTheVotersProvesAMembership(t *testing.T) {
	four, five := voters("n1", "n2", "n3", "n4"), voters(fiveNodes...)
	learners := slices.Clone(four)
	learners[2].Voter = false
	for _, c := range []struct {
		what  string
		views views
		want  bool
	}{
		{"three of four have applied it", views{"n1": four, "n2": four, "n3": four, "n4": five, "n5": five}, true},
		{"two of four are half", views{"n1": four, "n2": four, "n3": five, "n4": five, "n5": five}, false},
		{"the removed one does not count", views{"n1": four, "n2": four, "n5": four}, false},
		{"a learner does not count", views{"n1": learners, "n3": learners}, false},
		{"two of three voters", views{"n1": learners, "n2": learners}, true},
		{"no node answers", views{}, false},
	} {
		m := New(c.views, fiveNodes, new(stubs), nil)
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		_, err := m.await(ctx, "no n5", notListed("n5"))
		cancel()
		if (err == nil) != c.want {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

func TestANodeIsBroughtToWhatTheLatestStepWants(t *testing.T) {
	for _, c := range []struct {
		what  string
		node  node
		joint bool
		want  action
	}{
		{"a voter that nobody claims", node{listed: faultspec.Voter, id: 5}, false, run},
		{"a voter whose vote changes", node{listed: faultspec.Voter, id: 5}, true, awaitJoint},
		{"a voter to remove", node{listed: faultspec.Voter, id: 5, claims: []claim{{1, faultspec.Removed}}}, false, remove},
		{"a removed node to remove", node{listed: faultspec.Removed, id: 5, claims: []claim{{1, faultspec.Removed}}}, false, remove},
		{"a voter to demote", node{listed: faultspec.Voter, id: 5, claims: []claim{{1, faultspec.Learner}}}, false, runAndNotVote},
		{"a learner that nobody claims", node{listed: faultspec.Learner, id: 5}, false, runAndVote},
		{"a learner that an earlier step wants removed", node{listed: faultspec.Learner, id: 5, claims: []claim{{1, faultspec.Removed}, {2, faultspec.Learner}}}, false, run},
		{"a removed node that nobody claims", node{listed: faultspec.Removed, id: 5, forgotten: 5}, false, add},
		{"a voter without its data", node{listed: faultspec.Voter, id: 5, forgotten: 5}, false, replaceMember},
		{"a voter that has joined again", node{listed: faultspec.Voter, id: 6, forgotten: 5}, false, run},
	} {
		if got := c.node.next(c.joint, clusters.MemberLimits{}); got != c.want {
			t.Errorf("%s: action %d, want %d", c.what, got, c.want)
		}
	}
}

// The cluster may have fewer members than the schedule has nodes.
func TestTooFewVotersAreNotRemoved(t *testing.T) {
	three := voters("n1", "n2", "n3")
	m := New(views{"n1": three, "n2": three, "n3": three}, fiveNodes, new(stubs), nil)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := m.Remove(ctx, "n1", Request{Step: 1, MinVoters: 3}); err == nil || !strings.Contains(err.Error(), "2 voters would be left") {
		t.Errorf("got %v", err)
	}
}

// An agent that does not answer in time may have moved the data. Under its ID the node would vote again where it has
// voted.
func TestANodeWhoseDataMayBeGoneIsAnotherMember(t *testing.T) {
	list := voters(fiveNodes...)
	m := New(views{}, fiveNodes, &stubs{asideErr: errors.New("no answer")}, nil)
	m.note("n5", list)
	if err := m.forget(t.Context(), "n5", 1); err == nil {
		t.Fatal("an agent that does not answer has moved the data")
	}
	state := m.note("n5", list)
	if action := state.next(false, clusters.MemberLimits{}); action != replaceMember {
		t.Errorf("action %d for the member that may have lost its data", action)
	}
}

// Two of five voters without their data, and a third removed, would leave two of four: the members could never change
// again.
func TestAMajorityOfTheVotersKeepsItsData(t *testing.T) {
	list := voters(fiveNodes...)
	all := make(views)
	for _, node := range fiveNodes {
		all[node] = list
	}
	m := New(all, fiveNodes, new(stubs), nil)
	for step, node := range []string{"n1", "n2", "n3"} {
		if _, err := m.forgetVoter(t.Context(), node, step+1); (err != nil) != (node == "n3") {
			t.Errorf("the data of %s is put aside: %v", node, err)
		}
	}
	if m.checkVoters("remove", list[3], list, 1) == nil || m.checkVoters("remove", list[0], list, 1) != nil {
		t.Error("with two of five voters without data, only one of these can be removed")
	}
}

// exitingLearner is a cluster with the learner n3, whose process ends after each of its first starts. It is promoted
// only while it runs.
type exitingLearner struct {
	stubs
	views
	exits, starts int
	adopted       bool
}

func (l *exitingLearner) runs() bool { return l.starts > l.exits }

func (l *exitingLearner) AdoptExit(context.Context, string, int) bool {
	l.adopted = !l.runs()
	return l.adopted
}

func (l *exitingLearner) Restart(context.Context, string, int) error {
	if l.adopted {
		l.starts++
	}
	l.adopted = false
	return nil
}

func (l *exitingLearner) Change(context.Context, ...clusters.MemberChange) error {
	if !l.runs() {
		return errors.New("the learner has not caught up")
	}
	l.views["n1"][2].Voter = true
	return nil
}

func TestANewLearnerThatExitsIsStartedAgain(t *testing.T) {
	for _, c := range []struct {
		what          string
		forgotten     uint64
		exits, starts int
		promoted      bool
	}{
		{"a new learner that runs", 9, 0, 1, true},
		{"a new learner that exits twice", 9, 2, 3, true},
		{"a new learner that always exits", 9, 100, joinTries, false},
		{"a demoted voter that exits", 0, 1, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			list := voters("n1", "n2", "n3")
			list[2].Voter = false
			cluster := &exitingLearner{views: views{"n1": list, "n2": list, "n3": list}, exits: c.exits, starts: 1}
			m := New(cluster, fiveNodes[:3], cluster, func(context.Context, string) error { return nil })
			m.node("n3", func(n *node) { n.forgotten = c.forgotten })
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := m.Release(ctx, "n3", Request{Step: 1})
			if (err == nil) != c.promoted || cluster.starts != c.starts {
				t.Errorf("%s: %d starts, %v", c.what, cluster.starts, err)
			}
		})
	}
}

func TestANodeThatAStepHasLeftStoppedIsPending(t *testing.T) {
	three := voters("n1", "n2", "n3")
	for want, down := range map[string]map[string]int{"": nil, "n2": {"n2": 7}} {
		ready := func(context.Context, string) error { return nil }
		m := New(views{"n1": three, "n2": three, "n3": three}, fiveNodes[:3], leftDown{new(stubs), down}, ready)
		m.changed = true
		pending, _ := faultspec.IsStall(m.ProveVoters(t.Context()))
		if got := strings.Join(pending, " "); got != want {
			t.Errorf("%q are pending, want %q", got, want)
		}
	}
}

// leftDown are processes of which some are kept down by steps that have ended.
type leftDown struct {
	*stubs
	by map[string]int
}

func (l leftDown) DownBy(node string) int { return l.by[node] }

func TestAChangeIsGivenUpOnlyAfterItsOwnLimit(t *testing.T) {
	five := voters(fiveNodes...)
	for limit, want := range map[string]time.Duration{"2s": 2 * time.Second, "0s": time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			m := New(views{"n1": five, "n2": five, "n3": five}, fiveNodes, new(stubs), func(context.Context, string) error {
				return nil
			})
			remove := m.Procedures(time.Minute, func(string) bool { return true })["remove"]
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			_, err := remove.Inject(ctx, schedule.Planned{ID: 1, Nodes: []string{"n5"}, Params: schedule.Params{"give-up-after": limit}})
			if took := time.Since(began); err == nil || took != want {
				t.Errorf("with the limit %s it took %s: %v", limit, took, err)
			}
		})
	}
}

// limitedViews are [views] of a system that lacks some changes.
type limitedViews struct {
	views
	limits clusters.MemberLimits
}

func (v limitedViews) Limits() clusters.MemberLimits { return v.limits }

func TestAPromotionIsNotUndoneInASystemThatCannotDemote(t *testing.T) {
	five := voters(fiveNodes...)
	for _, noDemotion := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			system := limitedViews{views{"n1": five, "n2": five, "n3": five}, clusters.MemberLimits{NoDemotion: noDemotion}}
			m := New(system, fiveNodes, new(stubs), func(context.Context, string) error { return nil })
			m.nodes["n5"].claims = []claim{{1, faultspec.Learner}, {2, faultspec.Voter}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, releaseErr := m.Release(ctx, "n5", Request{Step: 2})
			_, promoteErr := m.Promote(ctx, "n5", Request{Step: 3})
			if (releaseErr == nil) != noDemotion || (promoteErr == nil) != noDemotion {
				t.Errorf("without demotions: %t; %v; %v", noDemotion, releaseErr, promoteErr)
			}
		})
	}
}

// keptDown are [stubs] whose processes start only for the step that has ended them, as real ones do.
type keptDown struct{ stubs }

func (p *keptDown) Restart(ctx context.Context, node string, step int) error {
	if p.down[node] != step {
		return nil
	}
	return p.stubs.Restart(ctx, node, step)
}

// A former leader may forward the request for an addition after its step has given it up.
func TestANodeRunsIfItsAdditionTakesEffectAfterItsStepHasEnded(t *testing.T) {
	const removal, addition, kill = 1, 2, 3
	for _, isKilled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			four := voters(fiveNodes[:4]...)
			system := views{"n1": four, "n2": four, "n3": four}
			processes := new(keptDown)
			m := New(system, fiveNodes, processes, func(context.Context, string) error { return nil })
			_, removeErr := m.Remove(t.Context(), "n5", Request{Step: removal})
			patience, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, addErr := m.Add(patience, "n5", faultspec.Voter, Request{Step: addition})
			_, undoErr := m.Release(t.Context(), "n5", Request{Step: addition})
			if removeErr != nil || addErr == nil || undoErr != nil {
				t.Fatal(removeErr, addErr, undoErr)
			}

			for node := range system {
				system[node] = voters(fiveNodes...)
			}
			if isKilled {
				processes.down["n5"] = kill
			}
			_, err := m.Release(t.Context(), "n5", Request{Step: removal})
			if by := processes.DownBy("n5"); err != nil || (by != 0) != isKilled {
				t.Errorf("killed: %t; n5 is down by step %d: %v", isKilled, by, err)
			}
		})
	}
}

func TestNoChangeIsRepeatedAfterTheRunWasStopped(t *testing.T) {
	for ready, want := range map[error]time.Duration{faultspec.ErrStopped: 0, errors.New("no answer"): time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			m := New(views{}, fiveNodes, new(stubs), func(context.Context, string) error { return ready })
			m.unsure = true
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			_, err := m.Release(ctx, "n5", Request{Step: 1})
			if took := time.Since(began); err == nil || took != want {
				t.Errorf("after %q it took %s: %v", ready, took, err)
			}
		})
	}
}

func TestTheSystemIsNotBlamedForAFailedAgent(t *testing.T) {
	if _, blamed := faultspec.IsStall(stalled(errors.New("no leader"), "n1")); !blamed {
		t.Error("an error of the system is no stall")
	}
	ofAgent := errors.Join(errors.New("start n1"), control.AgentError{})
	if _, blamed := faultspec.IsStall(stalled(ofAgent, "n1")); blamed {
		t.Error("an error of an agent is a stall")
	}
}
