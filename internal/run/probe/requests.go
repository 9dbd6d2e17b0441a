package probe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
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
	open := r.env.Timeouts.Clients(r.env.Timeouts.Starts.Begin, "", true)
	return &Client{env: r.env, OpenClients: open, Timeout: r.env.AnswerTimeout}
}

// Client sends requests to the nodes that its caller chooses, and keeps its connections between them. It is pinned at
// first, so that no node can answer for another. It is for one goroutine.
type Client struct {
	clientloop.OpenClients
	// Timeout limits the next request.
	Timeout time.Duration
	env     *Env
	// served is the node that has last served a request of [Client.Ask].
	served string
}

// ErrNoAnswer means that a request has timed out.
var ErrNoAnswer = errors.New("no answer")

// Try sends a request once. If no answer arrives in time, Try doubles the timeout for the next call. The timeout begins
// short because some nodes never answer a request that came too early, and it grows because others are just slow.
func (c *Client) Try(ctx context.Context, client systems.KV, request Request) error {
	limited, cancel := c.env.Timeouts.WithTimeout(ctx, c.Timeout)
	defer cancel()
	err := request(limited, client)
	hasExpired := limited.Err() != nil || errors.Is(err, context.DeadlineExceeded)
	if err == nil || !hasExpired || errors.Is(err, startup.ErrUnfinished) {
		return err
	}
	err = fmt.Errorf("%w within %s", ErrNoAnswer, c.Timeout)
	c.Timeout = max(c.Timeout, min(2*c.Timeout, MaxAnswerTimeout))
	return err
}

// Ask sends a request to a node once. An error that is no evidence against the node becomes [ErrUndecided].
func (c *Client) Ask(ctx context.Context, node string, request Request) error {
	client, err := c.Of(node)
	if err != nil {
		return ErrNoClient
	}
	err = c.Try(ctx, client.KV, request)
	switch {
	case err == nil:
		c.served = node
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

// Value is a value that a check has written. Its key is written only once, so it is known what a read must return.
type Value struct {
	Key    string
	Number int64
	// Size is the length to which the number is padded. If it is 0, the value is a plain integer.
	Size int
	// IsDeleted is true if a read must no longer find the value.
	IsDeleted bool
}

type wrongAnswer struct{ error }

// Wrong returns the error for an answer that no correct system gives. Unlike a missing answer, it is not undone by a
// later success.
func Wrong(format string, args ...any) error { return wrongAnswer{fmt.Errorf(format, args...)} }

// IsWrong reports whether an error comes from [Wrong].
func IsWrong(err error) bool { return errors.As(err, new(wrongAnswer)) }

// CatchWrong returns a request that treats a wrong answer to read as a success, so that a demand does not go on to
// another node, whose right answer would hide it. The function caught returns the first wrong answer, or nil.
func CatchWrong(read Request) (request Request, caught func() error) {
	var first atomic.Value
	request = func(ctx context.Context, client systems.KV) error {
		err := read(ctx, client)
		if !IsWrong(err) {
			return err
		}
		first.CompareAndSwap(nil, wrongAnswer{err})
		return nil
	}
	return request, func() error {
		err, _ := first.Load().(error)
		return err
	}
}

// Store returns a request that writes a value.
func (r Requests) Store(v Value) Request {
	return func(ctx context.Context, client systems.KV) error {
		_, err := r.env.Marks.Write(payload.WithExactSize(ctx, v.Size), client, v.Key, v.Number)
		return err
	}
}

// verify returns a request that reads a value, and fails with [Wrong] if the key is not as it should be.
func (r Requests) verify(v Value) Request {
	return func(ctx context.Context, client systems.KV) error {
		found, answer, err := r.env.Marks.Find(payload.WithExactSize(ctx, v.Size), client, v.Key, v.Number)
		switch {
		case errors.Is(err, marks.ErrUnknown):
			return fmt.Errorf("%w: %w", ErrUndecided, err)
		case err != nil || found != v.IsDeleted:
			return err
		case found:
			return Wrong("the key %s still has the value %d", v.Key, v.Number)
		case answer.IsNil():
			return Wrong("the key %s has no value, although its write was acknowledged", v.Key)
		case answer.Equal(histories.Int(-v.Number)):
			return Wrong("the value of the key %s is damaged", v.Key)
		}
		return Wrong("the key %s has the value %s instead of %d", v.Key, answer, v.Number)
	}
}

// ReadBack reads each value from the first of the nodes that answers, and returns how many were right. It stops at the
// first wrong or missing answer. Each value has the whole limit, so a slow system takes longer, but is read completely.
func (r Requests) ReadBack(
	ctx context.Context, nodes []string, values iter.Seq[Value], limit time.Duration,
) (int, error) {
	var right atomic.Int64
	timeout := r.env.Convergence + 3*r.env.Timeouts.LongestDemand(limit)
	err := r.env.AwaitSteps(ctx, timeout, func(ctx context.Context, step func()) error {
		c := r.NewClient()
		defer c.Close()
		order := nodes
		for value := range values {
			if err := c.demandRight(ctx, order, limit, r.verify(value)); err != nil {
				return err
			}
			// A node that declines can cost a pause each time, so the one that has served is asked first for a while.
			order = nodes
			count := right.Add(1)
			if first := slices.Index(nodes, c.served); first > 0 && count%returnAfter != 0 {
				order = slices.Concat(nodes[first:], nodes[:first])
			}
			step()
			r.env.Activity.Note()
		}
		return nil
	})
	return int(right.Load()), err
}

// returnAfter is the number of values after which [Requests.ReadBack] begins with its first node again.
const returnAfter = 64

// demandRight is like [Client.Demand], but no other node can make up for a wrong answer. If the system allows stale
// reads, a wrong answer counts only when it has lasted until the limit.
func (c *Client) demandRight(ctx context.Context, nodes []string, limit time.Duration, read Request) error {
	end := c.env.Clock.Now() + max(limit, c.env.Convergence)
	for {
		request, caught := CatchWrong(read)
		err := c.Demand(ctx, nodes, limit, request)
		switch {
		case caught() == nil:
			return err
		case c.env.ReadsAreLatest() || c.env.Clock.Now() >= end:
			return caught()
		case !c.env.Sleep(ctx, RetryPause):
			return ErrUndecided
		}
	}
}
