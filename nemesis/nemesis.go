// Package nemesis injects faults into a cluster. A [Nemesis] runs a schedule: it begins each step at its time, records
// the evidence that the fault took effect, heals it, and records the evidence for that. The built-in faults are in this
// package too, each with its description, its plan, and what it does on the nodes; [Register] adds others.
//
// Each of these packages imports only those below it:
//
//	nemesis      runs a schedule; the faults
//	network      what all active steps do together to the links,
//	membership   to the members of the cluster,
//	processes    and to the system's processes
//	control      sessions with the agents; probes
//	schedule     which step, when, on which nodes: data and pure functions
//	agent        the program on each node: signals, nftables, FUSE, clocks, limits
package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/internal/catalog"
	"github.com/capsize-raft/capsize/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Config is what a [Nemesis] needs.
type Config struct {
	Controller *Controller
	Schedule   Schedule
	// Seed is for random targets, if the schedule has no seed.
	Seed      uint64
	Nodes     []string
	Processes map[string]clusters.Process // the system's process of each node
	// Process returns the process of a node for a restart, with the addresses that the nodes have then. Nil: Processes.
	Process func(node string) clusters.Process
	// Leader returns the present leader, and whether one is known.
	Leader func(ctx context.Context) (node string, known bool)
	// Groups has the leaders of all Raft groups. Nil: there is one.
	Groups *schedule.Leadership
	// InTurn reports whether nothing reveals the leader. The steps that need one then take each node for it in turn.
	// Nil: they wait for Leader.
	InTurn func() bool
	// WriteSize is the largest number of bytes that a node appends between two fsyncs. Damage within them at the end of a
	// file looks like an interrupted write.
	WriteSize int64
	// Clock asks the system for the time on a node; nil if it does not report it.
	Clock func(ctx context.Context, node string) (time.Time, error)
	// Ready returns when the node serves again, or with an error when ctx ends before.
	Ready      func(ctx context.Context, node string) error
	ReadyLimit time.Duration // for a restarted node to serve again; 0 means 20 s
	// CatchUp returns when every node has applied what any node has applied by now, or when ctx ends. It may be nil.
	CatchUp func(ctx context.Context)
	// Members changes the members of the cluster; nil if the system has no interface for that.
	Members Members
	// Maintain runs a node's own maintenance; nil likewise.
	Maintain func(ctx context.Context, node string) error
	// Maintenance replaces Maintain for a system with several actions. It has them by name.
	Maintenance map[string]func(ctx context.Context, node string) error
	// Emergencies returns the procedures of the faults restore and rebuild, by name. Nil: there are none.
	Emergencies func(operatorOf func(step int) *membership.Operator) map[string]schedule.Procedure
	// Procedures perform further faults through the system's own interface, by the names of the faults.
	Procedures map[string]schedule.Procedure
	// Releases are for the fault upgrade; nil if only one is installed.
	Releases Releases
	// Failpoints returns the address of a node's failpoints, which it serves as gofail does. Nil: the system has none.
	Failpoints func(node string) string
	// HasKnownExit reports whether the process of a node has exited with a known finding, and was not started since. A
	// step that needs the process then starts it. Nil: no finding is known.
	HasKnownExit func(node string) bool
	Log          Log
	Say          func(format string, args ...any) // reports progress to a person; may be nil
}

// Log is where the phases of faults are recorded; a [histories.Recorder] is one.
type Log interface {
	Record(histories.Event) histories.Event
}

const (
	leaderLimit  = 15 * time.Second // for a leader, if a step's target depends on it: some systems take 10 s to elect one
	spareLimit   = 15 * time.Second // for a node that can be spared, while other faults are active
	roleLimit    = 2 * time.Second  // for a node in any other role
	leaderPoll   = 20 * time.Millisecond
	commandLimit = 10 * time.Second // for a fault to take effect; healing also has ReadyLimit
	readyLimit   = 20 * time.Second
)

// Nemesis runs one schedule.
type Nemesis struct {
	config   Config
	injector *Injector

	resolving sync.Mutex // held while a step's target is resolved
	turn      int        // the position of the next node to take for the leader; guarded by resolving

	mu     sync.Mutex
	active map[int]activeStep // by step; also those that could not be healed
	began  map[int]Planned    // every step that began, as it was resolved
	beside map[int][]Planned  // for each step: the other steps that were active since it was first tried
	outage outage
	// emergency is the step that runs alone, or waits to; 0 for none.
	emergency int
	scripted  scripted

	watchers map[*watcher]struct{} // of steps that wait for an event

	keepOnce sync.Once
	kept     chan struct{} // closed by KeepActive
}

// activeStep is a fault that is active, and how to end it early.
type activeStep struct {
	planned Planned
	since   time.Time
	end     context.CancelCauseFunc
}

// New returns a Nemesis. The schedule must be valid for these nodes.
func New(config Config) *Nemesis {
	config.Schedule.Seed = cmp.Or(config.Schedule.Seed, config.Seed)
	config.ReadyLimit = cmp.Or(config.ReadyLimit, readyLimit)
	if config.Say == nil {
		config.Say = func(string, ...any) {}
	}
	n := &Nemesis{
		config: config, active: make(map[int]activeStep), began: make(map[int]Planned), beside: make(map[int][]Planned),
		kept: make(chan struct{}), watchers: make(map[*watcher]struct{}),
		outage: outage{limit: config.Schedule.OutageLimit, nodes: config.Nodes},
	}
	n.injector = newInjector(config, n.activeSteps)
	return n
}

// Run runs the schedule in real time, beginning now. It returns when all steps have ended and are healed. If ctx ends
// before, active faults are healed at once. The log has the result of each fault, failures included; Run returns an
// error only if the schedule is not valid. With a script it returns only after ctx has ended.
func (n *Nemesis) Run(ctx context.Context) error {
	if err := n.config.Schedule.Validate(n.config.Nodes, 0); err != nil {
		return err
	}
	if n.config.Schedule.Script != nil {
		<-ctx.Done()
		n.endScript()
		return nil
	}
	start := time.Now()
	if n.config.Schedule.WatchesLogs() {
		watchCtx, cancel := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() { n.watchLogs(watchCtx) })
		defer watching.Wait()
		defer cancel()
	}
	var steps sync.WaitGroup // at most as many as the schedule has
	defer steps.Wait()
	inLanes := make(lanes)
	var postponed time.Duration
	for i, step := range n.config.Schedule.Steps {
		if step.AfterRecovery {
			steps.Wait()
			n.awaitRecovery(ctx)
			postponed = max(postponed, time.Since(start)-step.At)
		}
		if control.Sleep(ctx, time.Until(start.Add(step.At+postponed))) && n.awaitEmergency(ctx) {
			postponed = time.Since(start) - step.At
		}
		if ctx.Err() != nil || n.isKept() {
			n.recordLate(i, time.Since(start))
			return nil
		}
		before, over := inLanes.follow(step)
		steps.Go(func() {
			defer over()
			n.try(i + 1)
			switch {
			case n.awaitTurn(ctx, before):
				n.runStep(ctx, i+1, step)
			case before != nil && !n.isKept():
				n.failed(Planned{ID: i + 1, Fault: step.Fault, Target: step.Target}, errNoTurn)
			}
		})
	}
	return nil
}

// DelayLinks delays all packets between nodes until the agents exit, and verifies the delay by probes. Faults add to
// the delay, and healing keeps it.
func (n *Nemesis) DelayLinks(ctx context.Context, delay time.Duration) error {
	if delay == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	return n.injector.network.Delay(ctx, delay)
}

// recordLate records the random steps, from one on, that were to begin when the clients ended, or shortly after: on a
// busy machine the clients begin, and end, a little before the schedule.
func (n *Nemesis) recordLate(from int, elapsed time.Duration) {
	for i, step := range n.config.Schedule.Steps[from:] {
		if id := from + i + 1; step.IsRandom() && step.At <= elapsed+maxDelay && !n.isKept() {
			n.try(id)
			n.failed(Planned{ID: id, Fault: step.Fault, Target: step.Target}, errLate)
		}
	}
}

// KeepActive keeps the active faults until the ctx of Run ends, beyond their time, and begins no other step, so that a
// person can inspect the cluster.
func (n *Nemesis) KeepActive() { n.keepOnce.Do(func() { close(n.kept) }) }

func (n *Nemesis) isKept() bool { return wait.Closed(n.kept) }

// runStep runs one step, from its injection until it is healed. The end of ctx shortens it, but a command that has
// begun is completed, so that it is known what to undo.
func (n *Nemesis) runStep(ctx context.Context, id int, step Step) {
	n.try(id)
	origin, err := n.awaitEvent(ctx, step)
	if err != nil {
		n.failed(Planned{ID: id, Fault: step.Fault, Target: step.Target}, err)
		return
	}
	clientsEnded := ctx.Done()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer n.endEmergency(id)
	planned, err := n.resolve(ctx, id, origin, end)
	if err != nil {
		if ctx.Err() == nil || step.IsRandom() {
			n.failed(planned, err)
		}
		return
	}
	fault := faultOf(planned)            // Run has validated it
	stop := n.endAtEvent(ctx, step, end) // the event may happen before the fault is known to be active
	defer stop()
	n.record(planned, histories.Inject, Proof{}, nil)
	began := time.Now()
	commandCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.injectLimit(planned))
	proof, err := fault.Inject(commandCtx, n.injector, planned)
	cancel()
	if err != nil {
		if step.IsRandom() && wait.Closed(clientsEnded) { // without their requests, a fault of the disk meets nothing
			err = fmt.Errorf("%w, %w", err, errClientsEnded)
		}
		n.failed(planned, err)
		_ = n.heal(context.WithoutCancel(ctx), planned, nil) // a part of it may be active; the log has the error
		return
	}
	n.record(planned, histories.Landed, proof, nil)
	n.config.Say("%s: active after %s", titleOf(planned), proof.Took.Round(100*time.Microsecond))
	until := began.Add(step.Duration)
	if step.IsRandom() { // its end was not chosen by a person, and on a busy machine it takes effect late
		until = time.Now().Add(step.Duration)
	}
	lines := n.sustain(ctx, fault, planned, until)
	stop()
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errOutage):
		lines = append(lines, fmt.Sprintf("healed early: no majority could work for %s", n.outage.limit))
	case errors.Is(cause, errUntil):
		lines = append(lines, cause.Error())
	}
	_ = n.heal(context.WithoutCancel(ctx), planned, lines) // the log has the error, and HealAll tries again
}

// injectLimit returns how long a fault may take to take effect. Members change only while a majority serves, which
// other faults may prevent for a while. An upgraded node must serve.
func (n *Nemesis) injectLimit(planned Planned) time.Duration {
	if limit := n.injector.procedures[planned.Fault].Limit; limit > 0 {
		return limit
	}
	if planned.About().ChangesMembers() || planned.About().Upgrades() {
		return commandLimit + n.config.ReadyLimit
	}
	if planned.Fault == catalog.ReaddressName { // one node moves at a time
		return commandLimit + control.MoveLimit*time.Duration(len(planned.Nodes))
	}
	return commandLimit
}

// sustain waits until a step's time is over, or longer after KeepActive. It returns what a [Sustained] fault did
// meanwhile.
func (n *Nemesis) sustain(ctx context.Context, fault Fault, planned Planned, until time.Time) []string {
	defer func() {
		if n.isKept() {
			<-ctx.Done()
		}
	}()
	return n.sustainUntil(ctx, fault, planned, until)
}

func (n *Nemesis) sustainUntil(run context.Context, fault Fault, planned Planned, until time.Time) []string {
	ctx, cancel := context.WithDeadline(run, until)
	defer cancel()
	sustained, ok := fault.(Sustained)
	if !ok {
		control.Sleep(ctx, time.Until(until))
		return nil
	}
	lines, err := sustained.Sustain(ctx, n.injector, planned)
	switch {
	case errors.Is(err, errNoEffect) && n.config.Schedule.Script != nil: // it may have cut the links that it has delayed
		err = nil
	case errors.Is(err, errNoEffect) && run.Err() != nil:
		err = fmt.Errorf("%w, %w", err, errClientsEnded)
	case err != nil && !errors.Is(err, errNoEffect):
		err = fmt.Errorf("it took effect, but did not continue: %w", err)
	}
	if err != nil {
		n.failed(planned, err)
	}
	control.Sleep(ctx, time.Until(until))
	return lines
}

// resolve resolves a step's target now, and makes the step active. If there is no node for the target, but there may
// soon be, it waits.
func (n *Nemesis) resolve(ctx context.Context, id int, origin string, end context.CancelCauseFunc) (Planned, error) {
	for began := time.Now(); ; {
		leader, known := n.config.Leader(ctx)
		if !known || !slices.Contains(n.config.Nodes, leader) {
			leader = ""
		}
		planned, err := n.resolveNow(id, leader, origin, end)
		if errors.Is(err, errEmergency) {
			n.awaitEmergency(ctx)
			began = time.Now()
		} else if !schedule.IsTransient(err) && !errors.Is(err, schedule.ErrNotAlone) {
			return planned, err
		}
		limit := roleLimit
		switch {
		case errors.Is(err, schedule.ErrNoLeader):
			limit = leaderLimit
		case errors.Is(err, schedule.ErrNoSpare) && len(n.activeSteps()) > 0:
			limit = spareLimit
		case errors.Is(err, schedule.ErrNotAlone):
			limit = schedule.AloneLimit
		}
		if time.Since(began) > limit {
			return planned, fmt.Errorf("%w, for %s", err, limit)
		}
		if !control.Sleep(ctx, leaderPoll) {
			return planned, fmt.Errorf("%w, %w", err, errClientsEnded)
		}
	}
}

// resolveNow resolves one step after the other, so that two that begin at the same time do not target the same leader,
// which the first of them takes down.
func (n *Nemesis) resolveNow(id int, leader, origin string, end context.CancelCauseFunc) (Planned, error) {
	n.resolving.Lock()
	defer n.resolving.Unlock()
	if err := n.admit(id); err != nil {
		step := n.currentSchedule().Steps[id-1]
		return Planned{ID: id, Fault: step.Fault, Target: step.Target}, err
	}
	view := View{Nodes: n.config.Nodes, Leader: leader, Origin: origin, Active: n.activeSteps(), Groups: n.config.Groups}
	planned, err := n.currentSchedule().Plan(id, view)
	if leader == "" && n.config.InTurn != nil && n.config.InTurn() {
		planned, err = n.currentSchedule().PlanInTurn(id, view, &n.turn)
	}
	if err == nil {
		n.activate(planned, end)
	}
	return planned, err
}

// try records that a step waits for its turn, or begins, and which faults are active then.
func (n *Nemesis) try(id int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.beside[id] = n.activeStepsLocked()
}

// failed records that a fault did not take effect.
func (n *Nemesis) failed(planned Planned, err error) {
	n.record(planned, histories.Missed, Proof{}, err)
	if !errors.Is(err, errLate) && !errors.Is(err, errNoTurn) { // the end of a run would print all remaining steps
		n.config.Say("%s: %s", titleOf(planned), histories.MissedText(err.Error()))
	}
}

// activate makes a step active. end ends it early.
func (n *Nemesis) activate(planned Planned, end context.CancelCauseFunc) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.active[planned.ID] = activeStep{planned, time.Now(), end}
	n.began[planned.ID] = planned
	for id := range n.beside {
		if id != planned.ID {
			n.beside[id] = append(n.beside[id], planned)
		}
	}
	n.outage.update(n.activeStepsLocked(), n.endOutage)
}

func (n *Nemesis) deactivate(planned Planned) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.active, planned.ID)
	n.outage.update(n.activeStepsLocked(), n.endOutage)
}

func (n *Nemesis) record(planned Planned, phase histories.Phase, proof Proof, err error) {
	event := n.currentSchedule().Event(planned, phase, n.config.Nodes)
	event.Fault.Took = proof.Took
	event.Fault.Proof = proof.Lines
	event.Fault.LosesData = proof.losesData
	event.Fault.Storage = proof.storage
	if err != nil {
		event.Error = err.Error()
	}
	if phase == histories.Stuck {
		event.Fault.Pending, event.Fault.Stalled = n.pending(planned, err)
	}
	if phase == histories.Missed {
		event.Fault.Late, event.Fault.NoEffect = errors.Is(err, errClientsEnded), errors.Is(err, errNoEffect)
		n.mu.Lock()
		for _, other := range n.beside[planned.ID] {
			if !errors.Is(err, control.ErrFutile) { // which the other faults do not explain
				event.Fault.Beside = append(event.Fault.Beside, fmt.Sprintf("%s (step %d)", other.Fault, other.ID))
			}
		}
		n.mu.Unlock()
	}
	n.config.Log.Record(event)
	n.tellScript(event)
}

// Active returns the active faults, a line each, in the order of their steps.
func (n *Nemesis) Active() []string {
	return lists.Map(n.activeSteps(), Planned.String)
}

func (n *Nemesis) activeSteps() []Planned {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.activeStepsLocked()
}

// activeStepsLocked returns the active steps in order. The caller holds n.mu.
func (n *Nemesis) activeStepsLocked() []Planned {
	return lists.Map(slices.Sorted(maps.Keys(n.active)), func(id int) Planned { return n.active[id].planned })
}
