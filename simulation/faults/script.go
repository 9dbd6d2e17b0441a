package faults

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Script returns the script of the schedule, or nil.
func (n *Nemesis) Script() *schedule.Script { return n.schedule.Script }

// Perform adds a valid step of a script, which is due now. listen gets each of its events. The result makes the end of
// the step due. After both calls the time of [Nemesis.Next] has changed.
func (n *Nemesis) Perform(
	now time.Duration, given schedule.Step, listen func(histories.Event),
) (end func(now time.Duration)) {
	given.At = now
	n.schedule.Steps = append(slices.Clip(n.schedule.Steps), given)
	id := len(n.schedule.Steps)
	n.steps = append(n.steps, step{Step: given, id: id, next: now, listen: listen})
	return func(now time.Duration) {
		s := &n.steps[id-1]
		s.Duration = 0
		if s.phase == active {
			s.next = now
		}
	}
}

// record adds an event to the history, and passes it to the script that has added its step.
func (n *Nemesis) record(e histories.Event) {
	n.history(e)
	if listen := n.steps[e.Fault.ID-1].listen; listen != nil {
		listen(e)
	}
}
