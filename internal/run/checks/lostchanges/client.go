package lostchanges

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/systems"
)

// client sends the requests of the application without recording them.
type client struct {
	*probe.Client
	env *probe.Env
	// server is the node that has served the latest change.
	server string
}

type request func(context.Context, declared.Client) error

func (c *Check) newClient() *client {
	return &client{Client: c.Requests.NewClient(), env: c.Env, server: c.LeaderFirst(c.Nodes)[0]}
}

// ask sends a request to a node once.
func (c *client) ask(ctx context.Context, node string, send request) error {
	c.Timeout = max(c.env.AnswerTimeout, c.env.OpTimeout, min(c.Timeout, c.env.RecoveryLimit/2))
	err := c.Ask(ctx, node, func(ctx context.Context, kv systems.KV) error { return send(ctx, kv.(declared.Client)) })
	if err == nil {
		c.env.Activity.Note()
	}
	return err
}

// offer asks the nodes in turn, beginning with first, until one serves a request or the limit is over. It returns the
// node that has served.
func (c *client) offer(ctx context.Context, first string, limit time.Duration, send request) (node string, err error) {
	c.env.WaitUntil(ctx, limit, func() bool {
		for _, node = range c.env.NodesFrom(slices.Index(c.env.Nodes, first)) {
			err = c.ask(ctx, node, send)
			if err == nil {
				break
			}
		}
		return err == nil
	})
	return node, err
}

// look reads a register at a node once.
func (c *client) look(ctx context.Context, node string, p *pairs.Pair, n pairs.Number) (sight pairs.Sight, err error) {
	err = c.ask(ctx, node, func(ctx context.Context, client declared.Client) (err error) {
		sight, err = p.Look(ctx, client, n)
		return err
	})
	return sight, err
}

var errNotShown = errors.New("the read does not show the value")

// await returns nil if any node shows a value within a limit, and [errNotShown] if a node has answered without it.
func (c *client) await(ctx context.Context, p *pairs.Pair, n pairs.Number, limit time.Duration) error {
	isMissed := false
	_, err := c.offer(ctx, c.server, limit, func(ctx context.Context, client declared.Client) error {
		sight, err := p.Look(ctx, client, n)
		if err != nil || sight == pairs.Shown {
			return err
		}
		isMissed = true
		return errNotShown
	})
	if err != nil && isMissed && ctx.Err() == nil {
		return errNotShown
	}
	return err
}

// write writes a new value of a pair. Each try has a new register, because an earlier try may still take effect.
func (c *client) write(ctx context.Context, w *pairs.Workload, p *pairs.Pair) (n pairs.Number, err error) {
	// The answer of the leader says more than that of a follower, which may have been asked last.
	var ofLeader error
	server, err := c.offer(ctx, c.server, c.env.DemandLimit(), func(ctx context.Context, client declared.Client) error {
		n = w.Unused(p)
		err := p.Write(ctx, client, n)
		if err != nil && !errors.As(err, new(*histories.NotLeader)) {
			ofLeader = err
		}
		return err
	})
	if err != nil {
		return 0, cmp.Or(ofLeader, err)
	}
	c.server = server
	return n, nil
}

// writeAgain offers the change of one register until a node acknowledges it.
func (c *client) writeAgain(ctx context.Context, p *pairs.Pair, n pairs.Number) error {
	_, err := c.offer(ctx, c.server, c.env.DemandLimit(), func(ctx context.Context, client declared.Client) error {
		return p.Write(ctx, client, n)
	})
	return err
}
