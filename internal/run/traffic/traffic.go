// Package traffic runs the clients of the workload, and records their operations.
package traffic

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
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
}

// NewLoop returns the loop that runs the clients. The history must have begun, and the workload counts its time from
// the given time of the history.
func (c *Clients) NewLoop(begin time.Duration) *clientloop.Loop {
	return &clientloop.Loop{
		Generator: c.Generator, Nodes: c.Nodes, Threads: c.Clients, Open: c.opener(),
		Clock: c.Clock, Origin: c.Clock.Now() - c.History.Elapsed() + begin,
		Record: c.recordOperation, GroupOf: c.Groups.Of,
		OpTimeout: c.OpTimeout, MinFinalTimeout: c.MinFinalTimeout, Backoff: c.Backoff, Completed: c.completed,
	}
}

// Run runs the clients until their time is over or working ends, and then waits for their last operations.
func (c *Clients) Run(ctx, working context.Context) error {
	if c.ExtraClients {
		extra := load.ExtraClients{
			Nodes: c.Nodes, Clients: c.Clients, OpTimeout: c.OpTimeout, Crashes: c.Observer.Crashes.Load, Leader: c.Leader,
		}
		c.Loop.Threads = extra.Threads()
		c.Loop.Generator = extra.Beside(c.Loop.Generator)
	}
	working, cancel := c.Clock.WithTimeout(working, c.End+c.Extension-c.History.Elapsed())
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
	if !c.Sleep(ctx, c.End-c.History.Elapsed()) || isOver() {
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
	ending, stopWaiting := c.Interruption.Phase(ctx, probe.ClientsDeadline, c.Timeouts.Longest(0)+c.OpTimeout+probe.ReturnLimit)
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
		c.Outcomes.Fail.Add(1)
		if e.Refused {
			c.Outcomes.Refused.Add(1)
		}
	case histories.Info:
		c.Outcomes.Info.Add(1)
	}
	return c.History.Record(e)
}
