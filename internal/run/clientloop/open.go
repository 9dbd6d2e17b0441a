package clientloop

// This file has the open clients of a system, one for each node.

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// OpenClients open a client of each node that is asked. They are for one goroutine.
type OpenClients struct {
	System  systems.System
	Cluster clusters.Cluster
	Home    string // the node that is asked first
	// Pinned clients do not fail over, so that no other node answers for a silent one.
	Pinned bool
	open   map[string]OpenClient
	last   string // the node whose client performed the last operation; empty: none
}

// OpenClient is an open client of one node.
type OpenClient struct {
	systems.KV
	Can systems.ClientCapabilities
}

// Of returns the client of a node.
func (c *OpenClients) Of(node string) (OpenClient, error) {
	if opened, ok := c.open[node]; ok {
		return opened, nil
	}
	kv, err := c.System.Open(c.Cluster, node)
	if err != nil {
		return OpenClient{}, err
	}
	opened := OpenClient{kv, systems.ClientCapabilitiesOf(kv)}
	if c.Pinned && opened.Can.Stay != nil {
		opened.Can.Stay()
	}
	if c.open == nil {
		c.open = make(map[string]OpenClient)
	}
	c.open[node] = opened
	return opened, nil
}

// Ask performs an operation at a node, and then at the leader among others if the node refuses it because it does not
// lead: see [systems.AskLeader]. So it does if the node is down, unless the clients or the operation are pinned. Ask
// returns the node that was asked last, and its client.
func (c *OpenClients) Ask(
	ctx context.Context, others []string, node string, pinned bool, perform func(systems.KV) error,
) (asked string, client OpenClient, err error) {
	asked, err = systems.AskLeader(ctx, others, node, pinned || c.Pinned, func(node string) (err error) {
		if client, err = c.Of(node); err != nil {
			return histories.Definite(err)
		}
		if previous, used := c.open[c.last]; used && c.last != node && client.Can.Continue != nil {
			client.Can.Continue(previous.KV)
		}
		c.last = node
		return perform(client.KV)
	})
	return asked, client, err
}

// Asked returns the node to which the present or the last request has gone.
func (c *OpenClients) Asked() string { return c.last }

// Close closes all clients. The next operation opens new ones.
func (c *OpenClients) Close() {
	for _, client := range c.open {
		_ = client.Close() // nothing is lost with a connection
	}
	clear(c.open)
	c.last = ""
}
