package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
)

// Request sends one request with the client of a node.
type Request func(context.Context, systems.KV) error

// Requests sends the requests of the checks, which the history does not record. It is safe for concurrent use.
type Requests struct{ env *Env }

// Write returns a request that writes a value to a key that no workload uses. If the system's client defines its own
// probe, the request sends that instead.
func (r Requests) Write(value int64) Request {
	return func(ctx context.Context, client systems.KV) error {
		if probe := systems.ClientCapabilitiesOf(client).Probe; probe != nil {
			return probe(ctx)
		}
		return r.WriteTo(keyscan.ReadyKey, value)(ctx, client)
	}
}

// WriteTo returns a request that writes a value to a key. If the system may refuse a value that it already has, each
// try uses a new one instead.
func (r Requests) WriteTo(key string, value int64) Request {
	return func(ctx context.Context, client systems.KV) error {
		_, err := r.env.Marks.Write(ctx, client, key, r.env.Marks.Unused(value))
		return err
	}
}

// Read is a [Request] that reads the key of [Requests.Write].
func (r Requests) Read(ctx context.Context, client systems.KV) error {
	_, err := r.env.Marks.Read(ctx, client, keyscan.ReadyKey)
	return err
}

// WriteAndRead is a [Request] that only a working node answers.
func (r Requests) WriteAndRead(ctx context.Context, client systems.KV) error {
	err := r.Write(1)(ctx, client)
	if err != nil || systems.ClientCapabilitiesOf(client).Probe != nil {
		return err
	}
	return r.Read(ctx, client)
}

// Demand returns nil if one of the nodes serves a request within the limit. See [Client.Demand].
func (r Requests) Demand(ctx context.Context, nodes []string, limit time.Duration, request Request) error {
	return r.WithClient(ctx, r.env.Timeouts.LongestDemand(limit), func(ctx context.Context, c *Client) error {
		return c.Demand(ctx, nodes, limit, request)
	})
}

// DemandWrite returns nil if one of the nodes accepts a write within the limit.
func (r Requests) DemandWrite(ctx context.Context, nodes []string, limit time.Duration) error {
	return r.Demand(ctx, nodes, limit, r.Write(1))
}

// WithClient calls use with a new client, and waits for it like [Env.Await].
func (r Requests) WithClient(ctx context.Context, limit time.Duration, use func(context.Context, *Client) error) error {
	return r.env.Await(ctx, limit, func(ctx context.Context) error {
		c := r.NewClient()
		defer c.Close()
		return use(ctx, c)
	})
}

// StartClients makes n concurrent calls of use. Each call gets its number and a client of its own.
func (r Requests) StartClients(ctx context.Context, n int, use func(context.Context, int, *Client) error) *clock.Group {
	group := clock.NewGroup(ctx, r.env.Clock)
	for i := range n {
		group.Go(func(ctx context.Context) error {
			c := r.NewClient()
			defer c.Close()
			return use(ctx, i, c)
		})
	}
	return group
}

// NewClient returns a client, which the caller must close.
func (r Requests) NewClient() *Client {
	open := clients.Clients{System: r.env.Timeouts.Adapter(r.env.Timeouts.Starts.Begin), Cluster: r.env.Hosts, Pinned: true}
	return &Client{env: r.env, Clients: open, Timeout: r.env.AnswerTimeout}
}

// Client sends requests to the nodes that its caller chooses, and keeps its connections between them. It never fails
// over by itself, so no node can answer for another. It is for one goroutine.
type Client struct {
	clients.Clients
	// Timeout limits the next request.
	Timeout time.Duration
	env     *Env
}

// Ask sends a request to a node once.
func (c *Client) Ask(ctx context.Context, node string, request Request) error {
	client, err := c.Of(node)
	if err != nil {
		return ErrNoClient
	}
	err = c.env.Timeouts.Try(ctx, &c.Timeout, func(ctx context.Context) error { return request(ctx, client.KV) })
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ErrUndecided
	case errors.Is(err, errors.ErrUnsupported):
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	case errors.Is(err, ErrNoAnswer):
		// A late answer must not be mistaken for the answer to the next request.
		c.Close()
	}
	return err
}

// Offer asks one node after the other until one serves a request or the limit is over. It returns the last error.
func (c *Client) Offer(ctx context.Context, nodes []string, limit time.Duration, request Request) error {
	isOver := c.env.Timeouts.Begin(limit)
	c.Timeout = c.env.AnswerTimeout
	for tries := 1; ; tries++ {
		err := c.Ask(ctx, nodes[(tries-1)%len(nodes)], request)
		if err == nil || errors.Is(err, ErrUndecided) || isOver() {
			return err
		}
		_, follows := errors.AsType[*histories.NotLeader](err)
		if follows && tries%len(nodes) != 0 {
			// Another node probably serves it at once, so there is no reason to wait.
			continue
		}
		c.env.Sleep(ctx, RetryPause)
	}
}

// Demand is like [Client.Offer], but its error is evidence against the system. An earlier try may have waited for a
// leader that is gone, so every node is asked once more after the limit. The error quotes each node's last answer.
func (c *Client) Demand(ctx context.Context, nodes []string, limit time.Duration, request Request) error {
	err := c.Offer(ctx, nodes, limit, request)
	if err == nil || errors.Is(err, ErrUndecided) {
		return err
	}
	var mu sync.Mutex
	var refusals []string
	var undecided error
	err = clock.Each(ctx, c.env.Clock, nodes, func(ctx context.Context, node string) error {
		last := c.env.Requests.NewClient()
		defer last.Close()
		last.Timeout = c.Timeout
		err := last.Ask(ctx, node, request)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			// Returning an error ends the other tries.
			return errAccepted
		case errors.Is(err, ErrUndecided):
			undecided = err
		case errors.Is(err, startup.ErrUnfinished):
			undecided = ErrNoClient
		default:
			refusals = append(refusals, fmt.Sprintf("%.200s", node+": "+ShortText(err)))
		}
		return nil
	})
	switch {
	case errors.Is(err, errAccepted):
		return nil
	case undecided != nil:
		return undecided
	}
	slices.Sort(refusals)
	return errors.New(strings.Join(refusals, "; "))
}

var errAccepted = errors.New("a node has accepted the write")
