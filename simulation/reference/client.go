package reference

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/server"
)

// connection is the client of one process. It has the methods of the real client, package systems/raftnode, and
// the same rules: a session makes sure that an operation is applied once, so an indeterminate one is sent a
// second time, to the next node.
type connection struct {
	thread   *thread
	home     string
	pinned   bool // uses no other node
	session  string
	sequence uint64
	attempts int
	tokens   map[string]uint64 // fencing tokens, by lock
}

func newClient(t *thread, home string, pinned bool) *connection {
	t.cluster.sessions++
	return &connection{thread: t, home: home, pinned: pinned, session: "s" + strconv.Itoa(t.cluster.sessions)}
}

// do performs an operation, and sends it again as long as its outcome is indeterminate and attempts are left.
// After an indeterminate attempt only a mismatch is definite: it is the result that the session has stored.
func (c *connection) do(ctx context.Context, q replica.Request) (kv.Result, error) {
	c.sequence++
	c.attempts = 0
	if q.Kind == replica.Propose {
		q.Command.Session, q.Command.Sequence = c.session, c.sequence
	}
	nodes := c.thread.cluster.options.Nodes
	at := slices.Index(nodes, c.home)
	attempts := 2
	if c.pinned {
		attempts = 1
	}
	var indeterminate error
	for attempt := range attempts {
		if attempt > 0 && ctx.Err() != nil {
			break
		}
		deadline, _ := ctx.Deadline()
		share := (deadline.Sub(Epoch) - c.thread.cluster.now) / time.Duration(attempts-attempt)
		result, err := c.try(nodes[(at+attempt)%len(nodes)], share, q)
		switch {
		case err == nil, errors.As(err, new(*histories.Refusal)):
			return result, err
		case histories.Outcome(err) != histories.Fail:
			indeterminate = errors.Join(indeterminate, err)
		case indeterminate == nil:
			return result, err
		}
	}
	return kv.Result{}, indeterminate
}

var (
	errRefused = errors.New("connection refused")
	errReset   = errors.New("connection reset by peer")
	errTimeout = errors.New("timeout awaiting the answer")
)

// try sends a request once, and waits for the answer at most as long as limit. The node answers slightly earlier.
func (c *connection) try(node string, limit time.Duration, q replica.Request) (kv.Result, error) {
	q.Ticks = int((limit*9/10 + tick - 1) / tick)
	var reply replica.Reply
	err := c.exchange(node, limit, func(p *process, answer func(error)) {
		p.request(q, func(r replica.Reply, err error) {
			reply = r
			answer(err)
		})
	})
	err = outcome(node, reply, err)
	if _, refused := err.(*histories.Refusal); q.Kind == replica.Propose && (err == nil || refused) {
		c.thread.cluster.repeat(&q, refused)
	}
	return reply.Result, err
}

// repeat lets a late copy of an applied request arrive, in some simulations. Its session must recognise the copy.
func (c *cluster) repeat(q *replica.Request, refused bool) {
	if every := c.conditions.repeats; every == 0 || !c.isStormy() || !c.chance(every) {
		return
	}
	c.after(c.around(20*time.Millisecond), func() {
		p := c.anyHost().process
		if p == nil {
			return
		}
		p.input(func() error {
			p.request(*q, func(reply replica.Reply, err error) {
				if refused && err == nil && reply.Outcome == replica.Done {
					p.input(func() error {
						return fmt.Errorf("request %d of session %s was refused, but a late copy of it took effect",
							q.Command.Sequence, q.Command.Session)
					})
				}
			})
			return nil
		})
	})
}

// exchange lets a node serve a request, and waits for its answer at most as long as limit.
func (c *connection) exchange(node string, limit time.Duration, serve func(p *process, answer func(error))) error {
	cluster, wake := c.thread.cluster, c.thread.once()
	result := errTimeout
	answer := func(err error) {
		cluster.transmit(cluster.wire(node, clusters.Client), func() { result = err; wake() })
	}
	cluster.transmit(cluster.wire(clusters.Client, node), func() {
		p := cluster.host(node).process
		if p == nil {
			answer(errRefused)
			return
		}
		p.input(func() error { serve(p, answer); return nil })
	})
	cluster.after(limit, wake)
	c.thread.wait()
	if result != errRefused {
		c.attempts++
	}
	return result
}

// outcome returns the outcome of a request, with the text of the node's answer over HTTP.
func outcome(node string, reply replica.Reply, problem error) error {
	switch {
	case problem == errRefused:
		return histories.Definite(fmt.Errorf("%s: %w", node, problem))
	case problem != nil:
		return fmt.Errorf("%s: %w", node, problem)
	case reply.Outcome == replica.Done:
		return nil
	case errors.Is(reply.Err, replica.ErrMismatch):
		found, err := integer(reply.Result.Found)
		return &histories.Refusal{Found: found, Said: err == nil, Revision: int64(reply.Result.Entry.ModRevision)}
	case errors.Is(reply.Err, replica.ErrHeld):
		return &histories.Refusal{}
	}
	code := server.StatusCode(reply.Err)
	err := fmt.Errorf("%s: %d %s: %w", node, code, http.StatusText(code), reply.Err)
	if reply.Outcome == replica.Refused {
		return histories.Definite(err)
	}
	return err
}

// integer returns the value of a key, which a node stores as a string.
func integer(found kv.Found) (histories.Value, error) {
	if !found.Present {
		return histories.Nil, nil
	}
	value, err := strconv.ParseInt(found.Entry.Value, 10, 64)
	if err != nil {
		return histories.Nil, fmt.Errorf("the value is not a number: %w", err)
	}
	return histories.Int(value), nil
}

func number(value int64) string { return strconv.FormatInt(value, 10) }

// Close does nothing: a connection has no resources.
func (c *connection) Close() error { return nil }

// Get reads a key.
func (c *connection) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, replica.Read, key)
}

// GetStale reads a key from the node's own state, which can be stale.
func (c *connection) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, replica.ReadStale, key)
}

func (c *connection) get(ctx context.Context, kind replica.Kind, key string) (histories.Reply, error) {
	result, err := c.do(ctx, replica.Request{Kind: kind, Command: kv.Command{Op: kv.Get, Key: key}})
	if err != nil {
		return histories.Reply{}, err
	}
	value, err := integer(result.Found)
	return histories.Reply{Value: value, Revision: int64(result.Entry.ModRevision)}, err
}

// change performs a command, and returns the revision that it made.
func (c *connection) change(ctx context.Context, command kv.Command) (histories.Reply, error) {
	result, err := c.do(ctx, replica.Request{Command: command})
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Revision: int64(result.Revision)}, nil
}

// Put writes a key.
func (c *connection) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return c.change(ctx, kv.Command{Op: kv.Put, Key: key, Value: number(value)})
}

// CompareAndSwap replaces a key's value if it is the expected one.
func (c *connection) CompareAndSwap(ctx context.Context, key string, expected,
	replacement int64) (histories.Reply, error) {
	return c.change(ctx, kv.Command{Op: kv.CompareAndSwap, Key: key, Expected: kv.ValueIs(number(expected)),
		Value: number(replacement)})
}
