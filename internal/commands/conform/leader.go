package conform

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// leaderClient is a client of one node. If the node is down, or refuses an operation because it is not the leader,
// the operation is sent to another one, as in a run.
type leaderClient struct {
	*clientloop.OpenClients
	last   clientloop.OpenClient // the client that was asked last
	served string                // its node
	// movesOn is true if the next operation goes to another node after an indeterminate error that a rule describes.
	movesOn bool
}

// openLeaderClient opens a client of node, which must not fail.
func openLeaderClient(system systems.System, cluster clusters.Cluster, node string) (*leaderClient, error) {
	c := &clientloop.OpenClients{System: system, Cluster: cluster, Home: node}
	first, err := c.Of(node)
	return &leaderClient{OpenClients: c, last: first, served: node}, err
}

func (c *leaderClient) ask(
	ctx context.Context, perform func(systems.KV) (histories.Reply, error),
) (reply histories.Reply, err error) {
	c.served, c.last, err = c.Ask(ctx, c.Cluster.Nodes(), c.Home, false, func(kv systems.KV) (err error) {
		reply, err = perform(kv)
		return err
	})
	if c.movesOn && clientloop.IsAnswer(err) && answers.UnmatchedStatus(err) == 0 {
		nodes := c.Cluster.Nodes()
		c.Home = nodes[(slices.Index(nodes, c.served)+1)%len(nodes)]
	}
	return reply, err
}

func (c *leaderClient) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.ask(ctx, func(kv systems.KV) (histories.Reply, error) { return kv.Get(ctx, key) })
}

func (c *leaderClient) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return c.ask(ctx, func(kv systems.KV) (histories.Reply, error) { return kv.Put(ctx, key, value) })
}

func (c *leaderClient) CompareAndSwap(
	ctx context.Context, key string, expected, replacement int64,
) (histories.Reply, error) {
	return c.ask(ctx, func(kv systems.KV) (histories.Reply, error) {
		return kv.CompareAndSwap(ctx, key, expected, replacement)
	})
}

func (c *leaderClient) PerformsAll(workload string) bool {
	named, is := c.last.KV.(workloads.ByName)
	return is && named.PerformsAll(workload)
}

func (c *leaderClient) PerformByName(
	ctx context.Context, workload, f, key string, value histories.Value,
) (histories.Reply, error) {
	return c.ask(ctx, func(kv systems.KV) (histories.Reply, error) {
		named, is := kv.(workloads.ByName)
		if !is {
			return histories.Reply{}, histories.InHarness(fmt.Errorf("a %T performs no operation by its name", kv))
		}
		return named.PerformByName(ctx, workload, f, key, value)
	})
}

func (c *leaderClient) Capabilities() systems.ClientCapabilities { return c.last.Can }

func (c *leaderClient) Close() error {
	c.OpenClients.Close()
	return nil
}
