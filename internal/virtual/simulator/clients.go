//go:build linux

package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

const (
	pollEvery   = 100 * time.Millisecond // as in real runs
	answerLimit = 2 * time.Second        // for a request that is no operation of the workload
)

// readyKey is written before and after the workload, which does not use it.
const readyKey = "capsize-ready"

// serves waits until a node has served a write and a read, or has answered with an error after another node has, as
// followers do.
func (t *test) serves(ctx context.Context, node string) error {
	client, err := t.system.Open(t, node)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	var last error
	alone := time.Now() // until when no other node has served
	for more := true; more; more = wait.Sleep(ctx, pollEvery/2) {
		served := t.firstToServe() != ""
		if !served {
			alone = time.Now()
		}
		try, cancel := context.WithTimeout(ctx, answerLimit)
		_, err := client.Put(try, readyKey, 1)
		_, refuses := errors.AsType[*histories.NotLeader](err)
		follows := served && (refuses || leaders.IsAnswer(err) && time.Since(alone) > leaders.AmbiguousGrace)
		if err == nil || follows {
			_, readErr := client.Get(try, readyKey)
			t.noteServes(node, err, readErr)
			err = readErr
		}
		if cancel(); err == nil || follows {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
	}
	return &nodeError{node, fmt.Errorf("the cluster did not serve requests within %s of virtual time: %s: %w%s",
		t.ReadyLimit, node, last, t.nodes[node].lastLines())}
}

// firstToServe returns the first node that has served a write, or nothing.
func (t *test) firstToServe() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.firstServer
}

// noteServes tells the router how a node has answered a write and a read at the start.
func (t *test) noteServes(node string, write, read error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if write == nil {
		t.firstServer = cmp.Or(t.firstServer, node)
		return
	}
	f := &t.router.Followers
	f.Refuse, f.Ambiguous = true, f.Ambiguous || leaders.IsAnswer(write)
	f.AmbiguousReads = f.AmbiguousReads || leaders.IsAnswer(read)
}

// clients perform the operations of the workload.
type clients struct {
	*test
	loop *clientloop.Loop
}

func (t *test) newClients() clients {
	return clients{t, &clientloop.Loop{
		Generator: t.Pace.Of(t.workload.NewGenerator(t.Pace.Seed, t.Clients)), Nodes: t.Nodes(), Threads: t.Clients,
		Record: t.record, OpTimeout: t.OpTimeout, MinFinalTimeout: time.Second, Backoff: clientloop.DefaultBackoff,
		GroupOf: t.Load.Placement.GroupOf,
	}}
}

func (c clients) work() {
	ctx, cancel := context.WithTimeout(context.Background(), c.Pace.End())
	defer cancel()
	_ = c.loop.Run(ctx, clientloop.GoClock{Start: c.began}, c.open) // these clients are always ready
}

// readFinal performs the final reads, and reports whether they ended before their limit.
func (c clients) readFinal() (answered bool) {
	read := func() {
		began := time.Now()
		_ = c.loop.ReadFinal(context.Background(), clientloop.GoClock{Start: c.began}, c.open, c.RecoveryLimit) // likewise
		answered = time.Since(began) < c.RecoveryLimit
	}
	if read(); c.Convergence > 0 {
		time.Sleep(c.Convergence)
		read()
	}
	return answered
}

func (c clients) open(home string, pinned bool) clientloop.Client {
	return &client{test: c.test, home: home, pinned: pinned, open: make(map[string]systems.KV)}
}

// client is the [clientloop.Client] of one process.
type client struct {
	test   *test
	home   string
	pinned bool
	open   map[string]systems.KV // by node
}

func (c *client) Ready(string) error { return nil }

func (c *client) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	t := c.test
	ask := func(others []string, first string, perform func(systems.KV) error) (string, error) {
		return systems.AskLeader(ctx, others, first, op.Stale || c.pinned, func(node string) error {
			if c.open[node] == nil {
				c.open[node], _ = t.system.Open(t, node) // only a client program can fail here
			}
			return perform(c.open[node])
		})
	}
	return t.router.Perform(op, c.home, ask, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, t.workload, kv, op)
	})
}

func (c *client) Close() (err error) {
	for _, connection := range c.open {
		err = errors.Join(err, connection.Close())
	}
	clear(c.open)
	return err
}
