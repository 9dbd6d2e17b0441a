package phases

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// newLoop returns the loop of the clients. It is called when the history has begun.
func (r *Run) newLoop() *clientloop.Loop {
	return &clientloop.Loop{
		Generator: r.Generator, Nodes: r.Nodes, Threads: r.Clients, Open: r.workloadClients(),
		Clock: r.Clock, Origin: r.Clock.Now() - r.History.Elapsed() + r.firstStart.took,
		Record: r.recordOperation, GroupOf: r.Groups.Of,
		OpTimeout: r.OpTimeout, MinFinalTimeout: r.MinFinalTimeout, Backoff: r.Backoff, Completed: r.completed,
	}
}

// completed passes the result of an operation on to the final reads, and to the steps that wait for an acknowledgement.
// Any operation counts as long as none was a known update, or such a step would wait forever in other workloads.
func (r *Run) completed(op histories.Operation) {
	r.outdated.observe(op)
	r.used.Observe(&op)
	update := histories.IsUpdate(op.F, op.Input)
	if update {
		r.hasUpdates.Store(true)
	}
	if op.Type == histories.OK && (update || !r.hasUpdates.Load()) {
		r.Cluster.Observe(schedule.Event{Node: op.Node, State: schedule.Acknowledged})
		// An update that has only waited for the end of a fault does not count for the verdict.
		if r.Extension > 0 && op.Call >= r.Observer.lastFault() {
			r.hasServed.Store(true)
		}
	}
}

// runClients runs the clients until their time is over or working ends, and then waits for their last operations.
func (r *Run) runClients(ctx, working context.Context, loop *clientloop.Loop) error {
	working, cancel := r.Clock.WithTimeout(working, r.End+r.Extension-r.History.Elapsed())
	defer cancel()
	if r.Extension > 0 {
		ending := clock.Start(working, r.Clock, func(ctx context.Context) error {
			r.awaitEnd(ctx)
			cancel()
			return nil
		})
		defer ending.Stop()
	}
	return r.awaitClients(ctx, working, loop.Start(working))
}

// awaitEnd waits until the time of the clients is over, and then until an update has succeeded since the first fault.
// On a busy machine each new leader can meet the next fault, and the run would be unknown for that reason alone.
func (r *Run) awaitEnd(ctx context.Context) {
	isOver := func() bool { return r.Observer.lastFault() == histories.Forever || r.hasServed.Load() }
	if !clock.Sleep(ctx, r.Clock, r.End-r.History.Elapsed()) || isOver() {
		return
	}
	r.Note("the faults have left no time for an update, so the clients continue for up to %s", r.Extension)
	for !isOver() && clock.Sleep(ctx, r.Clock, probePause) {
	}
}

// awaitClients waits until the clients have returned, or until working has ended and their last operations are overdue.
func (r *Run) awaitClients(ctx, working context.Context, threads *clock.Group) error {
	if returned, err := threads.Await(working); returned {
		return err
	}
	ending, stopWaiting := r.Interruption.Phase(ctx, clientsDeadline, r.longest(0)+r.OpTimeout+ReturnLimit)
	defer stopWaiting()
	returned, err := threads.Await(ending)
	if !returned {
		r.Note("some clients did not return within %s of their last operation's timeout", ReturnLimit)
	}
	return err
}

// readsOutcome is how the final reads have ended.
type readsOutcome int

const (
	answered  readsOutcome = iota
	timedOut               // a node did not answer all of them
	abandoned              // a client did not return
)

// readFinal performs the final reads on every node that is not lost. If the store only promises to converge, the reads
// are repeated after it had the time for that. The first ones show whether the nodes have recovered.
func (r *Run) readFinal(ctx context.Context, loop *clientloop.Loop, limit time.Duration) (readsOutcome, error) {
	allowed := 2 * (r.longest(limit) + r.OpTimeout + ReturnLimit)
	if r.Convergence > 0 {
		allowed += r.Convergence + r.longest(limit) + r.OpTimeout
	}
	reading, cancel := r.Interruption.Phase(ctx, ReadDeadline, allowed)
	defer cancel()
	outcome, err := r.readOnce(reading, loop, limit)
	if outcome == abandoned || err != nil || r.Convergence == 0 || !clock.Sleep(reading, r.Clock, r.Convergence) {
		return outcome, err
	}
	again, err := r.readOnce(reading, loop, limit)
	return max(outcome, again), err
}

// rereadPause is the time between two reads of a key whose final reads were outdated.
const rereadPause = consistency.Convergence / 5

// rereadOutdated repeats the final reads that missed an acknowledged write, until the nodes have caught up or had the
// time to converge. Only then does the history show whether a replica lags, or has lost the write.
func (r *Run) rereadOutdated(
	ctx context.Context, loop *clientloop.Loop, reads []workloads.Op, limit time.Duration,
) (readsOutcome, error) {
	keys := r.outdated.take()
	if len(keys) == 0 || r.Cluster.Condition() == Broken {
		return answered, nil
	}
	r.Say("final reads have missed a write; reading again for up to %s", consistency.Convergence)
	limit += consistency.Convergence
	reading, cancel := r.Interruption.Phase(ctx, ReadDeadline, r.longest(limit)+r.OpTimeout+ReturnLimit)
	defer cancel()
	limited, stop := r.withLimit(reading, limit)
	defer stop()
	converged := r.Clock.Now() + consistency.Convergence
	for last := false; len(keys) > 0 && !last && ctx.Err() == nil; keys = r.outdated.take() {
		if !clock.Sleep(limited, r.Clock, rereadPause) {
			break
		}
		last = r.Clock.Now() >= converged
		ops := lists.Filter(reads, func(op workloads.Op) bool {
			return op.F == "read" && slices.Contains(keys, op.Key)
		})
		returned, err := loop.StartReads(limited, ops).Await(reading)
		if !returned {
			return abandoned, err
		}
		if err != nil {
			return answered, err
		}
	}
	return answered, nil
}

func (r *Run) readOnce(ctx context.Context, loop *clientloop.Loop, limit time.Duration) (readsOutcome, error) {
	began := r.Clock.Now()
	isOver := r.beginLimit(limit)
	limited, cancel := r.withLimit(ctx, limit)
	defer cancel()
	returned, err := loop.StartReads(limited, loop.FinalReads()).Await(ctx)
	isLate := isOver()
	if r.AfterFinalReads != nil {
		r.AfterFinalReads(r.Clock.Now()-began, isLate)
	}
	switch {
	case !returned:
		return abandoned, err
	case isLate:
		return timedOut, err
	}
	return answered, err
}

// Counts are the outcomes of the operations so far.
type Counts struct {
	OK, Fail, Info int64
	Refused        int64 // among Fail: their condition was false
}

// Counts returns the outcomes so far. It is safe for concurrent use.
func (r *Run) Counts() Counts {
	return Counts{
		OK: r.counts.ok.Load(), Fail: r.counts.fail.Load(), Info: r.counts.info.Load(), Refused: r.counts.refused.Load(),
	}
}

func (r *Run) recordOperation(e histories.Event) histories.Event {
	if r.generations.newRevisions.Load() {
		e.Revision = 0
	}
	switch e.Type {
	case histories.OK:
		r.counts.ok.Add(1)
		if e.F != "read" { // some systems answer reads without a leader
			r.activity.Note()
			r.lastUpdate.Store(int64(r.History.Elapsed()))
		}
	case histories.Fail:
		r.counts.fail.Add(1)
		if e.Refused {
			r.counts.refused.Add(1)
		}
	case histories.Info:
		r.counts.info.Add(1)
	}
	return r.History.Record(e)
}

// workloadClients returns how the clients of the workload are opened.
func (r *Run) workloadClients() clientloop.Open {
	if r.Client != nil {
		return r.Client
	}
	router := &leaders.Router{
		Followers: &r.followers.guess, Nodes: r.Nodes, Leader: &r.Observer.inferred,
		SeveralGroups: max(r.Groups.Count, r.Can.Groups) > 1,
	}
	return func(home string, pinned bool) clientloop.Client {
		starts := &clientStarts{run: r, home: home}
		open := &clients.Clients{System: r.adapterFor(starts.begin), Cluster: r.Hosts, Home: home, Pinned: pinned}
		return adapterClient{run: r, router: router, open: open, starts: starts}
	}
}

// adapterClient is the [clientloop.Client] of a system with an adapter.
type adapterClient struct {
	run    *Run
	router *leaders.Router
	open   *clients.Clients
	starts *clientStarts
}

func (c adapterClient) Ready(ctx context.Context, node string) error {
	if c.open.Pinned && c.run.Cluster.IsLost(c.open.Home) {
		return clientloop.ErrStop
	}
	_, err := c.open.Of(node) // first, since it may start a program
	if c.run.AwaitRelease != nil && !c.open.Pinned {
		c.run.AwaitRelease(ctx, node)
	}
	return cmp.Or(c.run.History.Err(), err)
}

func (c adapterClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	if c.run.Can.ClientPrograms {
		ctx = startup.Observe(ctx, c.starts.begin)
	}
	c.starts.takeSlow() // a start before the operation takes nothing from its timeout
	var asked clients.Client
	ask := func(others []string, first string, perform func(string, systems.KV) error) (node string, err error) {
		// A stale read, like a final one, tests the node of its client.
		node, asked, err = c.open.Ask(ctx, others, first, op.Stale, func(kv systems.KV) error {
			if c.starts.takeSlow() { // a timeout would end the program again, whereas now the next operation can use it
				return histories.Definite(startup.ErrUnfinished)
			}
			return perform(c.open.Asked(), kv)
		})
		return node, err
	}
	routed := op
	if op.Final && op.F == "read" && c.run.mustServeReads(c.open.Home) {
		routed.Node = cmp.Or(op.Node, c.open.Home)
	}
	answer := c.router.Perform(routed, c.open.Home, ask, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, c.run.Workload, kv, op)
	})
	if asked.Can.Attempts != nil {
		answer.Attempts = asked.Can.Attempts()
	}
	return answer
}

func (c adapterClient) Close() error {
	c.open.Close()
	return nil
}
