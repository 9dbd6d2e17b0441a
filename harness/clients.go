package harness

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness/clients"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// clientPool performs the operations of the workload with a number of concurrent clients, and records the invocation
// and the completion of each.
type clientPool struct {
	system    systems.System
	cluster   clusters.Cluster
	workload  workloads.Workload
	recorder  *histories.Recorder
	opTimeout time.Duration
	threads   int
	lost      func(node string) bool // whether the harness has no connection to the node's host

	mu        sync.Mutex // guards generator and completed
	generator workloads.Generator
	completed chan struct{} // closed at the next completion; nil while no thread waits for it
	started   time.Time

	tally     tally
	processes atomic.Int64 // all process numbers below this one are used
}

// tally counts outcomes for the progress line.
type tally struct{ ok, fail, info atomic.Int64 }

// Run runs all threads until ctx ends or the generator has no more operations. It returns an error only if the recorder
// fails or a client cannot be created.
func (p *clientPool) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	nodes := p.cluster.Nodes()
	p.processes.Store(int64(p.threads)) // the first processes have the numbers of their threads
	p.started = time.Now()
	for thread := range p.threads {
		group.Go(func() error {
			// Clients are spread over all nodes, not only the leader.
			return p.runThread(ctx, thread, nodes[thread%len(nodes)])
		})
	}
	return group.Wait()
}

// runThread performs one operation after the other. After an indeterminate one it continues as a new process with new
// connections, since the operation may still be in flight.
func (p *clientPool) runThread(ctx context.Context, thread int, home string) error {
	process := thread
	conns := p.connect(home)
	defer conns.Close()
	var idle backoff
	for {
		op, ok := p.next(ctx, thread, process)
		if !ok {
			return nil
		}
		done, err := p.perform(ctx, conns, process, op)
		if err != nil {
			return err
		}
		p.complete(done)
		if err := p.recorder.Err(); err != nil {
			return err
		}
		if !idle.after(ctx, done.Type) {
			return nil
		}
		if done.Type == histories.Info {
			process = p.newProcess()
			conns.Close()
		}
	}
}

// next returns the thread's next operation when it is due. It reports whether there is one.
func (p *clientPool) next(ctx context.Context, thread, process int) (op workloads.Op, ok bool) {
	for ctx.Err() == nil {
		p.mu.Lock()
		step := p.generator.Next(workloads.Moment{Now: time.Since(p.started), Thread: thread, Process: process})
		var completed chan struct{}
		if step.Waits() {
			if p.completed == nil {
				p.completed = make(chan struct{})
			}
			completed = p.completed
		}
		p.mu.Unlock()
		if op, perform := step.Op(); perform || step.Ends() {
			return op, perform
		}
		p.wait(ctx, step, completed)
	}
	return op, false
}

// wait returns at the time that the step names, or when an operation completes if the step waits for one.
func (p *clientPool) wait(ctx context.Context, step workloads.Step, completed <-chan struct{}) {
	var due <-chan time.Time
	if until, named := step.Until(); named {
		timer := time.NewTimer(until - time.Since(p.started))
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-ctx.Done():
	case <-completed:
	case <-due:
	}
}

// complete passes a completion to the generator and wakes the threads that wait for one.
func (p *clientPool) complete(done histories.Operation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.generator.Completed(done)
	if p.completed != nil {
		close(p.completed)
		p.completed = nil
	}
}

func (p *clientPool) connect(home string) *clients.Clients {
	return &clients.Clients{System: p.system, Cluster: p.cluster, Home: home}
}

// minFinalTimeout keeps a short --op-timeout from making a slow node look like one that does not recover.
const minFinalTimeout = time.Second

// perform performs one operation. The invocation is recorded before the request is sent, the completion after the
// answer was read. If the run ends meanwhile, the operation still has its full timeout, so that fewer outcomes are
// indeterminate. An error is a failure of the harness.
func (p *clientPool) perform(
	ctx context.Context, conns *clients.Clients, process int, op workloads.Op,
) (histories.Operation, error) {
	node := cmp.Or(op.Node, conns.Home)
	if _, err := conns.Of(node); err != nil {
		return histories.Operation{}, err
	}
	invoke := p.recorder.Record(histories.Event{
		Process: process, Type: histories.Invoke, F: op.F, Key: op.Key, Value: op.Value, Node: node,
		Stale: op.Stale, Final: op.Final,
	})
	timeout := p.opTimeout
	if op.Final {
		timeout = max(timeout, minFinalTimeout)
	}
	opCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	var reply histories.Reply
	nodes := p.cluster.Nodes()
	if op.Node != "" {
		nodes = nil // the operation tests this node
	}
	// A stale read, like a final one, tests the node of its client.
	node, asked, err := conns.Ask(opCtx, nodes, node, op.Stale, func(kv systems.KV) (err error) {
		reply, err = workloads.PerformWith(opCtx, p.workload, kv, op)
		return err
	})
	done := histories.Completion(invoke, reply, err)
	done.Node = node
	if asked.Can.Attempts != nil {
		if attempts := asked.Can.Attempts(); attempts > 1 {
			done.Attempts = attempts
		}
	}
	done = p.recorder.Record(done)
	p.tally.count(done.Type)
	return histories.OperationOf(invoke, done), nil
}

// newProcess returns an unused process number.
func (p *clientPool) newProcess() int { return int(p.processes.Add(1) - 1) }

func (t *tally) count(outcome histories.Type) {
	switch outcome {
	case histories.OK:
		t.ok.Add(1)
	case histories.Fail:
		t.fail.Add(1)
	default:
		t.info.Add(1)
	}
}

// readFinal performs the final reads of the workload on every node that is not lost, until each is answered or the
// limit is over. A read without an answer is repeated as a new operation. The liveness checker uses the first answer of
// each node.
func (p *clientPool) readFinal(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	p.mu.Lock() // a client that hangs may still complete its operation
	ops := p.generator.Final()
	p.mu.Unlock()
	group, ctx := errgroup.WithContext(ctx)
	for _, node := range p.cluster.Nodes() {
		group.Go(func() error { return p.readFinalFrom(ctx, node, ops) })
	}
	return group.Wait()
}

func (p *clientPool) readFinalFrom(ctx context.Context, node string, ops []workloads.Op) error {
	conns := p.connect(node)
	conns.Pinned = true
	defer conns.Close()
	var idle backoff
	process := p.newProcess()
	for i := 0; i < len(ops) && ctx.Err() == nil && !p.lost(node); {
		done, err := p.perform(ctx, conns, process, ops[i])
		if err != nil {
			return err
		}
		if err := p.recorder.Err(); err != nil {
			return err
		}
		if done.Type == histories.OK {
			i++
		}
		if done.Type == histories.Info {
			process = p.newProcess()
			conns.Close()
		}
		if !idle.after(ctx, done.Type) {
			return nil
		}
	}
	return nil
}

// backoff slows down a client whose requests are rejected at once, which would otherwise fill the history.
type backoff struct{ next time.Duration }

const maxBackoff = 100 * time.Millisecond

// after sleeps if the outcome was not OK, each time longer. It reports whether ctx is still active.
func (b *backoff) after(ctx context.Context, outcome histories.Type) bool {
	if outcome == histories.OK {
		b.next = 0
		return ctx.Err() == nil
	}
	b.next = min(max(2*b.next, 5*time.Millisecond), maxBackoff)
	return control.Sleep(ctx, b.next)
}
