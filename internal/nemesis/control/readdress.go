package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// MoveLimit is the time for a node to get another address, and again for its name to follow. Kubernetes replaces a pod
// for that, which may have to pull its image.
const MoveLimit = 3 * time.Minute

const resolvePoll = 100 * time.Millisecond

// Readdress gives a node another IP address, and returns the former and the new one. The node's process must be down.
// The node gets a new agent without any fault, because a session may not survive the change; requests wait for it. A
// change that has begun is completed, and if that fails the node is lost.
func (c *Controller) Readdress(
	ctx context.Context, node string, process clusters.Process,
) (from, to string, err error) {
	if clusters.HostName(c.cluster, node) == "" {
		return "", "", futileError{errors.New("the nodes of this cluster have no host names")}
	}
	from, err = addressOf(ctx, c.cluster.Listen(node, c.options.Port))
	if err == nil {
		err = c.agents[node].turn.Acquire(ctx, wholeTurn)
	}
	if err != nil {
		return "", "", fmt.Errorf("move %s: %w", node, err)
	}
	defer c.agents[node].turn.Release(wholeTurn)
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), MoveLimit)
	defer cancel()
	if err = c.move(ctx, node, process); err == nil {
		to, err = addressOf(ctx, c.cluster.Listen(node, c.options.Port))
	}
	if err == nil && to == from {
		return "", "", fmt.Errorf("%s has got its address %s again", node, from)
	}
	if err != nil {
		c.options.OnLost(node, &LostError{What: "the host, while its address changed,", Worked: began, Err: err})
		return "", "", AgentError{fmt.Errorf("move %s: %w", node, err)}
	}
	return from, to, nil
}

// move changes the address between the end of the node's agent and the start of the next one, and tells the others.
func (c *Controller) move(ctx context.Context, node string, process clusters.Process) error {
	s := c.agents[node].Load()
	if err := s.failure(); err != nil {
		return err // a lost agent must stay lost
	}
	byeErr := s.bye(ctx, func(err *LostError) { c.options.OnLost(node, err) })
	abandonErr := s.abandon(ctx) // also after an error, so that the session ends
	if err := errors.Join(byeErr, abandonErr); err != nil {
		return fmt.Errorf("end its agent: %w", err)
	}
	if err := c.cluster.(clusters.Readdresser).Readdress(ctx, node); err != nil {
		return fmt.Errorf("change its address: %w", err)
	}
	s, err := c.attach(ctx, node)
	if err != nil {
		return fmt.Errorf("start its next agent: %w", err)
	}
	c.agents[node].Store(s)
	// Other faults may ask about the process before its restart. An idle program is started and killed in its place, so
	// that the new agent answers them as it would for any process that is down.
	process.Argv = append(c.options.Argv(node), "idle")
	process.MarkRestarts = false
	if _, err := call(ctx, s, agent.Start{Process: process}); err != nil {
		return fmt.Errorf("start an idle program: %w", err)
	}
	if _, err := call(ctx, s, agent.Signal{Process: process.Name, Signal: "kill"}); err != nil {
		return fmt.Errorf("kill the idle program: %w", err)
	}
	others := slices.DeleteFunc(slices.Clone(c.Nodes()), func(other string) bool { return other == node })
	return wait.ForEach(others, func(other string) error {
		hello, err := c.hello(ctx, other) // with links, each node has an address of its own for the moved one
		if err == nil {
			_, err = Call(ctx, c, other, agent.Moved{Node: node, Peer: hello.Peers[node]})
		}
		return err
	})
}

// AwaitName waits until a node's host name has only its present address on every node, and returns the name. If that
// does not happen, the node is lost: no system could find it.
func (c *Controller) AwaitName(ctx context.Context, node string) (string, error) {
	name := clusters.HostName(c.cluster, node)
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), MoveLimit)
	defer cancel()
	err := c.everywhere(func(asked string) error {
		for {
			reply, err := Call(ctx, c, asked, agent.Resolve{Name: name})
			want, _ := addressOf(ctx, c.cluster.Listen(node, c.options.Port)) // another step may have changed it again
			if err == nil && !slices.Equal(slices.Compact(reply.Addresses), []string{want}) {
				err = fmt.Errorf("on %s it has the addresses %v instead of %s", asked, reply.Addresses, want)
			}
			if err == nil || c.agents[asked].Load().isBroken() || !wait.Sleep(ctx, resolvePoll) {
				return err
			}
		}
	})
	if err != nil {
		c.options.OnLost(node, &LostError{What: "the host name " + name, Worked: began, Answers: true, Err: err})
	}
	return name, err
}
