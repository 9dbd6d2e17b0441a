// Package faults injects the faults of a schedule into a cluster in virtual time. The schedule is that of real runs,
// and so are its scheduler and the events in the history.
//
// A [Nemesis] has no clock and no goroutine. [Nemesis.Next] returns when it has something to do, and the cluster calls
// [Nemesis.Run] at that time. What all active steps do together to the nodes and links is a function of the steps and
// the time, so the same schedule on the same cluster gives the same faults.
package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // registers the faults
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Cluster is a cluster in virtual time, as faults see it. Run calls its functions, one at a time. Functions after
// Resume are nil if the cluster cannot do that.
type Cluster struct {
	Nodes []string
	// Leader returns the node that leads the highest term, or nothing.
	Leader func() string
	// InTurn reports whether nothing reveals the leader. The steps that need one then take each node for it in turn.
	// Nil: they wait for Leader.
	InTurn func() bool
	// Groups has the leaders of several Raft groups; nil: there is one. Leader is that of the main group then.
	Groups *schedule.Leadership
	// Cut drops or holds what is sent over exactly these directed pairs. clusters.Client stands for all clients.
	Cut func([]faultspec.Pair)
	// Kill ends the process of a node. lost is empty, or one of faultspec.PowerAll, faultspec.PowerPrefix and
	// faultspec.PowerPages: then the power fails, and so much of what was not synced is lost. The node may be down
	// already.
	Kill          func(node, lost string)
	Start         func(node string) // starts a process that was killed
	Pause, Resume func(node string)

	// Reset resets the connections of these pairs, which are cut, so that what they hold is lost.
	Reset   func([]faultspec.Pair)
	Shape   func([]faultspec.ShapedPair) // changes the messages of exactly these pairs
	Garbles bool                         // Shape obeys [faultspec.Shape].Garble
	// Rate sets how fast the clock for time-outs runs: 1 is right, 0 stands still.
	Rate func(node string, rate float64)
	// Wall sets how far the wall clock is ahead, and how fast it runs from there.
	Wall func(node string, shift faultspec.ClockShift)
	// Cores limits the processor time of a node; 0 ends the limit.
	Cores func(node string, cores float64)
	// Delay delays one kind of goroutine of a node again and again, each time for up to the longest delay; 0 ends that.
	Delay func(node string, longest time.Duration)
	// Disk sets the rules for the operations on the node's disk.
	Disk func(node string, rules []faultspec.Rule)
	// Affected reports whether a rule that Disk has set has affected an operation. Nil: the rules take effect at once.
	Affected func(node string, rule faultspec.Rule) bool
	// DiskErrorsNeedRestart is true if healing must restart every process that has met a disk error.
	DiskErrorsNeedRestart bool
	// Storage returns where a node has written.
	Storage func(node string) histories.Storage
	// Runs reports whether a node has a process. If it is set, the nemesis restarts the processes that may have exited
	// under a fault. Stop and Damage need it.
	Runs func(node string) bool
	// Stop asks the process of a node to exit, if it has one. Nil: it is killed instead.
	Stop func(node string)
	// StopsWithin is the time in which a process promises to exit after Stop. 0 means no promise.
	StopsWithin time.Duration
	// DumpIfAsked reports whether the running process of a node has got the request of Stop, and if so, writes the
	// stacks of that process to its log.
	DumpIfAsked func(node string) bool
	// Damage changes the data files of a node, or restores them. The cluster chooses the directory and the seed.
	Damage func(node string, request damage.Request) (damage.Reply, error)
	// WriteSize is the largest number of bytes that a node appends between two fsyncs. Damage within them at the end of a
	// file looks like an interrupted write.
	WriteSize int64
	// Hold holds the messages of exactly these pairs, and the requests of the clients to exactly these nodes. What is no
	// longer held continues at once.
	Hold func(pairs []faultspec.Pair, clientsOf []string)
	// Readdress gives another IP address to a node that is down.
	Readdress func(node string)
	// HideNames keeps exactly these nodes from resolving the host names of the others.
	HideNames func(nodes []string)
	// Transfer asks the cluster to transfer leadership. The fault takes effect when Leader returns the node.
	Transfer func(to string)
	// Procedures take precedence over Transfer. They also change the members.
	Procedures Procedures
	// AwaitRecovery returns when every node serves and has caught up, or when ctx ends. Procedures.Go calls it. Nil:
	// [schedule.Step].AfterRecovery is ignored.
	AwaitRecovery func(ctx context.Context)
}

const (
	transferLimit = 5 * time.Second // for the effect of a transfer
	poll          = scheduler.Poll
)

// Nemesis runs one schedule. It is not safe for concurrent use.
type Nemesis struct {
	scheduler *scheduler.Scheduler
	script    *schedule.Script
	cluster   Cluster
	history   func(histories.Event)
	steps     []*step
	now       time.Duration
	state     state
	restarts  []string // nodes whose processes the next call of apply replaces
	ending    bool     // HealAll was called

	runsSince map[string]time.Duration // when the process of a node was last started or continued
}

// New returns a nemesis for a valid schedule without random parts. record gets the events for the history.
func New(s schedule.Schedule, cluster Cluster, record func(histories.Event)) *Nemesis {
	n := &Nemesis{script: s.Script, cluster: cluster, history: record, state: newState()}
	n.runsSince = make(map[string]time.Duration)
	n.scheduler = scheduler.New(s, scheduler.Nemesis{
		Nodes: cluster.Nodes, Groups: cluster.Groups, Unhealed: n.unhealed, Apply: n.apply,
		AwaitRecovery: cluster.AwaitRecovery, Go: cluster.Procedures.Go,
		Leader:   func() (string, bool) { return cluster.Leader(), cluster.InTurn != nil && cluster.InTurn() },
		Check:    func(s *scheduler.Step) (bool, error) { return false, n.check(s.Planned) },
		Inject:   func(s *scheduler.Step) { n.begin(n.steps[s.ID-1]) },
		Continue: func(s *scheduler.Step) { n.advance(n.steps[s.ID-1]) },
		Heal:     func(s *scheduler.Step) { n.heal(n.steps[s.ID-1]) },
		Abandon:  func(s *scheduler.Step) { n.abandon(n.steps[s.ID-1]) },
		Miss:     func(s *scheduler.Step, err error) { n.recordMiss(n.steps[s.ID-1], err) },
	})
	for _, given := range s.Steps {
		n.add(given)
	}
	return n
}

type step struct {
	scheduler.Step
	listen func(histories.Event) // of the script that has added it, or nil
	// losesData is for the next event of a step that damages files; see [histories.Fault].
	losesData bool
	running   *running // nil unless the step has a procedure, and has begun
	// mayExit has the nodes that have met a disk error, while healing waits to see whether they exit.
	mayExit []string
}

func (n *Nemesis) add(given schedule.Step) *step {
	s := new(step)
	n.scheduler.Add(&s.Step, given)
	n.steps = append(n.steps, s)
	return s
}

// Next returns when Run must be called next, and false if only an event can begin another fault, or nothing can.
func (n *Nemesis) Next() (at time.Duration, more bool) { return n.scheduler.Next() }

// Run does what is due. Time must not go back.
func (n *Nemesis) Run(now time.Duration) {
	n.now = now
	n.scheduler.Run(now)
}

// Observe begins and ends the steps that wait for an event.
func (n *Nemesis) Observe(now time.Duration, e schedule.Event) {
	if n.scheduler.Observe(now, e) {
		n.Run(now)
	}
}

// Awaiting returns the steps that an event could begin or end now.
func (n *Nemesis) Awaiting() []schedule.Step { return n.scheduler.Awaiting() }

// HealAll heals every active fault, and begins no other. As long as Next then returns a time, healing continues.
func (n *Nemesis) HealAll(now time.Duration) {
	n.now = now
	n.ending = true
	n.scheduler.Stop(now)
}

// abandon ends a step that has not taken effect. A procedure is completed instead, so that it is known what to undo.
// So is a stop with a promised time, because a short test would otherwise end before a hang could show.
func (n *Nemesis) abandon(s *step) {
	isPromisedStop := n.effectOf(s).asked && n.cluster.StopsWithin > 0
	if s.running == nil && !isPromisedStop {
		n.miss(s, fmt.Errorf("it had no effect %w", scheduler.ErrEnded))
	}
}

// advance continues a step that is due within its phase.
func (n *Nemesis) advance(s *step) {
	switch {
	case s.Phase == scheduler.Injecting:
		n.awaitEffect(s)
	case s.Phase == scheduler.Healing:
		n.continueHealing(s)
	default:
		s.Next = n.now + min(s.Since+s.Duration-n.now, s.changeAfter(n.now-s.Since))
	}
}

// begin injects the fault of a step.
func (n *Nemesis) begin(s *step) {
	n.record(n.scheduler.Event(s.Planned, histories.Inject, nil))
	if procedure, has := n.cluster.Procedures.ByFault[s.Planned.Fault]; has {
		s.running = &running{Procedure: procedure}
		n.start(s, max(n.cluster.Procedures.Limit, procedure.Limit), procedure.Inject)
		return
	}
	if err := n.inject(s); err != nil {
		n.miss(s, err)
		return
	}
	n.awaitEffect(s)
}

// check rejects a fault that the cluster does not support, or that would have no effect.
func (n *Nemesis) check(p schedule.Planned) error {
	if !n.cluster.Supports(p.Fault, p.Params) {
		return fmt.Errorf("the fault %s does not exist in virtual time", p)
	}
	for _, node := range p.Nodes {
		if n.isDown(node) && p.About().NeedsProcess {
			return fmt.Errorf("%s is down, or is leaving or joining the cluster", node)
		}
	}
	return nil
}

// isDown reports whether an active step keeps a node down. One that ended just now does not.
func (n *Nemesis) isDown(node string) bool {
	if n.cluster.Procedures.IsDown != nil && n.cluster.Procedures.IsDown(node) {
		return true
	}
	return slices.ContainsFunc(n.steps, func(s *step) bool {
		return slices.Contains(n.effectOf(s).down, node)
	})
}

// activate makes a step active. proof is the evidence, if there is any besides the word of the cluster.
func (n *Nemesis) activate(s *step, proof []string) {
	event := n.scheduler.Event(s.Planned, histories.TookEffect, nil)
	event.Fault.Took, event.Fault.Proof = n.now-s.Since, proof
	event.Fault.LosesData = s.losesData
	n.record(event)
	n.scheduler.Activate(n.now, &s.Step)
	s.Next = n.now + min(s.Duration, s.changeAfter(0))
}

// recordMiss records that a fault did not take effect.
func (n *Nemesis) recordMiss(s *step, err error) {
	event := n.scheduler.Event(s.Planned, histories.Missed, err)
	event.Fault.NoEffect = errors.Is(err, errNoEffect)
	n.record(event)
}

// miss ends a step whose fault was injected, and did not take effect.
func (n *Nemesis) miss(s *step, err error) {
	n.recordMiss(s, err)
	n.restartAffected(s)
	n.end(s)
}

func (n *Nemesis) end(s *step) { n.scheduler.End(n.now, &s.Step) }

// unhealed returns the active steps, and those whose nodes are not voters again. Only an active step has nodes that
// another one can add or promote.
func (n *Nemesis) unhealed() []schedule.Planned {
	planned := n.scheduler.InEffect()
	for _, s := range n.steps {
		if s.Phase == scheduler.Healing {
			left := s.Planned
			left.Removed, left.Learners = nil, nil
			planned = append(planned, left)
		}
	}
	return planned
}
