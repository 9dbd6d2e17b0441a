// Package scheduler decides when the steps of a schedule begin and end, and which nodes they hit, in real and in
// virtual time alike. A nemesis only injects and heals.
//
// A [Scheduler] has no clock. [Scheduler.Next] returns when it has something to do, and the nemesis calls
// [Scheduler.Run] at that time, so the same schedule with the same answers gives the same faults.
package scheduler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Nemesis is what a scheduler drives. Only [Scheduler.Run], [Scheduler.Heal] and [Scheduler.Stop] call its functions.
type Nemesis struct {
	Nodes []string
	// Leader returns the node that leads, or "". If isBlind, nothing reveals that, and each node is taken for it in turn.
	Leader func() (node string, isBlind bool)
	Groups *schedule.Leadership // nil: there is one Raft group
	// Unhealed returns the steps that were injected and are not healed.
	Unhealed func() []schedule.Planned

	// Inject begins the injection of a step. The nemesis calls [Scheduler.Activate] when that has taken effect.
	Inject func(*Step)
	// Heal begins to heal a step. The nemesis calls [Scheduler.End] when it has done so, or has given up.
	Heal func(*Step)
	// Miss records that a step has not begun.
	Miss func(*Step, error)

	// The remaining functions may be nil.

	// Check returns why a step cannot begin with the nodes that were chosen, and whether that may change soon.
	Check func(*Step) (isTransient bool, err error)
	// Continue is called at the time that the nemesis has written to [Step].Next.
	Continue func(*Step)
	// Abandon is called by [Scheduler.Stop] for a step that has not yet taken effect.
	Abandon func(*Step)
	// Apply is called after the steps that are due together have changed.
	Apply func()
	// AwaitRecovery returns when every node serves and has caught up, or when ctx ends. It is called through Go, which
	// starts a goroutine. Nil: [schedule.Step].AfterRecovery is ignored.
	AwaitRecovery func(ctx context.Context)
	Go            func(func())

	// VerifiesLate says that a fault acts for some time before the nemesis has the proof. Its event of Until then counts
	// from the injection, and so does a duration that a person has written.
	VerifiesLate bool
}

// Phase is the phase of a step.
type Phase int

// The phases of a step, in their order.
const (
	waiting   Phase = iota // for its time, its lane or its trigger
	choosing               // the target has no node yet
	Injecting              // it has not yet taken effect
	Active
	Healing
	Over
)

// Step is a step of the schedule with its progress.
type Step struct {
	schedule.Step
	ID      int
	Phase   Phase
	Planned schedule.Planned // from the injection on
	Since   time.Duration    // when the phase began
	Next    time.Duration    // when there is something to do
	Cause   error            // why it ends before its time, or nil
	// IsUnplanned says that the step was added during the run, so that it does not wait for the steps before it.
	IsUnplanned bool

	plannedAt       time.Duration // At, before any step was postponed
	triedAt, overAt time.Duration
	origin          string // the node of the trigger
	injected        bool
	postponed       bool // it is due, and waits for the end of an emergency
	recovered       bool // the cluster has recovered from the earlier steps
}

const (
	// Poll is how often a step looks for what it waits for.
	Poll = 20 * time.Millisecond
	// TargetLimit is how long a step waits for a node of its target. Some systems take 10 s to elect a leader.
	TargetLimit = 15 * time.Second
	// maxLag is how much later than the clients a schedule may begin on a busy machine.
	maxLag = 10 * time.Second
	// never is the time of a step that waits for an event, its lane or its nemesis.
	never = histories.Forever
)

// The reasons for which a step ends early, or does not begin.
var (
	ErrEnded  = errors.New("until the clients ended")
	ErrUntil  = errors.New("healed at the event")
	ErrOutage = errors.New("healed early")
	// ErrLate is an [ErrEnded] of a step that has not even waited for a target or an event.
	ErrLate = fmt.Errorf("there was no time for it %w", ErrEnded)
)

// Scheduler runs one schedule. It is not safe for concurrent use, and its times must not go back.
type Scheduler struct {
	nemesis  Nemesis
	schedule schedule.Schedule
	steps    []*Step
	now      time.Duration

	turn        int           // see [schedule.Schedule.PlanInTurn]
	outage      time.Duration // since when no majority works; negative: one does
	emergency   *Step         // the latest one that has waited to run alone
	postponedAt time.Duration // when it has last postponed the other steps
	recovery    *recovery     // that a step waits for
	delay, lag  time.Duration // by which recoveries and emergencies have postponed the steps that are not yet due
	started     []string      // the nodes of the events [schedule.Started]
}

// New returns a scheduler with the seed and the limits of a schedule. Its steps are passed to [Scheduler.Add].
func New(s schedule.Schedule, nemesis Nemesis) *Scheduler {
	s.Steps = nil
	return &Scheduler{nemesis: nemesis, schedule: s, outage: -1}
}

// Add adds a valid step, whose progress it keeps in s.
func (c *Scheduler) Add(s *Step, given schedule.Step) {
	c.schedule.Steps = append(c.schedule.Steps, given)
	c.steps = append(c.steps, s)
	*s = Step{Step: given, ID: len(c.steps), Next: given.At, plannedAt: given.At}
	s.Planned = schedule.Planned{ID: s.ID, Fault: s.Fault, Target: s.Target, Entry: s.Entry}
	if !c.schedule.Part.Has(given) {
		s.Phase = Over
	}
}

// AddLate is like Add for a step of the schedule that comes from a [schedule.Feed]. It is postponed as it would have
// been if it had been known.
func (c *Scheduler) AddLate(s *Step, given schedule.Step) {
	c.Add(s, given)
	s.At += c.delay
	s.Next = s.At + c.lag
}

// Delay returns how much later than planned the remaining steps become due.
func (c *Scheduler) Delay() time.Duration { return c.delay }

// Awaiting returns the steps that an event could begin or end now. A step whose time has not come is not among them.
func (c *Scheduler) Awaiting() (steps []schedule.Step) {
	for _, s := range c.steps {
		mayBegin := s.Phase == waiting && s.Next == never && s.When != nil && c.isTurn(s)
		mayEnd := (s.Phase == Injecting || s.Phase == Active) && s.End() != nil
		if mayBegin || mayEnd {
			steps = append(steps, s.Step)
		}
	}
	return steps
}

// Event returns the event of the history for a phase of a fault. That of a miss names the faults that may explain it.
func (c *Scheduler) Event(p schedule.Planned, phase histories.Phase, err error) histories.Event {
	event := c.schedule.Event(p, phase, c.nemesis.Nodes)
	if err != nil {
		event.Error = err.Error()
	}
	if phase != histories.Missed {
		return event
	}
	event.Fault.Late = errors.Is(err, ErrEnded)
	if hang, hasHung := errors.AsType[*faultspec.Hang](err); hasHung {
		event.Fault.Hung, event.Fault.Took = hang.Node, hang.Waited
	}
	unhealed := c.nemesis.Unhealed()
	for _, other := range c.steps {
		hasLasted := other.overAt >= c.steps[p.ID-1].triedAt || errors.Is(other.Cause, ErrEnded)
		overlaps := other.injected && (hasLasted || isAmong(other, unhealed))
		if other.ID != p.ID && overlaps {
			event.Fault.Beside = append(event.Fault.Beside, fmt.Sprintf("%s (step %d)", other.Fault, other.ID))
		}
	}
	return event
}

func isAmong(s *Step, planned []schedule.Planned) bool {
	return slices.ContainsFunc(planned, func(p schedule.Planned) bool { return p.ID == s.ID })
}

// Next returns when Run must be called next, and false if only an event or the nemesis can change that.
func (c *Scheduler) Next() (at time.Duration, more bool) {
	at = never
	for _, s := range c.steps {
		if s.Phase != Over {
			at = min(at, s.Next)
		}
	}
	if limit := c.schedule.OutageLimit; limit > 0 && c.outage >= 0 {
		at = min(at, c.outage+limit)
	}
	if at == never {
		return 0, false
	}
	return at, true
}

// IsOver reports whether all steps have ended.
func (c *Scheduler) IsOver() bool {
	return !slices.ContainsFunc(c.steps, func(s *Step) bool { return s.Phase != Over })
}

// Run does what is due.
func (c *Scheduler) Run(now time.Duration) {
	c.now = now
	for _, s := range c.steps {
		if s.Phase != Over && s.Next <= now {
			c.advance(s)
		}
	}
	c.apply()
	c.limitOutage()
}

// Observe makes the steps due that begin or end at an event. It reports whether there are any.
func (c *Scheduler) Observe(now time.Duration, e schedule.Event) (matched bool) {
	if e.State == schedule.Started {
		c.started = append(c.started, e.Node)
	}
	for _, s := range c.steps {
		mayEnd := s.Phase == Active || s.Phase == Injecting && c.nemesis.VerifiesLate
		switch {
		case s.Phase == waiting && s.Next == never && s.Awaits(s.When, e) && c.isTurn(s):
			s.origin = e.Node
			s.Next = now + s.Delay
			matched = true
		case s.Phase == choosing && e.State == schedule.Started:
			s.Next = now
			matched = true
		case mayEnd && s.Awaits(s.End(), e):
			s.Cause = fmt.Errorf("%w: %s", ErrUntil, s.End())
			s.Shorten(now)
			matched = true
		}
	}
	return matched
}

// Shorten makes the end of a step due, or lets it end as soon as it has taken effect.
func (s *Step) Shorten(now time.Duration) {
	s.Duration = 0
	if s.Phase == Active {
		s.Next = now
	}
}

// Activate makes a step active.
func (c *Scheduler) Activate(now time.Duration, s *Step) {
	if c.nemesis.VerifiesLate && !s.IsRandom() {
		s.Duration = max(0, s.Duration-(now-s.Since))
	}
	s.Phase = Active
	s.Since = now
	s.Next = now + s.Duration
}

// Heal lets the nemesis heal a step.
func (c *Scheduler) Heal(now time.Duration, s *Step) {
	s.Phase = Healing
	s.Since = now
	s.Next = never
	c.nemesis.Heal(s)
}

// End ends a step, and wakes the next one in its lane.
func (c *Scheduler) End(now time.Duration, s *Step) {
	s.Phase = Over
	s.overAt = now
	for _, next := range c.steps {
		if s.Lane != 0 && next.Lane == s.Lane && next.Phase == waiting {
			next.Next = max(next.At, now)
			return
		}
	}
}

// Stop heals every active fault, and begins no other, because the clients have ended.
func (c *Scheduler) Stop(now time.Duration) {
	c.now = now
	c.endRecovery()
	for _, s := range c.steps {
		switch s.Phase {
		case waiting, choosing:
			c.giveUp(s)
		case Injecting:
			if c.nemesis.Abandon != nil {
				c.nemesis.Abandon(s)
			}
		case Active:
			s.Cause = ErrEnded
			c.Heal(now, s)
		}
	}
	c.apply()
}

// giveUp ends a step that has not begun. It counts as missed if it was due, or if it is a random one that was about to
// be.
func (c *Scheduler) giveUp(s *Step) {
	awaitsEvent := s.Phase == waiting && s.When != nil && s.origin == "" && s.At <= c.now && c.isTurn(s)
	if s.Phase == waiting {
		s.triedAt = c.now
	}
	switch {
	case s.Phase == choosing:
		c.miss(s, fmt.Errorf("its target had no node %w", ErrEnded))
	case awaitsEvent && s.IsRandom():
		c.miss(s, fmt.Errorf("the event did not happen %w: %s", ErrEnded, s.When))
	case awaitsEvent:
		c.miss(s, fmt.Errorf("the event did not happen: %s", s.When))
	case s.At <= c.now, s.IsRandom() && s.plannedAt <= c.now+maxLag:
		c.miss(s, ErrLate)
	default:
		s.Phase = Over
	}
}

// BeginNoMore ends the steps that have not begun, without a record.
func (c *Scheduler) BeginNoMore() {
	c.endRecovery()
	for _, s := range c.steps {
		if s.Phase < Injecting {
			s.Phase = Over
		}
	}
}

// advance moves a step that is due to its next phase.
func (c *Scheduler) advance(s *Step) {
	switch {
	case s.Phase == waiting && c.awaitsRecovery(s):
	case s.Phase == waiting && c.awaitsTurnOrTrigger(s):
		s.Next = never
	case s.Phase == waiting:
		s.Since = c.now
		s.triedAt = c.now
		c.choose(s)
	case s.Phase == choosing:
		c.choose(s)
	case s.Phase == Active && c.now-s.Since >= s.Duration:
		c.Heal(c.now, s)
	default:
		c.nemesis.Continue(s)
	}
}

// isTurn reports whether the step before in the same lane has ended.
func (c *Scheduler) isTurn(s *Step) bool {
	if s.Lane == 0 {
		return true
	}
	for _, other := range slices.Backward(c.steps[:s.ID-1]) {
		if other.Lane == s.Lane {
			return other.Phase == Over
		}
	}
	return true
}

// choose resolves the target, and injects the fault. Without a node for the target it tries again.
func (c *Scheduler) choose(s *Step) {
	if c.postpone(s) || c.awaitOthers(s) {
		return
	}
	isTransient, err := c.plan(s)
	switch {
	case isTransient:
		c.chooseAgain(s, TargetLimit, err)
	case err != nil:
		c.miss(s, err)
	default:
		s.Phase = Injecting
		s.Since = c.now
		s.Next = never
		s.injected = true
		c.nemesis.Inject(s)
	}
}

// plan resolves the target of a step.
func (c *Scheduler) plan(s *Step) (isTransient bool, err error) {
	leader, isBlind := c.nemesis.Leader()
	view := schedule.View{
		Nodes: c.nemesis.Nodes, Leader: leader, Origin: s.origin, Active: c.nemesis.Unhealed(), Groups: c.nemesis.Groups,
	}
	if leader == "" && isBlind {
		s.Planned, err = c.schedule.PlanInTurn(s.ID, view, &c.turn)
	} else {
		s.Planned, err = c.schedule.Plan(s.ID, view)
	}
	if err == nil && c.awaitsStart(s) {
		return true, errors.New("its nodes were not started")
	}
	if err != nil || c.nemesis.Check == nil {
		return schedule.IsTransient(err), err
	}
	return c.nemesis.Check(s)
}

// chooseAgain lets a step try again soon, or ends it if an obstacle has lasted for a limit.
func (c *Scheduler) chooseAgain(s *Step, limit time.Duration, obstacle error) {
	if c.now-s.Since >= limit {
		c.miss(s, fmt.Errorf("%w, for %s", obstacle, limit))
		return
	}
	s.Phase = choosing
	s.Next = c.now + Poll
}

func (c *Scheduler) miss(s *Step, err error) {
	s.Planned.ID = s.ID
	s.Planned.Fault = s.Fault
	c.nemesis.Miss(s, err)
	c.End(c.now, s)
}

func (c *Scheduler) apply() {
	if c.nemesis.Apply != nil {
		c.nemesis.Apply()
	}
}

// InEffect returns the steps that are being injected, or are active.
func (c *Scheduler) InEffect() (planned []schedule.Planned) {
	for _, s := range c.steps {
		if s.Phase == Injecting || s.Phase == Active {
			planned = append(planned, s.Planned)
		}
	}
	return planned
}

// limitOutage heals the newest faults that take nodes away, when no majority has worked for the limit of the schedule.
func (c *Scheduler) limitOutage() {
	limit := c.schedule.OutageLimit
	works := func() bool { return schedule.MajorityWorks(c.nemesis.Nodes, c.InEffect()) }
	switch {
	case limit == 0 || works():
		c.outage = -1
		return
	case c.outage < 0:
		c.outage = c.now
	}
	if c.now-c.outage < limit {
		return
	}
	for newest := c.newestAbsence(); newest != nil && !works(); newest = c.newestAbsence() {
		newest.Cause = fmt.Errorf("%w: no majority could work for %s", ErrOutage, limit)
		c.Heal(c.now, newest)
	}
	c.outage = -1
	c.apply()
}

// newestAbsence returns the active step that has last taken a node or a link away, or nil.
func (c *Scheduler) newestAbsence() (newest *Step) {
	for _, s := range c.steps {
		takes := len(s.Planned.Down) > 0 || len(s.Planned.Pairs) > 0
		if s.Phase == Active && takes && (newest == nil || s.Since >= newest.Since) {
			newest = s
		}
	}
	return newest
}

func (c *Scheduler) awaitsTurnOrTrigger(s *Step) bool {
	awaitsTrigger := s.When != nil && s.origin == ""
	return !c.isTurn(s) || awaitsTrigger
}
