// Package traffic runs the clients of the workload, and records their operations.
package traffic

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Clients are the clients of one run's workload.
type Clients struct {
	*probe.Env
	// Notify passes an acknowledgement to the nemesis, because a step of the schedule may wait for one.
	Notify func(schedule.Event)
	// Listeners are called with each operation when it has completed.
	Listeners []func(histories.Operation)
	// MustServeReads reports whether a node has to answer its final reads itself.
	MustServeReads func(node string) bool

	// hasUpdates is set once an operation of the workload was an update.
	hasUpdates atomic.Bool
	// hasServed is set once an update has succeeded that began after a fault.
	hasServed atomic.Bool
	// lastUpdateTime is when the latest successful update completed, on the history's clock.
	lastUpdateTime atomic.Int64
	// hasUnreadable is set once an answer without a readable result was set aside.
	hasUnreadable atomic.Bool
}

// NewLoop returns the loop that runs the clients. The history must have begun, and the workload counts its time from
// the given time of the history.
func (c *Clients) NewLoop(begin time.Duration) *clientloop.Loop {
	return &clientloop.Loop{
		Generator: c.Generator, Nodes: c.Nodes, Threads: c.Concurrency, Open: c.opener(),
		Clock: c.Clock, Origin: c.Clock.Now() - c.History.Elapsed() + begin,
		Record: c.recordOperation, GroupOf: c.Groups.Of,
		OpTimeout: c.OpTimeout, MinFinalTimeout: c.MinFinalTimeout, Backoff: c.Backoff, Completed: c.completed,
		RemovesDuplicates: c.Traits.RemovesDuplicates,
	}
}

// Run runs the clients until their time is over or working ends, and then waits for their last operations.
func (c *Clients) Run(ctx, working context.Context) error {
	if c.ExtraClients {
		extra := load.ExtraClients{
			Nodes: c.Nodes, Clients: c.Concurrency, OpTimeout: c.OpTimeout, Crashes: c.Observer.Crashes.Load, Leader: c.Leader,
		}
		c.Loop.Threads = extra.Threads()
		c.Loop.Generator = extra.Beside(c.Loop.Generator)
	}
	working, cancel := clock.WithEnd(working, c.End+c.Extension-c.History.Elapsed())
	defer cancel()
	if c.Extension > 0 {
		ending := clock.Start(working, c.Clock, func(ctx context.Context) error {
			c.awaitEnd(ctx)
			cancel()
			return nil
		})
		defer ending.Stop()
	}
	return c.AwaitReturn(ctx, working, c.Loop.Start(working))
}

// awaitEnd waits until the time of the clients is over, and then until an update has succeeded since the first fault.
// On a busy machine each new leader can meet the next fault, and the run would be unknown for that reason alone.
func (c *Clients) awaitEnd(ctx context.Context) {
	isOver := func() bool { return c.Observer.LastFault() == histories.Forever || c.hasServed.Load() }
	regular, cancel := clock.WithEnd(ctx, c.End-c.History.Elapsed())
	defer cancel()
	<-regular.Done()
	if ctx.Err() != nil || isOver() {
		return
	}
	c.Note("the faults have left no time for an update, so the clients continue for up to %s", c.Extension)
	for !isOver() && c.Sleep(ctx, probe.RetryPause) {
	}
}

// AwaitReturn waits until the threads have returned, or until working has ended and their last operations are overdue.
func (c *Clients) AwaitReturn(ctx, working context.Context, threads *clock.Group) error {
	if returned, err := threads.Await(working); returned {
		return err
	}
	allowed := c.Timeouts.Longest(0) + c.OpTimeout + probe.ReturnLimit
	ending, stopWaiting := c.Interruption.Phase(ctx, probe.ClientsDeadline, allowed)
	defer stopWaiting()
	returned, err := threads.Await(ending)
	if !returned {
		c.Note("some clients did not return within %s of their last operation's timeout", probe.ReturnLimit)
	}
	return err
}

// Silence returns how long ago the latest successful update completed.
func (c *Clients) Silence() time.Duration {
	return c.History.Elapsed() - time.Duration(c.lastUpdateTime.Load())
}

// completed passes an operation to the checks, and its acknowledgement to the nemesis. Some workloads have no known
// updates, so until there is one, any success counts. Otherwise a step could wait forever.
func (c *Clients) completed(op histories.Operation) {
	for _, listen := range c.Listeners {
		listen(op)
	}
	update := histories.IsUpdate(op.F, op.Input)
	if update {
		c.hasUpdates.Store(true)
	}
	if op.Type == histories.OK && (update || !c.hasUpdates.Load()) {
		c.Notify(schedule.Event{Node: op.Node, State: schedule.Acknowledged})
		// An update that has only waited for the end of a fault does not count for the verdict.
		if c.Extension > 0 && op.Call >= c.Observer.LastFault() {
			c.hasServed.Store(true)
		}
	}
}

func (c *Clients) recordOperation(e histories.Event) histories.Event {
	if c.RevisionsRestarted.Load() {
		e.Revision = 0
	}
	switch e.Type {
	case histories.OK:
		c.Outcomes.OK.Add(1)
		// A read does not show progress, because some systems answer it without a leader.
		if e.F != "read" {
			c.Activity.Note()
			c.lastUpdateTime.Store(int64(c.History.Elapsed()))
		}
	case histories.Fail:
		if e.Refused {
			c.Outcomes.Refused.Add(1)
		}
	}
	return c.History.Record(e)
}

// setAsideUnreadable records the first successful answer whose result could not be read. The history has it only as an
// error, so a node that sometimes returns garbage would pass. But the answer may also be an error that lacks its rule.
func (c *Clients) setAsideUnreadable(op workloads.Op, err error) {
	if _, is := errors.AsType[answers.Unreadable](err); !is || c.hasUnreadable.Swap(true) {
		return
	}
	guess := grounds.ByGuess("unreadable-result",
		"if such an answer is an error or means a missing key, give it a rule of its own under `answers`")
	c.SetAside(guess, "a successful answer has no result that a client can have written", op.F+": "+err.Error())
}

// opener returns the function that opens a client of the workload.
func (c *Clients) opener() clientloop.Open {
	if c.Client != nil {
		return c.Client
	}
	router := &clientloop.Router{
		Followers: &c.Followers, Nodes: c.Nodes, Leader: &c.Observer.Inferred,
		SeveralGroups: max(c.Groups.Count, c.Can.Groups) > 1,
	}
	return func(home string, pinned bool) clientloop.Client {
		client := &adapterClient{run: c, router: router}
		client.open = c.Timeouts.Clients(client.beginStart, home, pinned)
		return client
	}
}

// adapterClient is the [clientloop.Client] of a system with an adapter.
type adapterClient struct {
	run    *Clients
	router *clientloop.Router
	open   clientloop.OpenClients
	// startWasSlow is true if a client program has started slowly since the current request began.
	startWasSlow bool
}

func (c *adapterClient) Ready(ctx context.Context, node string) error {
	if c.open.Pinned && c.run.Cluster.IsLost(c.open.Home) {
		return clientloop.ErrStop
	}
	// Opening the client comes first, because it may have to start a program.
	_, err := c.open.Of(node)
	if c.run.AwaitRelease != nil && !c.open.Pinned {
		c.run.AwaitRelease(ctx, node)
	}
	return cmp.Or(c.run.History.Err(), err)
}

func (c *adapterClient) Perform(ctx context.Context, op workloads.Op) clientloop.Answer {
	if c.run.Can.ClientPrograms {
		ctx = startup.Observe(ctx, c.beginStart)
	}
	began := c.run.History.Elapsed()
	mayBeCut := func(node string) bool { return c.run.Observer.Steps.MayHaveClosed(node, began) }
	ctx = attached.With(ctx, func(v *attached.Values) { v.MayBeCut = mayBeCut })
	// A start before the operation has used none of its timeout.
	c.startWasSlow = false
	var asked clientloop.OpenClient
	ask := func(others []string, first string, perform func(string, systems.KV) error) (node string, err error) {
		// A stale read, like a final one, tests the node of its client.
		node, asked, err = c.open.Ask(ctx, others, first, op.Stale, func(kv systems.KV) error {
			// Little of the timeout is left after a slow start. A timeout would end the program again, whereas failing now
			// lets the next operation use it.
			if c.startWasSlow {
				c.startWasSlow = false
				return histories.Definite(startup.ErrUnfinished)
			}
			return perform(c.open.Asked(), kv)
		})
		return node, err
	}
	routed := op
	if op.Final && op.F == "read" && c.run.MustServeReads(c.open.Home) {
		routed.Node = cmp.Or(op.Node, c.open.Home)
	}
	answer := c.router.Perform(routed, c.open.Home, ask, func(kv systems.KV) (histories.Reply, error) {
		reply, err := workloads.PerformWith(ctx, c.run.Workload, kv, op)
		c.run.setAsideUnreadable(op, err)
		return reply, err
	})
	if asked.Can.Attempts != nil {
		answer.Attempts = asked.Can.Attempts()
	}
	if asked.Can.AnsweredBy != nil && slices.Contains(c.run.Nodes, asked.Can.AnsweredBy()) {
		answer.AnsweredBy = asked.Can.AnsweredBy()
	}
	return answer
}

func (c *adapterClient) Close() error {
	c.open.Close()
	return nil
}

// A start is slow if it takes longer than the timeout of an operation divided by slowStartShare.
const slowStartShare = 4

// beginStart is called when the client begins to wait for its program to start. It records a slow start, so that the
// checkers do not count that time against the system.
func (c *adapterClient) beginStart() (end func()) {
	since := c.run.History.Elapsed()
	endInMeter := c.run.Timeouts.Starts.Begin()
	return func() {
		endInMeter()
		if c.run.History.Elapsed()-since > c.run.OpTimeout/slowStartShare {
			c.startWasSlow = true
			c.run.Record(histories.Event{F: histories.ClientStart, Node: c.open.Home, Since: since})
		}
	}
}
