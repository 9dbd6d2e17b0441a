// Package simulated has the parts of a run that all simulations share: a cluster whose faults take effect at once, a
// history in memory, and the logs of the nodes.
package simulated

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Faults is a nemesis without goroutines, which acts only when it is called. Package internal/simulation/faults
// implements it. All times are on the clock of the history.
type Faults interface {
	// Next returns when Run must be called next.
	Next() (at time.Duration, more bool)
	Run(now time.Duration)
	Observe(now time.Duration, e schedule.Event)
	HealAll(now time.Duration)
	// Awaiting returns the steps that an event could begin or end now.
	Awaiting() []schedule.Step
	// Script returns the script of the schedule, or nil, and Perform adds a step of it.
	Script() *schedule.Script
	Perform(now time.Duration, step schedule.Step, listen func(histories.Event)) (end func(now time.Duration))
}

// Cluster injects the faults of nodes that run in a bubble of testing/synctest. It implements the interface Cluster of
// package phases. Only one goroutine calls its [Faults], so that the nodes are never changed concurrently.
type Cluster struct {
	history  *History
	controls Controls
	faults   Faults
	script   *schedule.Script
	// arrived has a value whenever the queue may have grown.
	arrived chan struct{}
	// healed is closed when the nemesis has ended.
	healed chan struct{}

	mu        hooks.Mutex
	injecting bool
	// awaiting has the latest result of [Faults.Awaiting]. Only these steps hold up a node, so that a later one does not
	// change the order of the goroutines before its time.
	awaiting []schedule.Step
	// queue holds the calls that the goroutine of the nemesis has yet to make.
	queue []func(now time.Duration)
}

// Controls change simulated nodes for the checks. Pause and Resume are enough unless the plan has ProbeFaults.
type Controls struct {
	Pause, Resume, Kill, Start func(node string)
	// Cut cuts these links, and restores all others.
	Cut func([]faultspec.Pair)
}

// NewCluster returns a cluster. It must be called inside the bubble.
func NewCluster(history *History, controls Controls) *Cluster {
	return &Cluster{history: history, controls: controls, arrived: make(chan struct{}, 1), healed: make(chan struct{})}
}

// Use sets the nemesis. It must be called before the test begins.
func (s *Cluster) Use(faults Faults) {
	s.faults = faults
	s.script = faults.Script()
}

// RecordFault records an event of the nemesis. A simulated fault cannot fail, so it needs no other proof.
func (s *Cluster) RecordFault(e histories.Event) {
	took := e.Fault.Phase == histories.TookEffect || e.Fault.Phase == histories.Healed
	if took && len(e.Fault.Proof) == 0 {
		e.Fault.Proof = []string{"simulated"}
	}
	s.history.Record(e)
}

// Begin begins the history, unless the start of the nodes has already done so.
func (s *Cluster) Begin(context.Context) error {
	defer hooks.Leave().Enter()
	if !s.history.HasBegun() {
		s.history.BeginAt(s.history.clock.Now())
	}
	return nil
}

// Inject runs the schedule until stop is called.
func (s *Cluster) Inject(ctx context.Context) (working context.Context, stop func() error) {
	injecting, heal := context.WithCancel(ctx)
	s.setInjecting(true)
	// The nemesis must not belong to a process, because no fault may stop it.
	left := hooks.Leave()
	go s.inject(injecting)
	left.Enter()
	return ctx, func() error {
		heal()
		return nil
	}
}

func (s *Cluster) setInjecting(injecting bool) {
	defer s.mu.Lock().Unlock()
	s.injecting = injecting
}

// inject runs the schedule until ctx ends, and then heals everything.
func (s *Cluster) inject(ctx context.Context) {
	defer close(s.healed)
	for s.awaitWork(ctx) {
		held := s.mu.Lock()
		queue := s.queue
		s.queue = nil
		held.Unlock()
		for _, call := range queue {
			call(s.history.Elapsed())
		}
		if at, more := s.faults.Next(); more && at <= s.history.Elapsed() {
			s.faults.Run(s.history.Elapsed())
		}
		s.noteAwaiting()
	}
	s.setInjecting(false)
	s.faults.HealAll(s.history.Elapsed())
	for at, more := s.faults.Next(); more; at, more = s.faults.Next() {
		time.Sleep(at - s.history.Elapsed())
		s.faults.Run(s.history.Elapsed())
	}
}

func (s *Cluster) noteAwaiting() {
	awaiting := s.faults.Awaiting()
	defer s.mu.Lock().Unlock()
	s.awaiting = awaiting
}

// awaitWork waits until a step is due or an event has arrived. It reports false if ctx ends first.
func (s *Cluster) awaitWork(ctx context.Context) bool {
	at, more := s.faults.Next()
	if !more { // A timer takes a number from the seed, so there must be one whether or not a step follows.
		at = clock.Never
	}
	due := time.NewTimer(at - s.history.Elapsed())
	defer due.Stop()
	select {
	case <-due.C:
	case <-s.arrived:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Observe passes an event to the nemesis, and does not wait for it.
func (s *Cluster) Observe(e schedule.Event) { s.enqueue(e) }

// Happened is like Observe, but waits until the nemesis has acted, so that a fault hits a node at exactly this event.
func (s *Cluster) Happened(e schedule.Event) {
	handled := s.enqueue(e)
	if handled == nil {
		return
	}
	select {
	case <-handled:
	case <-s.healed:
	}
}

// enqueue returns a channel that is closed when the nemesis has acted on an event. It returns nil if no step waits for
// that event.
func (s *Cluster) enqueue(e schedule.Event) <-chan struct{} {
	defer s.mu.Lock().Unlock()
	awaits := func(step schedule.Step) bool { return step.Awaits(step.When, e) || step.Awaits(step.End(), e) }
	if !s.injecting || !slices.ContainsFunc(s.awaiting, awaits) {
		return nil
	}
	handled := make(chan struct{})
	s.queue = append(s.queue, func(now time.Duration) {
		s.faults.Observe(now, e)
		close(handled)
	})
	wait.Notify(s.arrived)
	return handled
}

// Script returns the script of the schedule, or nil.
func (s *Cluster) Script() *schedule.Script { return s.script }

// Perform begins a step of the script, and returns a function that ends it.
func (s *Cluster) Perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	var endAt func(time.Duration)
	s.callSoon(func(now time.Duration) { endAt = s.faults.Perform(now, step, listen) })
	return func() { s.callSoon(func(now time.Duration) { endAt(now) }) }
}

func (s *Cluster) callSoon(call func(now time.Duration)) {
	defer s.mu.Lock().Unlock()
	s.queue = append(s.queue, call)
	wait.Notify(s.arrived)
}

// Heal waits until the nemesis has healed its faults, which cannot fail in a simulation.
func (s *Cluster) Heal(context.Context) (healed bool, err error) {
	<-s.healed
	return true, nil
}

// SetPaused implements [probe.Cluster].
func (s *Cluster) SetPaused(_ context.Context, node string, paused bool) error {
	defer hooks.Leave().Enter()
	if paused {
		s.controls.Pause(node)
	} else {
		s.controls.Resume(node)
	}
	return nil
}

// SetKilled implements [probe.Cluster].
func (s *Cluster) SetKilled(_ context.Context, node string, killed bool) error {
	defer hooks.Leave().Enter()
	if killed {
		s.controls.Kill(node)
	} else {
		s.controls.Start(node)
	}
	return nil
}

// SetCuts implements [probe.Cluster].
func (s *Cluster) SetCuts(_ context.Context, pairs []faultspec.Pair) error {
	defer hooks.Leave().Enter()
	s.controls.Cut(pairs)
	return nil
}

// IsLost implements [probe.Cluster]. A simulation can always reach its nodes.
func (s *Cluster) IsLost(string) bool { return false }

// Condition implements [probe.Cluster]. A simulation is judged only when it has ended.
func (s *Cluster) Condition() probe.Condition { return probe.NoViolationYet }

// Adapter opens the client of a node. It is the [systems.System] of nodes that are part of the simulation, and so have
// no files, ports or processes.
type Adapter func(node string) systems.KV

func (Adapter) Name() string                                      { return "" }
func (Adapter) Ports() []clusters.Port                            { return nil }
func (Adapter) Files(context.Context) ([]clusters.File, error)    { return nil, nil }
func (Adapter) Process(clusters.Cluster, string) clusters.Process { return clusters.Process{} }

func (open Adapter) Open(_ clusters.Cluster, node string) (systems.KV, error) { return open(node), nil }
