package scheduler

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// An emergency runs alone: it waits until the active steps are healed, and no other step begins until it is healed
// itself. Otherwise a node could be down or cut off when it is needed, which is no fault of the system.

// postpone lets a step that is due wait for the end of an emergency, and reports whether it must. The steps whose times
// have not come wait as long, so that they keep their distances.
func (c *Scheduler) postpone(s *Step) bool {
	e := c.emergency
	s.postponed = e != nil && e != s && (e.Phase != Over || isAmong(e, c.nemesis.Unhealed()))
	if !s.postponed {
		return false
	}
	s.Next = c.now + Poll
	s.Since = c.now
	if c.postponedAt+Poll > c.now {
		return true
	}
	c.postponedAt = c.now
	c.lag += Poll
	for _, later := range c.steps {
		if later.Phase == waiting && !later.postponed && later.Next != never {
			later.Next += Poll
		}
	}
	return true
}

// awaitOthers keeps other steps from beginning if a step is an emergency. It reports whether that must wait for the
// active ones, or has given up.
func (c *Scheduler) awaitOthers(s *Step) bool {
	if !s.IsEmergency() {
		return false
	}
	c.emergency = s
	if len(c.nemesis.Unhealed()) == 0 {
		return false
	}
	c.chooseAgain(s, schedule.AloneLimit, schedule.ErrNotAlone)
	return true
}

// recovery is a call of [Nemesis].AwaitRecovery.
type recovery struct {
	done chan struct{} // is closed when it has returned
	stop context.CancelFunc
}

// awaitsRecovery reports whether a step that is due must wait until the cluster has recovered from the earlier steps.
// The later steps then wait as long, so that they keep their distances. There is no limit, because a further fault
// could repair a node that is stuck, and so hide it from the checks at the end of the run.
func (c *Scheduler) awaitsRecovery(s *Step) bool {
	if !s.AfterRecovery || s.recovered || c.nemesis.AwaitRecovery == nil {
		return false
	}
	isAwaited := func(earlier *Step) bool { return earlier.Phase != Over && !earlier.DelaysGoroutines() }
	if c.recovery == nil && !slices.ContainsFunc(c.steps[:s.ID-1], isAwaited) {
		c.beginRecovery()
	}
	if c.recovery != nil && wait.Closed(c.recovery.done) {
		c.endRecovery()
		s.recovered = true
		return false
	}
	delay := c.now + Poll - s.At
	c.delay += delay
	c.lag = 0
	for _, later := range c.steps[s.ID-1:] {
		if !later.IsUnplanned {
			later.At += delay
			later.Next = later.At
		}
	}
	return true
}

func (c *Scheduler) beginRecovery() {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	c.recovery = &recovery{done: done, stop: stop}
	c.nemesis.Go(func() {
		defer close(done)
		c.nemesis.AwaitRecovery(ctx)
	})
}

func (c *Scheduler) endRecovery() {
	if c.recovery != nil {
		c.recovery.stop()
		c.recovery = nil
	}
}

// awaitsStart reports whether a step acts on a process that has not had its first start.
func (c *Scheduler) awaitsStart(s *Step) bool {
	isMissing := len(schedule.Without(s.Planned.Nodes, c.started)) > 0
	return c.schedule.Part == schedule.StartSteps && s.AwaitsProcess() && isMissing
}
