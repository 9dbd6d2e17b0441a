package reference

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/systems/refclient"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems"
)

// phases returns the run of the cluster. The clients begin at the time 0 whether or not the nodes serve, because any
// request before that would disturb the elections that some seeds arrange.
func (c *cluster) phases() probe.Config {
	o := &c.options
	config := probe.Config{
		Nodes: o.Nodes, Clients: o.Clients, End: c.clientsEnd, Backoff: clientloop.DefaultBackoff,
		Disturbed: true, // even without a schedule, the network loses and delays messages
		OpTimeout: o.OpTimeout, RecoveryLimit: o.RecoveryLimit,
		ReadyLimit: -c.now, ClientsWait: -c.now, GroupWriters: o.Groups.Count,
		AnswerTimeout: max(o.OpTimeout, 2*maxSync), // a write must not fail because of a slow disk
		ProbeFaults:   o.ProbeFaults, ProbeSeed: o.Seed, ServeWithin: o.RecoveryLimit,
		MembersMayDiffer: true, ExtraClients: o.ExtraClients,
		Adapter:  simulated.Adapter(func(node string) systems.KV { return newProbeClient(c, node) }),
		Can:      systems.Capabilities{State: c.stateOfNode, Limits: systems.Limits(refclient.Limits())},
		Workload: o.Workload, Generator: o.Generator,
		Client: func(home string, pinned bool) clientloop.Client { return newClient(c.running, home, pinned) },
		AfterFinalReads: func(time.Duration, bool) {
			c.runUntil(c.now+o.RecoveryLimit, c.appliedAlike) // the simulation sees that sooner than a poll
		},
		Clock: timelineClock{c}, History: c.history, Observer: c.statuses,
	}
	config.Can.Limits.Sessions = cmp.Or(c.conditions.limits.Sessions, config.Can.Limits.Sessions)
	if o.Groups.several() {
		config.Groups = probe.Groups{Count: o.Groups.Count, Main: o.Groups.Main, Of: o.Groups.Of, Keys: o.Groups.Keys}
	} else {
		config.Can.Membership = operator{cluster: c}
		config.HasUntrackedChange = func(node string) bool { return c.host(node).place.asked }
	}
	return config
}

func (c *cluster) stateOfNode(_ context.Context, _ clusters.Cluster, node string) (histories.State, error) {
	p := c.host(node).process
	if p == nil {
		return histories.State{}, errRefused
	}
	return *p.state(), nil
}

// probeClient is the client for the requests outside of the workload. Each has a session of its own, so that one which
// is still in flight cannot affect the next. Only the probes of limits need a session that lasts.
type probeClient struct {
	refclient.Client
	cluster *cluster
	node    string
}

func newProbeClient(c *cluster, node string) *probeClient {
	p := &probeClient{cluster: c, node: node}
	p.Transport = p
	if c.keepsSessions {
		p.ID = c.newSession()
	}
	return p
}

// Do implements [refclient.Transport].
func (p *probeClient) Do(ctx context.Context, command kv.Command, stale bool) (kv.Result, error) {
	c := newClient(p.cluster.running, p.node, true)
	if p.ID != "" {
		c.Session = p.Session
	}
	result, err := c.Do(ctx, command, stale)
	p.Sequence = c.Sequence
	return result, err
}

// Changes implements [refclient.Transport].
func (p *probeClient) Changes(ctx context.Context, from, to string, after int64) ([]kv.Change, int64, error) {
	return newClient(p.cluster.running, p.node, true).Changes(ctx, from, to, after)
}

func (p *probeClient) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Rewind: p.Rewind}
}

func (*probeClient) Close() error { return nil }

// phasesCluster is the [phases.Cluster] of a simulation.
type phasesCluster struct{ *cluster }

func (c phasesCluster) Begin(context.Context) error {
	c.runUntil(0, c.isInterrupted)
	return nil
}

func (c phasesCluster) Inject(ctx context.Context, work func(context.Context) error) error {
	c.scheduleNemesis()
	err := work(ctx)
	if c.Script() == nil {
		c.runUntil(c.options.TimeLimit, c.isInterrupted) // the generator may have ended before
	}
	c.clientsEnd = min(c.clientsEnd, c.now)
	return err
}

// Observe passes on only the events of clients, because the nemesis gets the others from the trace when they happen.
func (c phasesCluster) Observe(e schedule.Event) {
	if e.State != schedule.Acknowledged {
		return
	}
	c.lastServed = c.now
	if c.awaited.updates {
		c.trigger(e)
	}
}

func (c phasesCluster) Heal(context.Context) (healed bool, err error) {
	if c.broken == "" {
		c.nemesis.HealAll(c.now)
	}
	c.limitSyncTimes()
	c.restoreMembers(c.isInterrupted)
	c.succeed(c.isInterrupted)
	c.keepsSessions = slices.Contains(c.options.ProbeFaults, faultspec.ProbeLimits)
	return true, nil
}

func (c phasesCluster) SetPaused(_ context.Context, node string, paused bool) error {
	c.host(node).pause(paused)
	return nil
}

func (c phasesCluster) SetKilled(_ context.Context, node string, killed bool) error {
	if killed {
		c.host(node).kill("")
	} else {
		c.faults().Start(node)
	}
	return nil
}

func (c phasesCluster) SetCuts(_ context.Context, pairs []faultspec.Pair) error {
	c.cut(pairs)
	return nil
}

func (c phasesCluster) IsLost(string) bool { return false }

func (c phasesCluster) Condition() probe.Condition {
	if c.broken != "" {
		return probe.Broken
	}
	return probe.NoViolationYet
}
