package phases

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/checks"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

const (
	clockTimeout  = 400 * time.Millisecond
	clockInterval = 500 * time.Millisecond
	// A node's clock is recorded when its offset has changed by more than minClockChange, and at least once in
	// maxClockInterval.
	minClockChange   = 5 * time.Millisecond
	maxClockInterval = 5 * time.Second
)

// NeedsEveryLine reports whether [Run.Logged] must get every line of the logs. Otherwise the lines serve only the
// report, and the caller may skip some.
func (r *Run) NeedsEveryLine() bool {
	awaitsKnown := r.Env.Known.HasLogs() || len(r.Env.Known.Causes()) > 0
	return r.Env.ReadsLogs() || r.awaitsSnapshots() || checks.FailoversApply(r.Env.Workload) || awaitsKnown
}

// Logged looks for the leader, snapshots and known bugs in a line of a node's log. If old is true, the line was logged
// before the history began, and otherwise at most age ago. Logged is safe for concurrent use.
func (r *Run) Logged(node, line string, old bool, age time.Duration) {
	r.KnownLogs.Read(node, line, age)
	// With several Raft groups, a line does not say which group's snapshot it means.
	if !old && r.Env.Groups.Count <= 1 {
		r.Env.Observer.Snapshots.Logged(node, line, age)
	}
	if r.Env.ReadsLogs() {
		r.Env.Observer.Inferred.ReadLine(&r.Env.Can, node, line, old)
	}
	if r.awaitsSnapshots() {
		// A simulated process must not be killed while it holds the lock of the log.
		defer hooks.Leave().Enter()
		r.snapshotLog.Add(node, line, old)
	}
}

// startPolling polls every node until stop is called. Each node has its own pollers, so that one that hangs does not
// delay
// the others.
func (r *Run) startPolling(ctx context.Context) (stop func()) {
	pollers := clock.NewGroup(context.WithoutCancel(ctx), r.Env.Clock)
	var lastError atomic.Pointer[error]
	for _, node := range r.Env.Nodes {
		if r.Env.Statuses.Ask != nil {
			pollers.Do(func(ctx context.Context) { r.watchStatus(ctx, node, &lastError) })
		}
		if r.Env.Can.Clock != nil {
			pollers.Do(func(ctx context.Context) { r.watchClock(ctx, node) })
		}
	}
	if r.Env.Traits.IsSelfManaged() && r.Env.Can.Membership != nil {
		pollers.Do(r.statuses.WatchVoters)
	}
	return func() {
		pollers.Stop()
		ending, cancel := r.Env.Interruption.Phase(ctx, probe.ReadDeadline, probe.ReturnLimit)
		defer cancel()
		// A poll that hangs still holds its client, so closing the clients would hang too.
		if returned, _ := pollers.Await(ending); returned {
			r.Env.Statuses.Close()
		}
		if err := lastError.Load(); err != nil && !slices.ContainsFunc(r.Env.Nodes, r.Env.Observer.WasUp) {
			r.Env.LeaveUnchecked("no node has reported its status: %v", *err)
		}
	}
}

// watchStatus polls the status of a node until ctx ends.
//
// No interval could show every status that a node has had, so the checkers claim only that the statuses which it has
// reported agree with Raft, and they judge each of these. What was acknowledged is checked by the reads instead.
func (r *Run) watchStatus(ctx context.Context, node string, lastError *atomic.Pointer[error]) {
	for more := true; more; more = r.Env.Sleep(ctx, r.Env.Statuses.Interval) {
		_, err := r.Env.Statuses.Poll(ctx, node)
		if ctx.Err() != nil {
			// The end of the run has canceled the poll, so its error says nothing about the node.
			return
		}
		if err != nil {
			lastError.Store(&err)
		}
	}
}

// watchClock records the offset between a node's clock and the checker's clock until ctx ends.
func (r *Run) watchClock(ctx context.Context, node string) {
	var last histories.Clock
	due := r.Env.Clock.Now()
	for r.Env.Sleep(ctx, clockInterval) {
		read, err := r.readClock(ctx, node)
		if err != nil || ctx.Err() != nil {
			continue
		}
		moved := (read.Offset - last.Offset).Abs() > minClockChange+read.Within+last.Within
		if !moved && r.Env.Clock.Now() < due {
			continue
		}
		last = read
		due = r.Env.Clock.Now() + maxClockInterval
		r.Env.Record(histories.Event{F: "clock", Node: node, Clock: &read})
	}
}

// readClock asks a node for its time. The offset is accurate to half of the round trip.
func (r *Run) readClock(ctx context.Context, node string) (histories.Clock, error) {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	asked := time.Now()
	reported, err := r.Env.Can.Clock(ctx, r.Env.Hosts, node)
	within := time.Since(asked) / 2
	return histories.Clock{Offset: reported.Sub(asked.Add(within).Round(0)), Within: within}, err
}
