package clientloop

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Callers perform single operations that no generator has chosen. There are as many processes as concurrent calls.
// Callers are safe for concurrent use.
type Callers struct {
	loop *Loop

	mu   sync.Mutex
	idle map[string][]*caller // by node
}

// caller is a process with its client.
type caller struct {
	thread
	client Client
}

// NewCallers returns callers whose operations are recorded like those of the threads.
func (l *Loop) NewCallers() *Callers { return &Callers{loop: l, idle: make(map[string][]*caller)} }

// Call performs an operation at op.Node alone, until the timeout or the end of ctx. It calls sending when the client is
// ready. An error is that of [Client].Ready.
func (c *Callers) Call(
	ctx context.Context, op workloads.Op, timeout time.Duration, sending func(),
) (histories.Operation, error) {
	one := c.take(op.Node)
	client := limitedClient{Client: one.client, ctx: ctx, timeout: timeout, sending: sending}
	done, err := one.performWhenReady(ctx, client, op)
	if err == nil && c.loop.Completed != nil {
		c.loop.Completed(done)
	}
	if err != nil || done.Type == histories.Info { // the operation may still be in flight, so its process ends
		_ = one.client.Close() // nothing is lost with a connection
		return done, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle[op.Node] = append(c.idle[op.Node], one)
	return done, nil
}

// ReadEverywhere repeats reads at each node, which may name another one, until they are answered or ctx ends.
func (c *Callers) ReadEverywhere(ctx context.Context, ops ...workloads.Op) error {
	_, err := c.loop.StartReads(ctx, ops).Await(context.Background())
	return err
}

// take returns an idle caller of a node, or a new one.
func (c *Callers) take(node string) *caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	if idle := c.idle[node]; len(idle) > 0 {
		c.idle[node] = idle[1:]
		return idle[0]
	}
	return &caller{
		Loop: c.loop, home: node, pinned: true, process: c.loop.newProcess(),
		client: c.loop.Open(node, true),
	}
}

// Close closes the idle clients of some nodes. Later calls open new ones.
func (c *Callers) Close(nodes ...string) {
	for _, node := range nodes {
		c.mu.Lock()
		idle := c.idle[node]
		delete(c.idle, node)
		c.mu.Unlock()
		for _, one := range idle {
			_ = one.client.Close() // nothing is lost with a connection
		}
	}
}

// limitedClient gives an operation the deadline of its call instead of that of the loop.
type limitedClient struct {
	Client
	ctx     context.Context
	timeout time.Duration
	sending func()
}

func (c limitedClient) Perform(_ context.Context, op workloads.Op) Answer {
	ctx, cancel := context.WithTimeout(c.ctx, c.timeout)
	defer cancel()
	c.sending()
	return c.Client.Perform(ctx, op)
}
