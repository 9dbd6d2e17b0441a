// Package faults injects the faults of a schedule into a cluster in virtual time. The schedule is that of real runs,
// see package schedule, and so are the events in the history.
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
	"github.com/capsize-raft/capsize/internal/base/damage"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	_ "github.com/capsize-raft/capsize/nemesis/builtin" // registers the faults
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

	Shape   func([]faultspec.ShapedPair) // changes the messages of exactly these pairs
	Garbles bool                         // Shape obeys [faultspec.Shape].Garble
	// Rate sets how fast the clock for time-outs runs: 1 is right, 0 stands still.
	Rate func(node string, rate float64)
	// Wall sets how far the wall clock is ahead, and how fast it runs from there.
	Wall func(node string, shift faultspec.ClockShift)
	// Cores limits the processor time of a node; 0 ends the limit.
	Cores func(node string, cores float64)
	// Disk sets the rules for the operations on the node's disk.
	Disk func(node string, rules []faultspec.Rule)
	// Affected reports whether a rule that Disk has set has affected an operation. Nil: the rules take effect at once.
	Affected func(node string, rule faultspec.Rule) bool
	// Storage returns where a node has written.
	Storage func(node string) histories.Storage
	// Runs reports whether a node has a process. If it is set, the nemesis restarts the processes that may have exited
	// under a fault. Stop and Damage need it.
	Runs func(node string) bool
	// Stop asks the process of a node to exit, if it has one. Nil: it is killed instead.
	Stop func(node string)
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
	// Transfer asks the cluster to transfer leadership. The fault takes effect when Leader returns the node.
	Transfer func(to string)
	// Want sets what a node must be to the cluster, which then changes its members.
	Want func(node string, want Member)
	// Member returns the evidence that a node is what it must be; nothing as long as it is not.
	Member func(node string) string
	// Procedures take precedence over Transfer, Want and Member.
	Procedures Procedures
	// AwaitRecovery returns when every node serves and has caught up, or when ctx ends. Procedures.Go calls it. Nil:
	// [schedule.Step].AfterRecovery is ignored.
	AwaitRecovery func(ctx context.Context)
}

// Limits in virtual time: how long a step waits for a node of its target, and a transfer for its effect.
const (
	targetLimit   = 15 * time.Second
	transferLimit = 5 * time.Second
	poll          = 20 * time.Millisecond
)

// Nemesis runs one schedule. It is not safe for concurrent use.
type Nemesis struct {
	schedule    schedule.Schedule
	cluster     Cluster
	history     func(histories.Event)
	steps       []step
	now         time.Duration
	state       state
	outage      time.Duration // since when no majority works; negative: one does
	turn        int           // see [schedule.Schedule.PlanInTurn]
	claims      int           // number of the latest claim
	restarts    []string      // nodes whose processes the next call of apply replaces
	emergency   *step         // the latest one that has waited to run alone
	postponedAt time.Duration // when it has last postponed the other steps
	recovery    *recovery     // that a step waits for
	ending      bool          // HealAll was called, at endedAt
	endedAt     time.Duration

	runsSince map[string]time.Duration // when the process of a node was last started or continued
}

// New returns a nemesis for a valid schedule without random parts. record gets the events for the history.
func New(s schedule.Schedule, cluster Cluster, record func(histories.Event)) *Nemesis {
	n := &Nemesis{schedule: s, cluster: cluster, history: record, state: newState(), outage: -1}
	n.runsSince = make(map[string]time.Duration)
	for i, given := range s.Steps {
		n.steps = append(n.steps, step{Step: given, id: i + 1, next: given.At})
	}
	return n
}

// phase is the phase of a step.
type phase int

const (
	waiting  phase = iota // for its time, its lane or its trigger
	choosing              // the target has no node yet
	landing               // injected, and not in effect yet
	active
	restoring // healing has begun, and takes time
	over
)

type step struct {
	schedule.Step
	id      int
	phase   phase
	planned schedule.Planned
	since   time.Duration // when the phase began
	next    time.Duration // when there is something to do
	origin  string        // the node of the trigger
	landed  bool          // it was active
	overAt  time.Duration
	listen  func(histories.Event) // of the script that has added it, or nil
	// losesData is for the next event of a step that damages files; see [histories.Fault].
	losesData bool
	postponed bool     // it is due, and waits for the end of an emergency
	recovered bool     // the cluster has recovered from the earlier steps
	running   *running // nil unless the step has a procedure, and has begun

	claimed   int           // number of the claim of a step that changes the members
	turn      int           // of the fault churn: half the number of the node, which is removed if it is even
	settledAt time.Duration // of the fault churn: when the present node was not yet what it must be
}

// Next returns when Run must be called next, and false if only an event can begin another fault, or nothing can.
func (n *Nemesis) Next() (at time.Duration, more bool) {
	for _, s := range n.steps {
		if s.phase != over && s.next != never && (!more || s.next < at) {
			at, more = s.next, true
		}
	}
	if limit := n.schedule.OutageLimit; limit > 0 && n.outage >= 0 && (!more || n.outage+limit < at) {
		at, more = n.outage+limit, true
	}
	return at, more
}

// never is the time of a step that waits for an event, or for its lane.
const never = 1<<63 - 1

// Run does what is due. Time must not go back.
func (n *Nemesis) Run(now time.Duration) {
	n.now = now
	for i := range n.steps {
		if s := &n.steps[i]; s.phase != over && s.next <= now {
			n.advance(s)
		}
	}
	n.apply()
	n.limitOutage()
}

// Observe begins and ends the steps that wait for an event.
func (n *Nemesis) Observe(now time.Duration, e schedule.Event) {
	matched := false
	for i := range n.steps {
		s := &n.steps[i]
		switch {
		case s.phase == waiting && s.next == never && s.Awaits(s.When, e) && n.isTurn(s):
			s.origin, s.next, matched = e.Node, now+s.Delay, true
		case s.phase == active && s.Awaits(s.End(), e):
			s.next, s.Duration, matched = now, 0, true
		}
	}
	if matched {
		n.Run(now)
	}
}

// HealAll heals every active fault, and begins no other. As long as Next then returns a time, healing continues.
func (n *Nemesis) HealAll(now time.Duration) {
	n.now, n.ending, n.endedAt = now, true, now
	n.endRecovery()
	for i := range n.steps {
		s := &n.steps[i]
		switch {
		case s.phase == active:
			n.heal(s)
		case s.phase == landing && s.running != nil: // it is completed, so that it is known what to undo
			continue
		case s.phase == waiting && s.When != nil && s.origin == "" && s.At <= now && n.isTurn(s) && !s.IsRandom():
			n.miss(s, fmt.Errorf("the event did not happen: %s", s.When))
		case s.phase == landing, s.phase == choosing, s.phase == waiting && s.At <= now:
			n.miss(s, errEnded)
		}
		if s.phase != restoring {
			s.phase = over
		}
	}
	n.apply()
}

var errEnded = errors.New("the clients ended before it took effect")

// advance moves a step that is due to its next phase.
func (n *Nemesis) advance(s *step) {
	switch s.phase {
	case waiting:
		if n.awaitsRecovery(s) {
			return
		}
		if !n.isTurn(s) || s.When != nil && s.origin == "" {
			s.next = never // its lane or an event wakes it
			return
		}
		s.since = n.now
		n.choose(s)
	case choosing:
		n.choose(s)
	case landing:
		n.land(s)
	case active:
		if n.now-s.since >= s.Duration {
			n.heal(s)
			return
		}
		if s.planned.Fault == "churn" && s.running == nil {
			n.churn(s)
			return
		}
		s.next = n.now + min(s.since+s.Duration-n.now, changeAfter(s.planned, n.now-s.since))
	case restoring:
		n.continueHealing(s)
	}
}

// isTurn reports whether the step before in the same lane has ended.
func (n *Nemesis) isTurn(s *step) bool {
	for _, other := range slices.Backward(n.steps[:s.id-1]) {
		if s.Lane != 0 && other.Lane == s.Lane {
			return other.phase == over
		}
	}
	return true
}

// choose resolves the target, and injects the fault. Without a node for the target it tries again.
func (n *Nemesis) choose(s *step) {
	if n.postpone(s) || n.awaitOthers(s) {
		return
	}
	view := schedule.View{Nodes: n.cluster.Nodes, Leader: n.cluster.Leader(), Origin: s.origin, Active: n.unhealed()}
	view.Groups = n.cluster.Groups
	planned, err := n.schedule.Plan(s.id, view)
	if view.Leader == "" && n.cluster.InTurn != nil && n.cluster.InTurn() {
		planned, err = n.schedule.PlanInTurn(s.id, view, &n.turn)
	}
	s.planned = planned
	transient := schedule.IsTransient(err)
	if err == nil && changesMembers(planned.Fault) && n.cluster.Want != nil {
		err = n.checkVoters(s)
		transient = err != nil
	}
	if transient && n.now-s.since < targetLimit {
		s.phase, s.next = choosing, n.now+poll
		return
	}
	if err == nil {
		err = n.check(planned)
	}
	if err != nil {
		n.miss(s, err)
		return
	}
	n.record(n.schedule.Event(planned, histories.Inject, n.cluster.Nodes))
	s.phase, s.since = landing, n.now
	if procedure, has := n.cluster.Procedures.ByFault[planned.Fault]; has {
		s.running = &running{Procedure: procedure}
		n.start(s, max(n.cluster.Procedures.Limit, procedure.Limit), procedure.Inject)
		return
	}
	if changesMembers(planned.Fault) {
		n.claim(s)
		s.next = n.now + poll
		return
	}
	if err := n.inject(s); err != nil {
		n.miss(s, err)
		return
	}
	n.land(s)
}

// check rejects a fault that the cluster does not support, or that would have no effect.
func (n *Nemesis) check(p schedule.Planned) error {
	if !n.cluster.Supports(p.Fault, p.Params) {
		return fmt.Errorf("the fault %s does not exist in virtual time", p)
	}
	for _, node := range p.Nodes {
		if n.isDown(node) && needsProcess(p) {
			return fmt.Errorf("%s is down", node)
		}
	}
	return nil
}

// isDown reports whether an active step keeps a node down. One that ended just now does not.
func (n *Nemesis) isDown(node string) bool {
	if n.cluster.Procedures.IsDown != nil && n.cluster.Procedures.IsDown(node) {
		return true
	}
	if n.members()[node].State == faultspec.Removed || n.isJoining(node) {
		return true
	}
	return slices.ContainsFunc(n.steps, func(s step) bool {
		return slices.Contains(n.effectOf(&s).down, node)
	})
}

// landed makes a step active. proof is the evidence, if there is any besides the word of the cluster.
func (n *Nemesis) landed(s *step, proof []string) {
	event := n.schedule.Event(s.planned, histories.Landed, n.cluster.Nodes)
	event.Fault.Took, event.Fault.Proof = n.now-s.since, proof
	event.Fault.LosesData = s.losesData
	n.record(event)
	s.phase, s.since, s.settledAt, s.landed = active, n.now, n.now, true
	s.next = n.now + min(s.Duration, changeAfter(s.planned, 0))
}

// recordMiss records that a fault did not take effect.
func (n *Nemesis) recordMiss(s *step, err error) {
	s.planned.ID, s.planned.Fault = s.id, s.Fault
	event := n.schedule.Event(s.planned, histories.Missed, n.cluster.Nodes)
	event.Error, event.Fault.Late = err.Error(), errors.Is(err, errEnded)
	for i := range n.steps {
		// A step that has ended meanwhile may have been the cause too.
		other := &n.steps[i]
		ended := other.landed && s.phase != waiting && other.overAt >= s.since
		if other != s && (other.phase >= landing && other.phase < over || ended) {
			event.Fault.Beside = append(event.Fault.Beside, fmt.Sprintf("%s (step %d)", other.Fault, other.id))
		}
	}
	event.Fault.NoEffect = errors.Is(err, errNoEffect)
	n.record(event)
}

// miss ends a step whose fault did not take effect.
func (n *Nemesis) miss(s *step, err error) {
	n.recordMiss(s, err)
	if s.phase == landing {
		n.restartAffected(s)
	}
	if s.phase == landing && changesMembers(s.Fault) {
		s.phase, s.since, s.next = restoring, n.now, n.now+poll
		return
	}
	n.end(s)
}

// end ends a step, and wakes the next one in its lane.
func (n *Nemesis) end(s *step) {
	s.phase, s.overAt = over, n.now
	for i := range n.steps {
		if next := &n.steps[i]; s.Lane != 0 && next.Lane == s.Lane && next.phase == waiting {
			next.next = max(next.At, n.now)
			return
		}
	}
}

// unhealed returns the active steps, and those whose nodes are not voters again. Only an active step has nodes that
// another one can add or promote.
func (n *Nemesis) unhealed() []schedule.Planned {
	planned := n.active()
	for _, s := range n.steps {
		if s.phase == restoring {
			left := s.planned
			left.Removed, left.Learners = nil, nil
			planned = append(planned, left)
		}
	}
	return planned
}

func (n *Nemesis) active() []schedule.Planned {
	var planned []schedule.Planned
	for _, s := range n.steps {
		if s.phase == active || s.phase == landing {
			planned = append(planned, s.planned)
		}
	}
	return planned
}

// limitOutage heals the newest faults that take nodes away, when no majority has worked for the limit of the schedule.
func (n *Nemesis) limitOutage() {
	works := schedule.MajorityWorks(n.cluster.Nodes, n.active())
	switch {
	case works:
		n.outage = -1
		return
	case n.outage < 0:
		n.outage = n.now
	}
	if limit := n.schedule.OutageLimit; limit == 0 || n.now-n.outage < limit {
		return
	}
	for !schedule.MajorityWorks(n.cluster.Nodes, n.active()) {
		newest := (*step)(nil)
		for i := range n.steps {
			s := &n.steps[i]
			takes := len(s.planned.Down) > 0 || len(s.planned.Pairs) > 0
			if s.phase == active && takes && (newest == nil || s.since >= newest.since) {
				newest = s
			}
		}
		if newest == nil {
			break
		}
		n.heal(newest)
	}
	n.outage = -1
	n.apply()
}
