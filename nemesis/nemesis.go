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
//	scheduler    when a step begins and ends, as in virtual time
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
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Config is what a [Nemesis] needs.
type Config struct {
	Controller *control.Controller
	Schedule   Schedule
	// Feed, if not nil, has the steps that follow those of Schedule.
	Feed *schedule.Feed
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
	// Ready returns when the node serves again, or with an error when ctx ends before. It may be nil for
	// [schedule.StartSteps], because no node has to serve then.
	Ready      func(ctx context.Context, node string) error
	ReadyLimit time.Duration // for a restarted node to serve again; 0 means 20 s
	// DiskErrorsNeedRestart is true if healing must restart every process that has met a disk error.
	DiskErrorsNeedRestart bool
	// CatchUp returns when every node has applied what any node has applied by now, or when ctx ends. It may be nil.
	CatchUp func(ctx context.Context)
	// Members changes the members of the cluster; nil if the system has no interface for that.
	Members membership.System
	// Maintenance has the system's own maintenance actions by their names. It is empty if the system has none.
	Maintenance map[string]func(ctx context.Context, node string) error
	// Emergencies returns the procedures of the faults restore and rebuild, by name. Nil: there are none.
	Emergencies func(operatorOf func(step int) *membership.Operator) map[string]schedule.Procedure
	// AdminTimeout is how long an action of the maintenance may take. 0: a few seconds.
	AdminTimeout time.Duration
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
	// IsBroken reports whether a crash has stopped the run. The troubles of the steps only follow from such a crash, so
	// they are not passed to Say. It may be nil.
	IsBroken func() bool
}

// Log is where the phases of faults are recorded; a [histories.Recorder] is one.
type Log interface {
	Record(histories.Event) histories.Event
}

const (
	commandLimit = 10 * time.Second // for a fault to take effect; healing also has ReadyLimit
	readyLimit   = 20 * time.Second
)

// Nemesis runs one schedule. Its scheduler decides when a step begins and ends, and a goroutine performs each step.
type Nemesis struct {
	config      Config
	injector    *Injector
	hasTriggers atomic.Bool
	changed     chan struct{}  // has a value if the scheduler may have something to do
	running     sync.WaitGroup // the steps, at most as many as the schedule has, and the wait for a recovery

	mu        sync.Mutex
	scheduler *scheduler.Scheduler
	start     time.Time       // of Run; zero before
	run       context.Context // of Run
	known     Schedule        // with the steps that the feed has revealed
	steps     []*liveStep
	active    map[int]Planned // by step; also those that could not be healed
	began     map[int]Planned // every step that began, as it was resolved
	leader    string          // as it was before the present call of the scheduler
	isBlind   bool            // likewise
	missed    []miss          // that the scheduler has reported, and that are still to be recorded

	keepOnce sync.Once
	kept     chan struct{} // closed by KeepActive
}

// liveStep is a step with what its goroutine needs.
type liveStep struct {
	scheduler.Step
	end    context.CancelCauseFunc // lets the goroutine heal the fault
	listen func(histories.Event)   // of the script that has added it, or nil
	// since is the time in the history at which the fault took effect. It is nil until then, and again once the progress
	// has the line of the step.
	since *time.Duration
}

type miss struct {
	planned Planned
	err     error
}

// New returns a Nemesis. The schedule must be valid for these nodes.
func New(config Config) *Nemesis {
	config.Schedule.Seed = cmp.Or(config.Schedule.Seed, config.Seed)
	config.ReadyLimit = cmp.Or(config.ReadyLimit, readyLimit)
	if config.Say == nil {
		config.Say = func(string, ...any) {}
	}
	n := &Nemesis{
		config: config, active: make(map[int]Planned), began: make(map[int]Planned), changed: make(chan struct{}, 1),
		kept: make(chan struct{}), known: config.Schedule,
	}
	n.injector = newInjector(config, n.activeSteps)
	n.scheduler = n.newScheduler()
	for _, given := range config.Schedule.Steps {
		n.add(given)
		n.noteTriggers(given)
	}
	return n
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

// KeepActive keeps the active faults until the ctx of Run ends, beyond their time, and begins no other step, so that a
// person can inspect the cluster.
func (n *Nemesis) KeepActive() { n.keepOnce.Do(func() { close(n.kept) }) }

// runStep performs a step, from its injection until it is healed. The end of ctx begins the healing, but a command that
// has begun is completed, so that it is known what to undo.
func (n *Nemesis) runStep(ctx context.Context, s *liveStep, planned Planned) {
	defer n.update(func(now time.Duration) { n.scheduler.End(now, &s.Step) })
	fault := faultOf(planned) // Run has validated it
	n.record(planned, histories.Inject, Proof{}, nil)
	commandCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.injectLimit(planned))
	proof, err := fault.Inject(commandCtx, n.injector, planned)
	cancel()
	var lines []string
	if err == nil {
		n.record(planned, histories.TookEffect, proof, nil)
		n.update(func(now time.Duration) { n.scheduler.Activate(now, &s.Step) })
		lines = n.sustain(ctx, fault, planned)
	} else {
		if s.Entry != "" && n.run.Err() != nil { // without requests, a random fault of the disk meets nothing
			err = fmt.Errorf("%w, %w", err, scheduler.ErrEnded)
		}
		n.failed(planned, err)
	}
	n.update(func(now time.Duration) {
		if n.run.Err() != nil { // This goroutine can notice the end of the run before the scheduler is stopped.
			s.Cause = scheduler.ErrEnded
		}
		n.scheduler.Heal(now, &s.Step)
	})
	// A part of a fault that has failed may be active too. The log has any error, and HealAll tries again.
	_ = n.heal(context.WithoutCancel(ctx), planned, lines)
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
	if planned.Fault == catalog.TermName {
		return max(commandLimit, n.injector.stopLimit(planned))
	}
	if planned.Fault == catalog.ReaddressName { // one node moves at a time
		return commandLimit + control.MoveLimit*time.Duration(len(planned.Nodes))
	}
	return commandLimit
}

// errTimeOver is the cause with which the context of a step ends after its whole duration.
var errTimeOver = errors.New("the time of the step is over")

// sustain waits until ctx ends, or longer after KeepActive. It returns what a [Sustained] fault did meanwhile, and why
// the step has ended early.
func (n *Nemesis) sustain(ctx context.Context, fault Fault, planned Planned) (lines []string) {
	if sustained, ok := fault.(Sustained); ok {
		var err error
		lines, err = sustained.Sustain(ctx, n.injector, planned)
		n.recordUnsustained(planned, err, context.Cause(ctx))
	}
	<-ctx.Done()
	switch cause := context.Cause(ctx); {
	case wait.Closed(n.kept):
		<-n.run.Done()
	case errors.Is(cause, scheduler.ErrOutage):
		n.sayTrouble(planned, cause.Error())
		lines = append(lines, cause.Error())
	case errors.Is(cause, scheduler.ErrUntil):
		lines = append(lines, cause.Error())
	}
	return lines
}

// recordUnsustained records the error of a [Sustained] fault, if any. ended is why the step has ended, or nil.
func (n *Nemesis) recordUnsustained(planned Planned, err, ended error) {
	switch {
	case err == nil:
	case !errors.Is(err, errNoEffect):
		n.failed(planned, fmt.Errorf("it took effect, but did not continue: %w", err))
	case n.config.Schedule.Script != nil: // it may have cut the links that it has delayed
	case ended != nil && !errors.Is(ended, errTimeOver):
		n.failed(planned, fmt.Errorf("%w, %w", err, scheduler.ErrEnded))
	default:
		n.failed(planned, err)
	}
}

// failed records that a fault did not take effect.
func (n *Nemesis) failed(planned Planned, err error) {
	n.record(planned, histories.Missed, Proof{}, err)
	if !errors.Is(err, scheduler.ErrLate) { // the end of a run would print all remaining steps
		n.sayTrouble(planned, histories.MissedText(err.Error()))
	}
}

func (n *Nemesis) deactivate(planned Planned) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.active, planned.ID)
}

// record adds an event to the log, and passes it to the script that has added its step.
func (n *Nemesis) record(planned Planned, phase histories.Phase, proof Proof, err error) {
	n.mu.Lock()
	event := n.scheduler.Event(planned, phase, err)
	listen := n.steps[planned.ID-1].listen
	n.mu.Unlock()
	event.Fault.Took = cmp.Or(proof.Took, event.Fault.Took)
	event.Fault.Proof = proof.Lines
	event.Fault.LosesData = proof.losesData
	event.Fault.Storage = proof.storage
	if phase == histories.Stuck {
		event.Fault.Pending, event.Fault.Stalled = n.pending(planned, err)
	}
	if phase == histories.Missed {
		event.Fault.NoEffect = errors.Is(err, errNoEffect)
	}
	if errors.Is(err, control.ErrFutile) { // which the other faults do not explain
		event.Fault.Beside = nil
	}
	n.sayPeriod(planned, phase, n.config.Log.Record(event).Time)
	if listen != nil {
		listen(event)
	}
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
	return lists.Map(slices.Sorted(maps.Keys(n.active)), func(id int) Planned { return n.active[id] })
}
