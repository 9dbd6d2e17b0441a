package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// processes lets an operator kill and start the nodes of the fake.
type processes struct {
	membership.Processes
	fake *probetest.Cluster
}

func (p processes) TakeOver(ctx context.Context, node string, _ int) (string, error) {
	return "", p.fake.SetKilled(ctx, node, true)
}

func (p processes) Restart(ctx context.Context, node string, _ int) error {
	return p.fake.SetKilled(ctx, node, false)
}

func (processes) PutAside(context.Context, string, func()) error { return nil }
func (processes) AwaitServing(context.Context, string) error     { return nil }

type hosts struct{ clusters.Cluster }

func (hosts) Host(string) clusters.Host { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "" }

// unjoinable keeps the lost nodes from joining, which happens only after the demands.
type unjoinable struct{ processes }

func (unjoinable) AwaitServing(context.Context, string) error {
	return errors.New("the test ends here")
}

func TestARebuiltClusterMustServeAndHaveTheLastWrite(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Can.Rebuild = &systems.Rebuild{Prepare: func(context.Context, clusters.Cluster, string) error {
			c.Update(func() { c.Nodes = map[string]*probetest.Node{"n1": c.Nodes["n1"]} })
			return nil
		}}
		stop := func(ctx context.Context, node string, _ int) error { return c.SetKilled(ctx, node, true) }
		operators := membership.New(nil, c.Env.Nodes, unjoinable{processes{fake: c}}, nil).Operators(stop)
		rebuild := (&Emergency{Env: c.Env, Members: members.New(c.Env)}).Procedures(operators)["rebuild"]
		if _, err := rebuild.Inject(ctx, schedule.Planned{ID: 1}); err != nil {
			t.Error(err)
		}
		_, _ = rebuild.Heal(ctx, schedule.Planned{ID: 1})
	}, map[string]probetest.Case{
		"a correct cluster": {Want: "valid .*each rebuild kept the last write"},
		"the survivor forgets": {Want: "invalid the rebuild from n1 lost a write", Setup: func(c *probetest.Cluster) {
			c.OnEvent = func() { clear(c.Values) }
		}},
	})
}

func readsAreStaleAtFirst(c *probetest.Cluster) {
	c.OnRequest = func(r *probetest.Request) error {
		r.IsIgnored = r.Kind == "get" && c.History.Elapsed() < time.Second
		return nil
	}
}

func TestARestoredClusterMustServeAndHaveTheLastWrite(t *testing.T) {
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		c.Env.Hosts = hosts{}
		c.Env.WriteFile = func(context.Context, string, string, []byte) error { return nil }
		c.Env.Can.Restore = &systems.Restore{
			Backup:  func(context.Context, clusters.Cluster, string, string) ([]byte, error) { return []byte("data"), nil },
			Prepare: func(context.Context, clusters.Cluster, string, string) error { return nil },
		}
		check := &Emergency{Env: c.Env, Members: members.New(c.Env)}
		restore := check.Procedures(membership.New(nil, c.Env.Nodes, processes{fake: c}, nil).Operators(nil))["restore"]
		step := schedule.Planned{ID: 1, Params: schedule.Params{"from": schedule.Follower}}
		_, injectErr := restore.Inject(ctx, step)
		_, healErr := restore.Heal(ctx, step)
		c.Env.Say("%v", errors.Join(injectErr, healErr))
	}, map[string]probetest.Case{
		"a correct cluster":         {Want: "valid .*each restore kept the last write"},
		"the first reads are stale": {Want: "unknown a read of a check has missed", Setup: readsAreStaleAtFirst},
		"they are stale, as stated": {Want: "valid", Setup: func(c *probetest.Cluster) {
			readsAreStaleAtFirst(c)
			c.Env.Consistency = consistency.Sequential
		}},
		"the last write is unreadable": {Want: "unknown the last write .*cannot be read", Setup: func(c *probetest.Cluster) {
			c.Fail(errors.New("404"), func(r *probetest.Request) bool { return r.Key == markKey && c.HasRestarted })
		}},
		"the source never catches up": {
			Want: "nothing.*no node is known to have every write",
			Setup: func(c *probetest.Cluster) {
				c.OnState = func(node string, state *histories.State) {
					if node == "n3" {
						state.At = 0
					}
				}
			},
		},
		"the backup lacks a write": {
			Want: "invalid the restore from a backup of n3 lost a write",
			Setup: func(c *probetest.Cluster) {
				c.OnRequest = func(r *probetest.Request) error {
					r.IsIgnored = r.Kind == "get" && c.HasRestarted
					return nil
				}
			},
		},
		"nobody leads afterwards": {
			Want: "invalid the cluster did not serve after its restore",
			Setup: func(c *probetest.Cluster) {
				c.Fail(probetest.ErrHang, func(*probetest.Request) bool { return c.HasRestarted })
			},
		},
	})
}
