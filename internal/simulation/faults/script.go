package faults

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Script returns the script of the schedule, or nil.
func (n *Nemesis) Script() *schedule.Script { return n.script }

// Perform adds a valid step, such as one of a script, which is due now. listen gets each of its events. The result
// makes the end of the step due. After both calls the time of [Nemesis.Next] has changed.
func (n *Nemesis) Perform(
	now time.Duration, given schedule.Step, listen func(histories.Event),
) (end func(now time.Duration)) {
	given.At = now
	s := n.add(given)
	s.IsUnplanned = true
	s.listen = listen
	return s.Shorten
}

// record adds an event to the history, and passes it to the script that has added its step.
func (n *Nemesis) record(e histories.Event) {
	n.history(e)
	if listen := n.steps[e.Fault.ID-1].listen; listen != nil {
		listen(e)
	}
}
