package members

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

var demotion = clusters.MemberChange{Op: clusters.DemoteMember, Node: "n3"}

// keepsOldList makes some nodes list n3 as a voter until a time.
func keepsOldList(until time.Duration, nodes ...string) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			if r.Kind == "list" && slices.Contains(nodes, r.Node) && c.History.Elapsed() < until {
				r.Members[2].Voter = true
			}
			return nil
		}
	}
}

// learnerApplies makes the learner n3 begin far behind the others, and apply some entries in each second.
func learnerApplies(perSecond uint64) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.Update(func() { c.Committed = 1000 })
		c.OnState = func(node string, state *histories.State) {
			if node == "n3" {
				state.At = 1 + perSecond*uint64(c.History.Elapsed()/time.Second)
			}
		}
	}
}

// demotesSlowly acknowledges a demotion so late that its request may have been repeated.
func demotesSlowly(isIgnored bool) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		c.OnRequest = func(r *probetest.Request) error {
			if r.Kind == "demote" {
				r.Delay = 2 * slowChange
				r.IsIgnored = isIgnored
			}
			return nil
		}
	}
}

func TestAnAcknowledgedChangeMustHaveItsResult(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := New(c.Env)
		_ = check.Change(ctx, demotion)
		check.AfterHealing(ctx)
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*the learner n2 caught up"},
		"slow followers":    {Want: "valid", Setup: keepsOldList(5*time.Second, "n2", "n3")},
		"a slow learner":    {Want: "valid", Setup: learnerApplies(1)},
		"only a silent leader may know the change": {Want: "nothing", Setup: func(c *probetest.Cluster) {
			keepsOldList(time.Hour, "n2", "n3")(c)
			c.OnEvent = func() { c.Nodes["n1"].Cut = true }
		}},
		"the change is ignored": {
			Want: "invalid a change of n3 had the wrong result",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = r.Kind == "demote"
					return nil
				}
			},
		},
		"a slow change":            {Want: "valid .*each acknowledged change of n2, n3 had", Setup: demotesSlowly(false)},
		"a slow change is ignored": {Want: "unknown a change .*acknowledged late", Setup: demotesSlowly(true)},
		"only the leader lists": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no"), func(r *probetest.Request) bool { return r.Kind == "list" && r.Node != "n1" })
		}},
		"the learner does not list": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no"), func(r *probetest.Request) bool { return r.Kind == "list" && r.Node == "n3" })
		}},
		"one voter does not list": {Want: "unknown .*does not answer `members.list`", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("no"), func(r *probetest.Request) bool { return r.Kind == "list" && r.Node == "n2" })
		}},
		"promotions are refused": {Want: "valid", Setup: func(c *probetest.Cluster) {
			c.Fail(histories.Definite(errors.New("no")), func(r *probetest.Request) bool { return r.Kind == "promote" })
		}},
		"promotions hang": {Want: "unknown the promotion .*does not end", Setup: func(c *probetest.Cluster) {
			c.Fail(probetest.ErrHang, func(r *probetest.Request) bool { return r.Kind == "promote" })
		}},
		"the learner has only a status": {Want: "valid .*a learner reports its status", Setup: func(c *probetest.Cluster) {
			c.Update(func() { c.Committed = 9 })
			c.MuteState("n3")
			c.Env.Observer.Report("n3", histories.Status{Up: true})
		}},
		"the learner answers nothing": {Want: "unknown .*does not answer", Setup: func(c *probetest.Cluster) {
			c.Update(func() { c.Committed = 9 })
			c.MuteState("n3")
		}},
		"another member is dropped": {
			Want: "invalid a change of n3 had the wrong result",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.Members = lists.Filter(r.Members, func(m clusters.Member) bool { return m.Node != "n2" })
					return nil
				}
			},
		},
		"n2 keeps the old members": {Want: "invalid the members on n2 are wrong", Setup: keepsOldList(time.Hour, "n2")},
		"the learner gets nothing": {Want: "invalid the learner n3 does not catch up", Setup: learnerApplies(0)},
	})
}

func TestALeaderAndItsFollowersMustListTheSameMembers(t *testing.T) {
	for _, leader := range []string{"n1", "n2"} {
		for _, wasRepeated := range []bool{false, true} {
			probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
				check := New(c.Env)
				c.Nodes["n3"].Learner = true
				check.Requested.Note(demotion, nil, wasRepeated)
				check.DemandUnder(ctx, leader, []string{"n1", "n2"})
			}, map[string]probetest.Case{
				"a correct cluster": {Want: "valid"},
				"n2 is slow":        {Want: "valid", Setup: keepsOldList(5*time.Second, "n2")},
				"n2 keeps the old members": {
					Want:  "invalid the members are wrong under the leader",
					Setup: keepsOldList(time.Hour, "n2"),
				},
			})
		}
	}
}

func TestNothingIsDemandedOfAChangeThatMayStillHappen(t *testing.T) {
	nodes, removal := []string{"n1"}, clusters.MemberChange{Op: clusters.RemoveMember, Node: "n1"}
	env := probetest.New().Env
	refused, lost := &New(env).Requested, &New(env).Requested
	refused.Note(removal, histories.Definite(errors.New("no")), false)
	lost.Note(removal, errors.New("timeout"), false)
	if refused.compare(nodes, nil) == nil || lost.compare(nodes, nil) != nil {
		t.Errorf("refused: %v; without an answer: %v", refused.compare(nodes, nil), lost.compare(nodes, nil))
	}
}

func TestOnlyPeersThatDisagreeForLongHaveDifferentMembers(t *testing.T) {
	for name, c := range map[string]struct {
		first, second string
		lasts         time.Duration
		differs       bool
	}{
		"a follower never learns of a removal": {"n1 n2", "n1 n2 n3", 4 * time.Second, true},
		"it learns of it soon":                 {"n1 n2", "n1 n2 n3", 2 * time.Second, false},
		"it was removed itself":                {"n1 n3", "n1 n2 n3", 4 * time.Second, false},
		"the order differs":                    {"n1 n2", "n2 n1", 4 * time.Second, false},
	} {
		var got []histories.Event
		synctest.Test(t, func(*testing.T) {
			history := probetest.New().History
			defer func() { got = history.Events() }()
			m := listComparison{latest: make(map[string]memberList)}
			voter := func(node string) clusters.Member { return clusters.Member{Node: node, Voter: true} }
			for ; history.Elapsed() < c.lasts; time.Sleep(100 * time.Millisecond) {
				m.add(history, "n1", lists.Map(strings.Fields(c.first), voter))
				m.add(history, "n2", lists.Map(strings.Fields(c.second), voter))
			}
		})
		if (len(got) == 1) != c.differs || len(got) > 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
