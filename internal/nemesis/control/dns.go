package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// HideNames sets whether the host names of the other nodes are unresolvable on a node. It returns the evidence when the
// node's agent agrees, which can take five seconds because Go caches /etc/hosts.
func (c *Controller) HideNames(ctx context.Context, node string, hidden bool) (string, error) {
	hider, can := c.cluster.(clusters.NameHider)
	if !can {
		return "", futileError{errors.New("this cluster cannot hide host names")}
	}
	if err := hider.HideNames(node, hidden); err != nil {
		return "", fmt.Errorf("change the host names on %s: %w", node, err)
	}
	for _, other := range c.Nodes() {
		want := other == node || !hidden // its own name shows that the agent answers
		for c.resolves(ctx, node, other) != want {
			if !wait.Sleep(ctx, resolvePoll) {
				return "", fmt.Errorf("the resolver of %s has not noticed the change for %s: %w", node, other, ctx.Err())
			}
		}
	}
	if hidden {
		return node + ": resolves only its own name", ctx.Err()
	}
	return node + ": resolves the names of all nodes", nil
}

func (c *Controller) resolves(ctx context.Context, asked, node string) bool {
	_, err := Call(ctx, c, asked, agent.Resolve{Name: clusters.HostName(c.cluster, node)})
	return err == nil
}
