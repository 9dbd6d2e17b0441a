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
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/systems/refclient"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/server"
	"github.com/capsize-raft/capsize/workloads"
)

// connection is the transport of one client process. As in real runs, an indeterminate request is sent a second time,
// to the next node.
type connection struct {
	refclient.Client
	thread     *thread
	home       string
	pinned     bool // uses no other node
	attempts   int
	answeredBy string
}

func newClient(t *thread, home string, pinned bool) *connection {
	c := &connection{thread: t, home: home, pinned: pinned}
	c.Transport, c.ID = c, t.cluster.newSession()
	return c
}

func (c *cluster) newSession() string {
	c.sessions++
	return "s" + strconv.Itoa(c.sessions)
}

// Ready implements [clientloop.Client].
func (c *connection) Ready(context.Context, string) error { return nil }

// Perform implements [clientloop.Client].
func (c *connection) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	c.thread = c.thread.cluster.running // a script performs each operation on a new thread
	if op.Node != "" && op.Node != c.home {
		c = newClient(c.thread, op.Node, true)
	}
	c.answeredBy = ""
	c.attempts = 0
	reply, err := workloads.PerformWith(ctx, c.thread.cluster.options.Workload, c, op)
	return clientloop.Answer{Reply: reply, Err: err, Node: c.home, Attempts: c.attempts, AnsweredBy: c.answeredBy}
}

// Close does nothing: a connection has no resources.
func (c *connection) Close() error { return nil }

// Do implements [refclient.Transport].
func (c *connection) Do(ctx context.Context, command kv.Command, stale bool) (kv.Result, error) {
	c.Sequence++
	c.attempts = 0
	c.answeredBy = ""
	q := replica.Request{Command: command}
	cluster := c.thread.cluster
	nodes, attempts := cluster.options.Nodes, 2
	if c.pinned {
		attempts = 1
	}
	switch {
	case stale:
		q.Kind = replica.ReadStale
	case command.Op == kv.Get, command.Op == kv.Range:
		q.Kind = replica.Read
	case cluster.conditions.sessionless && cluster.now < cluster.clientsEnd:
		attempts = 1
	default:
		q.Command.Session, q.Command.Sequence = c.ID, c.Sequence
	}
	return refclient.Retry(ctx, attempts, func(attempt int) (kv.Result, error) {
		deadline, _ := ctx.Deadline()
		share := (deadline.Sub(Epoch) - cluster.now) / time.Duration(attempts-attempt)
		node := nodes[(slices.Index(nodes, c.home)+attempt)%len(nodes)]
		result, err := c.try(node, share, q)
		if refclient.IsAnswer(err) {
			c.answeredBy = node
		}
		return result, err
	})
}

// Changes implements [refclient.Transport].
func (c *connection) Changes(ctx context.Context, from, to string, after int64) ([]kv.Change, int64, error) {
	deadline, _ := ctx.Deadline()
	until := deadline.Sub(Epoch)
	group, err := kv.GroupOfRange(from, to, c.thread.cluster.options.Groups.Count)
	if err != nil {
		return nil, 0, histories.Definite(err)
	}
	var changes []kv.Change
	var upTo, since uint64
	known := false
	err = c.exchange(c.home, until-c.thread.cluster.now, func(p *process, answer func(error)) {
		var look func() error
		look = func() error {
			changes, upTo, since, known = p.groups.Replica(group).Changes(from, to, uint64(after))
			if cluster := p.host.cluster; !known || len(changes) > 0 || cluster.now >= until-4*tick {
				answer(nil)
			} else {
				cluster.after(tick, func() { p.input(look) })
			}
			return nil
		}
		_ = look() // it returns nil
	})
	if err != nil {
		return nil, 0, outcome(c.home, replica.Reply{}, err)
	}
	if !known {
		return nil, 0, &histories.Refusal{Found: histories.Int(int64(since)), Said: true}
	}
	return changes, max(after, int64(upTo)), nil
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
	if _, refused := err.(*histories.Refusal); q.Command.Session != "" && (err == nil || refused) {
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
		return refclient.Mismatch(reply.Result.Found)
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
