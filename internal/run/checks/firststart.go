package checks

// This file starts a cluster under faults, and demands that it has formed once they are healed.
//
// It catches a bootstrap that works only if all nodes start together: a node that gives up on its peers, or that founds
// a second cluster. It must not accuse a node that waits with growing pauses, or a node that is a cluster of its own
// until an operator joins it to the others.

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var clusterFormed = demands.Demand{
	Key: histories.ClusterFormed, Checker: demands.OneCluster, Class: demands.Liveness,
	Met:     "the cluster formed after the faults of its first start",
	Unmet:   "the cluster did not form after the faults of its first start",
	Excuses: demands.NeedsEveryNode,
}

// StartNemesis performs the [schedule.StartSteps] of a run, and records them through the run's observer.
type StartNemesis interface {
	// Run returns when all steps are healed.
	Run(context.Context) error
	// Observe gets the event [schedule.Started] of each node. It does not block.
	Observe(schedule.Event)
}

// FirstStart performs a start under faults.
type FirstStart struct {
	*probe.Env
	Starter *launch.Starter
	// FaultTime is how long the faults of the start last if none of them overlap. It is 0 for a start without faults.
	FaultTime time.Duration
	// HealedAt is the time of the history at which the faults had ended.
	HealedAt time.Duration

	// late holds the nodes of each active step of the fault late-start, by the number of the step.
	late sync.Map
	// launched holds the nodes that were started.
	launched sync.Map
	// isFormed is set when the system's own steps for forming the cluster have succeeded.
	isFormed atomic.Bool
}

// Start is like [launch.Starter.Start] for a schedule with faults during the start. The history must have begun.
func (c *FirstStart) Start(
	ctx context.Context, launcher launch.Launcher, steps []schedule.Step, nemesis StartNemesis,
) error {
	for _, step := range lists.Filter(steps, schedule.StartSteps.Has) {
		c.FaultTime += step.At + step.Duration
	}
	if c.FaultTime > 0 {
		// The faults count twice, because a node that doubles its pauses may wait as long again after them.
		c.Starter.Limit = max(c.ReadyLimit, c.DemandLimit()) + 2*c.FaultTime
	}
	written := newSharedWrites(c.Env, "capsize-start-")
	err := c.form(ctx, lateLauncher{launcher, c, nemesis}, steps, written)
	_, nodesHaveFailed := errors.AsType[*launch.NodeError](err)
	if ctx.Err() == nil && (err == nil || nodesHaveFailed) {
		c.Demands.Record(clusterFormed, probe.Subject{Since: c.HealedAt}, err)
	}
	if err != nil {
		return err
	}
	if !written.DemandShared(ctx) {
		return &launch.NodeError{Err: errors.New("no client was started, because the nodes are not one cluster")}
	}
	return nil
}

// form starts the cluster while the nemesis runs. Each node is offered a write meanwhile, which reveals a second
// cluster even if its nodes join the first one later.
func (c *FirstStart) form(ctx context.Context, late lateLauncher, steps []schedule.Step, writes *SharedWrites) error {
	injecting := c.injectFirst(ctx, late.nemesis, steps)
	defer func() {
		injecting.Stop()
		// This wait ends, because each command of the nemesis has a timeout.
		_, _ = injecting.Await(context.WithoutCancel(ctx))
	}()
	stopOffering := writes.OfferWhile(ctx, c.acceptsRequests)
	defer stopOffering()
	if err := c.Starter.LaunchAll(ctx, late); err != nil {
		return err
	}
	return c.Starter.AwaitCluster(ctx, late, func(ctx context.Context) error {
		if err := c.Starter.Form(ctx); err != nil {
			return err
		}
		c.isFormed.Store(true)
		_, err := injecting.Await(ctx)
		c.HealedAt = c.History.Elapsed()
		return err
	})
}

// injectFirst starts the nemesis, and waits for the effect of the steps that precede the start of the nodes.
func (c *FirstStart) injectFirst(ctx context.Context, nemesis StartNemesis, steps []schedule.Step) *clock.Group {
	var decided sync.Map
	c.Observer.OnFault.Store(new(func(f *histories.Fault) {
		if f.Phase != histories.Inject {
			decided.Store(f.ID, true)
		}
	}))
	defer c.Observer.OnFault.Store(nil)
	injecting := clock.Start(ctx, c.Clock, nemesis.Run)
	for i, step := range steps {
		isDecided := !step.DuringStart || step.At > 0 || step.AwaitsProcess()
		for !isDecided && c.Sleep(ctx, launch.MinPause) {
			_, isDecided = decided.Load(i + 1)
		}
	}
	return injecting
}

// acceptsRequests reports whether an operator would send requests to a node. Before the steps that form the cluster,
// a correct node may be a cluster of its own.
func (c *FirstStart) acceptsRequests(node string) bool {
	_, isLaunched := c.launched.Load(node)
	return isLaunched && (c.Can.Form == nil || c.isFormed.Load())
}

// LateStart returns the procedure of the fault late-start.
func (c *FirstStart) LateStart() schedule.Procedure {
	return schedule.Procedure{
		Inject: func(_ context.Context, p schedule.Planned) ([]string, error) {
			c.late.Store(p.ID, p.Nodes)
			return []string{"the first start of " + lists.And(p.Nodes) + " is postponed"}, nil
		},
		Heal: func(_ context.Context, p schedule.Planned) ([]string, error) {
			c.late.Delete(p.ID)
			return []string{lists.And(p.Nodes) + " may start"}, nil
		},
	}
}

func (c *FirstStart) isLate(node string) bool {
	for _, nodes := range c.late.Range {
		if slices.Contains(nodes.([]string), node) {
			return true
		}
	}
	return false
}

// lateLauncher starts a node when no step postpones that, and tells the nemesis.
type lateLauncher struct {
	launch.Launcher
	check   *FirstStart
	nemesis StartNemesis
}

func (l lateLauncher) Launch(ctx context.Context, node string) error {
	for l.check.isLate(node) && l.check.Sleep(ctx, launch.MinPause) {
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := l.Launcher.Launch(ctx, node); err != nil {
		return err
	}
	l.check.launched.Store(node, true)
	l.nemesis.Observe(schedule.Event{Node: node, State: schedule.Started})
	return nil
}
