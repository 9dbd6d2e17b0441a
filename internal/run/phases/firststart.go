package phases

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// StartNemesis performs the [schedule.StartSteps] of a run, and records them through its [Observer].
type StartNemesis interface {
	// Run returns when all steps are healed.
	Run(context.Context) error
	// Observe gets the event [schedule.Started] of each node. It does not block.
	Observe(schedule.Event)
}

// firstStart is the state of a start under faults. The zero value is a start without them.
type firstStart struct {
	length   time.Duration // of the faults, if none of them overlap
	took     time.Duration // until the clients could begin
	late     sync.Map      // has the nodes of each active step of the fault late-start, by its number
	launched sync.Map      // has the nodes that were started
	isFormed atomic.Bool   // the steps of the capability Form have succeeded
}

// StartUnder is like [Run.Start] for a schedule with faults during the start. The history must have begun. When the
// faults are healed, it demands that the nodes are exactly one cluster.
func (r *Run) StartUnder(ctx context.Context, launcher Launcher, steps []schedule.Step, nemesis StartNemesis) error {
	for _, step := range lists.Filter(steps, schedule.StartSteps.Has) {
		r.firstStart.length += step.At + step.Duration
	}
	written := r.newNodeMarks("capsize-start-")
	err := r.formUnder(ctx, lateLauncher{launcher, r, nemesis}, steps, written)
	_, isOfNodes := errors.AsType[*NodeError](err)
	if ctx.Err() == nil && (err == nil || isOfNodes) {
		r.recordProbe(histories.Event{Key: histories.ClusterFormed, Since: r.firstStart.took}, err)
	}
	if err != nil {
		return err
	}
	if !written.demandOneCluster(ctx) {
		return &NodeError{Err: errors.New("no client was started, because the nodes are not one cluster")}
	}
	return nil
}

// postponeEnd lets the time limit begin now, if the history has begun with the faults of the start.
func (r *Run) postponeEnd() {
	if r.firstStart.length > 0 {
		r.firstStart.took = r.History.Elapsed()
		r.End += r.firstStart.took
	}
}

// formUnder starts the cluster beside the nemesis. Each node is offered a write meanwhile, which reveals a second
// cluster even if its nodes join the first one later.
func (r *Run) formUnder(ctx context.Context, launcher lateLauncher, steps []schedule.Step, written *nodeMarks) error {
	injecting := r.injectFirst(ctx, launcher.nemesis, steps)
	defer func() {
		injecting.Stop()
		_, _ = injecting.Await(context.WithoutCancel(ctx)) // each of its commands has a limit
	}()
	stopOffering := written.offerWhile(ctx, r.acceptsRequests)
	defer stopOffering()
	if err := r.launch(ctx, launcher); err != nil {
		return err
	}
	return r.awaitCluster(ctx, launcher, func(ctx context.Context) error {
		if err := r.form(ctx); err != nil {
			return err
		}
		r.firstStart.isFormed.Store(true)
		_, err := injecting.Await(ctx)
		r.firstStart.took = r.History.Elapsed()
		return err
	})
}

// injectFirst starts the nemesis, and waits for the effect of the steps that precede the start of the nodes.
func (r *Run) injectFirst(ctx context.Context, nemesis StartNemesis, steps []schedule.Step) *clock.Group {
	var decided sync.Map
	r.Observer.onFault.Store(new(func(f *histories.Fault) {
		if f.Phase != histories.Inject {
			decided.Store(f.ID, true)
		}
	}))
	defer r.Observer.onFault.Store(nil)
	injecting := clock.Start(ctx, r.Clock, nemesis.Run)
	for i, step := range steps {
		isDecided := !step.DuringStart || step.At > 0 || step.AwaitsProcess()
		for !isDecided && clock.Sleep(ctx, r.Clock, minReadyPause) {
			_, isDecided = decided.Load(i + 1)
		}
	}
	return injecting
}

// acceptsRequests reports whether an operator would send requests to a node. Before the steps that form the cluster,
// a correct node may be a cluster of its own.
func (r *Run) acceptsRequests(node string) bool {
	_, isLaunched := r.firstStart.launched.Load(node)
	return isLaunched && (r.Can.Form == nil || r.firstStart.isFormed.Load())
}

// startLimit returns the time that the nodes have to serve. Faults count twice, because a node that doubles its pauses
// between attempts may wait as long again after them.
func (r *Run) startLimit() time.Duration {
	if r.firstStart.length == 0 {
		return r.ReadyLimit
	}
	return max(r.ReadyLimit, r.probeLimit()) + 2*r.firstStart.length
}

// LateStart returns the procedure of the fault late-start.
func (r *Run) LateStart() schedule.Procedure {
	return schedule.Procedure{
		Inject: func(_ context.Context, p schedule.Planned) ([]string, error) {
			r.firstStart.late.Store(p.ID, p.Nodes)
			return []string{"the first start of " + lists.And(p.Nodes) + " is postponed"}, nil
		},
		Heal: func(_ context.Context, p schedule.Planned) ([]string, error) {
			r.firstStart.late.Delete(p.ID)
			return []string{lists.And(p.Nodes) + " may start"}, nil
		},
	}
}

func (f *firstStart) isLate(node string) bool {
	for _, nodes := range f.late.Range {
		if slices.Contains(nodes.([]string), node) {
			return true
		}
	}
	return false
}

// lateLauncher starts a node when no step postpones that, and tells the nemesis.
type lateLauncher struct {
	Launcher
	run     *Run
	nemesis StartNemesis
}

func (l lateLauncher) Launch(ctx context.Context, node string) error {
	for l.run.firstStart.isLate(node) && clock.Sleep(ctx, l.run.Clock, minReadyPause) {
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := l.Launcher.Launch(ctx, node); err != nil {
		return err
	}
	l.run.firstStart.launched.Store(node, true)
	l.nemesis.Observe(schedule.Event{Node: node, State: schedule.Started})
	return nil
}
