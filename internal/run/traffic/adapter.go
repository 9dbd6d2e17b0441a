package traffic

import (
	"cmp"
	"context"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// opener returns the function that opens a client of the workload.
func (c *Clients) opener() clientloop.Open {
	if c.Client != nil {
		return c.Client
	}
	router := &leaders.Router{
		Followers: &c.Followers, Nodes: c.Nodes, Leader: &c.Observer.Inferred,
		SeveralGroups: max(c.Groups.Count, c.Can.Groups) > 1,
	}
	return func(home string, pinned bool) clientloop.Client {
		client := &adapterClient{run: c, router: router}
		client.open = clients.Clients{System: c.Timeouts.Adapter(client.beginStart), Cluster: c.Hosts, Home: home, Pinned: pinned}
		return client
	}
}

// adapterClient is the [clientloop.Client] of a system with an adapter.
type adapterClient struct {
	run    *Clients
	router *leaders.Router
	open   clients.Clients
	// startWasSlow is true if a client program has started slowly since the current request began.
	startWasSlow bool
}

func (c *adapterClient) Ready(ctx context.Context, node string) error {
	if c.open.Pinned && c.run.Cluster.IsLost(c.open.Home) {
		return clientloop.ErrStop
	}
	// Opening the client comes first, because it may have to start a program.
	_, err := c.open.Of(node)
	if c.run.AwaitRelease != nil && !c.open.Pinned {
		c.run.AwaitRelease(ctx, node)
	}
	return cmp.Or(c.run.History.Err(), err)
}

func (c *adapterClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	if c.run.Can.ClientPrograms {
		ctx = startup.Observe(ctx, c.beginStart)
	}
	// A start before the operation has used none of its timeout.
	c.startWasSlow = false
	var asked clients.Client
	ask := func(others []string, first string, perform func(string, systems.KV) error) (node string, err error) {
		// A stale read, like a final one, tests the node of its client.
		node, asked, err = c.open.Ask(ctx, others, first, op.Stale, func(kv systems.KV) error {
			// Little of the timeout is left after a slow start. A timeout would end the program again, whereas failing now
			// lets the next operation use it.
			if c.startWasSlow {
				c.startWasSlow = false
				return histories.Definite(startup.ErrUnfinished)
			}
			return perform(c.open.Asked(), kv)
		})
		return node, err
	}
	routed := op
	if op.Final && op.F == "read" && c.run.MustServeReads(c.open.Home) {
		routed.Node = cmp.Or(op.Node, c.open.Home)
	}
	answer := c.router.Perform(routed, c.open.Home, ask, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, c.run.Workload, kv, op)
	})
	if asked.Can.Attempts != nil {
		answer.Attempts = asked.Can.Attempts()
	}
	return answer
}

func (c *adapterClient) Close() error {
	c.open.Close()
	return nil
}

// A start is slow if it takes longer than the timeout of an operation divided by slowStartShare.
const slowStartShare = 4

// beginStart is called when the client begins to wait for its program to start. It records a slow start, so that the
// checkers do not count that time against the system.
func (c *adapterClient) beginStart() (end func()) {
	since := c.run.History.Elapsed()
	endInMeter := c.run.Timeouts.Starts.Begin()
	return func() {
		endInMeter()
		if c.run.History.Elapsed()-since > c.run.OpTimeout/slowStartShare {
			c.startWasSlow = true
			c.run.Record(histories.Event{F: histories.ClientStart, Node: c.open.Home, Since: since})
		}
	}
}
