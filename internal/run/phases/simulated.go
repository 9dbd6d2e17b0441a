package phases

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Faults is a nemesis without goroutines, which acts when it is called. Package simulation/faults has it. Its times
// are those of the history.
type Faults interface {
	// Next returns when Run must be called next.
	Next() (at time.Duration, more bool)
	Run(now time.Duration)
	Observe(now time.Duration, e schedule.Event)
	HealAll(now time.Duration)
	// Script returns the script of the schedule, or nil, and Perform adds a step of it.
	Script() *schedule.Script
	Perform(now time.Duration, step schedule.Step, listen func(histories.Event)) (end func(now time.Duration))
}

// Simulated is the [Cluster] of nodes that run in a bubble of testing/synctest. One goroutine calls its [Faults], so
// that the nodes are not changed concurrently.
type Simulated struct {
	history  *Memory
	controls Controls
	faults   Faults
	script   *schedule.Script
	steps    []schedule.Step // one for each combination of triggers
	arrived  chan struct{}   // has a value if queue may have grown
	healed   chan struct{}   // is closed when the nemesis has ended

	mu        sync.Mutex // is never held while time passes
	injecting bool
	queue     []func(now time.Duration) // calls of the nemesis, for its goroutine
}

// Controls change simulated nodes for the probes. Only [Plan].ProbeFaults needs more than Pause and Resume.
type Controls struct {
	Pause, Resume, Kill, Start func(node string)
	Cut                        func([]faultspec.Pair) // exactly these
}

// NewSimulated returns a cluster. Call it in the bubble.
func NewSimulated(history *Memory, controls Controls) *Simulated {
	return &Simulated{history: history, controls: controls, arrived: make(chan struct{}, 1), healed: make(chan struct{})}
}

// Use sets the nemesis and the steps of its schedule. It must be called before [Run.Test].
func (s *Simulated) Use(faults Faults, steps []schedule.Step) {
	s.faults = faults
	s.script = faults.Script()
	// A lane repeats its triggers in many steps, and each line of a log is compared with them.
	seen := make(map[string]bool)
	for _, step := range steps {
		key := fmt.Sprint(step.When, step.End(), step.Group)
		if !seen[key] {
			seen[key] = true
			s.steps = append(s.steps, step)
		}
	}
}

// RecordFault records an event of the nemesis. A simulated fault cannot fail, so it needs no other proof.
func (s *Simulated) RecordFault(e histories.Event) {
	took := e.Fault.Phase == histories.TookEffect || e.Fault.Phase == histories.Healed
	if took && len(e.Fault.Proof) == 0 {
		e.Fault.Proof = []string{"simulated"}
	}
	s.history.Record(e)
}

// Begin implements [Cluster].
func (s *Simulated) Begin(context.Context) error {
	defer hooks.Leave().Enter()
	if !s.history.HasBegun() {
		s.history.BeginAt(s.history.clock.Now())
	}
	return nil
}

// Inject implements [Cluster].
func (s *Simulated) Inject(ctx context.Context, work func(context.Context) error) error {
	injecting, heal := context.WithCancel(ctx)
	defer heal()
	s.setInjecting(true)
	left := hooks.Leave() // the nemesis belongs to no process
	go s.inject(injecting)
	left.Enter()
	return work(ctx)
}

func (s *Simulated) setInjecting(injecting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.injecting = injecting
}

// inject runs the schedule until ctx ends, and then heals everything.
func (s *Simulated) inject(ctx context.Context) {
	defer close(s.healed)
	for s.awaitWork(ctx) {
		s.mu.Lock()
		queue := s.queue
		s.queue = nil
		s.mu.Unlock()
		for _, call := range queue {
			call(s.history.Elapsed())
		}
		if at, more := s.faults.Next(); more && at <= s.history.Elapsed() {
			s.faults.Run(s.history.Elapsed())
		}
	}
	s.setInjecting(false)
	s.faults.HealAll(s.history.Elapsed())
	for at, more := s.faults.Next(); more; at, more = s.faults.Next() {
		time.Sleep(at - s.history.Elapsed())
		s.faults.Run(s.history.Elapsed())
	}
}

// awaitWork waits until a step is due or an event has arrived. It reports false if ctx ends first.
func (s *Simulated) awaitWork(ctx context.Context) bool {
	var due <-chan time.Time
	if at, more := s.faults.Next(); more {
		timer := time.NewTimer(at - s.history.Elapsed())
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-due:
	case <-s.arrived:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Observe implements [Cluster].
func (s *Simulated) Observe(e schedule.Event) { s.enqueue(e) }

// Happened is like Observe, but waits until the nemesis has acted, so that a fault hits a node at exactly this event.
func (s *Simulated) Happened(e schedule.Event) {
	handled := s.enqueue(e)
	if handled == nil {
		return
	}
	select {
	case <-handled:
	case <-s.healed:
	}
}

// enqueue returns a channel that is closed when the nemesis has acted on an event; nil if no step waits for it.
func (s *Simulated) enqueue(e schedule.Event) <-chan struct{} {
	defer hooks.Leave().Enter()
	s.mu.Lock()
	defer s.mu.Unlock()
	awaits := func(step schedule.Step) bool { return step.Awaits(step.When, e) || step.Awaits(step.End(), e) }
	if !s.injecting || !slices.ContainsFunc(s.steps, awaits) {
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
func (s *Simulated) Script() *schedule.Script { return s.script }

// Perform begins a step of the script, and returns a function that ends it.
func (s *Simulated) Perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	var endAt func(time.Duration)
	s.callSoon(func(now time.Duration) { endAt = s.faults.Perform(now, step, listen) })
	return func() { s.callSoon(func(now time.Duration) { endAt(now) }) }
}

func (s *Simulated) callSoon(call func(now time.Duration)) {
	defer hooks.Leave().Enter()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, call)
	wait.Notify(s.arrived)
}

// Heal implements [Cluster].
func (s *Simulated) Heal(context.Context) (healed bool, err error) {
	<-s.healed
	return true, nil
}

// SetPaused implements [Cluster].
func (s *Simulated) SetPaused(_ context.Context, node string, paused bool) error {
	defer hooks.Leave().Enter()
	if paused {
		s.controls.Pause(node)
	} else {
		s.controls.Resume(node)
	}
	return nil
}

// SetKilled implements [Cluster].
func (s *Simulated) SetKilled(_ context.Context, node string, killed bool) error {
	defer hooks.Leave().Enter()
	if killed {
		s.controls.Kill(node)
	} else {
		s.controls.Start(node)
	}
	return nil
}

// SetCuts implements [Cluster].
func (s *Simulated) SetCuts(_ context.Context, pairs []faultspec.Pair) error {
	defer hooks.Leave().Enter()
	s.controls.Cut(pairs)
	return nil
}

// IsLost implements [Cluster]. A simulation can always reach its nodes.
func (s *Simulated) IsLost(string) bool { return false }

// Condition implements [Cluster]. A simulation is judged only when it has ended.
func (s *Simulated) Condition() Condition { return Open }
