package harness

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/harness/clients"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// minFinalTimeout keeps a short --op-timeout from making a slow node look like one that does not recover.
const minFinalTimeout = time.Second

// clientPool has the clients of a run.
type clientPool struct {
	d     *deployment
	loop  *clientloop.Loop
	clock clientloop.GoClock
	tally struct{ ok, fail, refused, info atomic.Int64 } // of the outcomes, for the progress line

	router       *leaders.Router
	awaitRelease func(ctx context.Context, node string) // see [nemesis.Nemesis.AwaitRelease]
}

func newClientPool(d *deployment) *clientPool {
	p, plan := &clientPool{d: d, router: d.newRouter()}, &d.run.plan
	p.loop = &clientloop.Loop{
		Generator: plan.paced(d.run.workload.NewGenerator(plan.Seed, plan.Concurrency)),
		Nodes:     d.cluster.Nodes(), Threads: plan.Concurrency, Record: p.record,
		OpTimeout: plan.OpTimeout, MinFinalTimeout: minFinalTimeout, Backoff: clientloop.DefaultBackoff,
		GroupOf: plan.placement().GroupOf,
	}
	return p
}

// Run runs all clients until ctx ends or the generator has no more operations. It returns an error only if the recorder
// fails or a client cannot be created.
func (p *clientPool) Run(ctx context.Context) error {
	p.clock.Start = time.Now()
	return p.loop.Run(ctx, p.clock, func(home string, pinned bool) clientloop.Client {
		return heldClient{p.open(home, pinned), func(node string) { p.awaitRelease(ctx, node) }}
	})
}

// heldClient waits before an operation while a fault holds the requests to its node.
type heldClient struct {
	clientloop.Client
	await func(node string)
}

func (c heldClient) Ready(node string) error {
	err := c.Client.Ready(node) // first, since it may start a program
	c.await(node)
	return err
}

// readFinal performs the final reads on every node that is not lost. If the store only promises to converge, the reads
// are repeated after it had the time for that. The first ones show whether the nodes have recovered.
func (p *clientPool) readFinal(ctx context.Context, timeout time.Duration) error {
	defer func(began time.Time) { p.d.run.readsTimedOut.Store(time.Since(began) >= timeout) }(time.Now())
	if err := p.loop.ReadFinal(ctx, p.clock, p.open, timeout); err != nil || !p.d.run.plan.promisesEventual() {
		return err
	}
	if !wait.Sleep(ctx, consistency.Convergence) {
		return nil
	}
	return p.loop.ReadFinal(ctx, p.clock, p.open, timeout)
}

func (p *Plan) promisesEventual() bool {
	model, err := consistency.Parse(p.Consistency)
	return err == nil && model == consistency.Eventual
}

func (p *clientPool) record(e histories.Event) histories.Event {
	switch e.Type {
	case histories.OK:
		p.tally.ok.Add(1)
	case histories.Fail:
		p.tally.fail.Add(1)
		if e.Refused {
			p.tally.refused.Add(1)
		}
	case histories.Info:
		p.tally.info.Add(1)
	}
	return p.d.run.recorder.Record(e)
}

func (p *clientPool) open(home string, pinned bool) clientloop.Client {
	return processClient{p, &clients.Clients{System: p.d.system, Cluster: p.d.cluster, Home: home, Pinned: pinned}}
}

// processClient is the [clientloop.Client] of a real run.
type processClient struct {
	*clientPool
	conns *clients.Clients
}

func (c processClient) Ready(node string) error {
	if c.conns.Pinned && c.d.run.isLost(c.conns.Home) {
		return clientloop.ErrStop
	}
	_, err := c.conns.Of(node)
	return cmp.Or(c.d.run.recorder.Err(), err)
}

func (c processClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	var asked clients.Client
	ask := func(others []string, first string, perform func(systems.KV) error) (node string, err error) {
		// A stale read, like a final one, tests the node of its client.
		node, asked, err = c.conns.Ask(ctx, others, first, op.Stale, perform)
		return node, err
	}
	answer := c.router.Perform(op, c.conns.Home, ask, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, c.d.run.workload, kv, op)
	})
	if asked.Can.Attempts != nil {
		answer.Attempts = asked.Can.Attempts()
	}
	return answer
}

func (c processClient) Close() error {
	c.conns.Close()
	return nil
}
