package reference

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func (c phasesCluster) Script() *schedule.Script { return c.options.Schedule.Script }

func (c phasesCluster) Perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	endAt := c.nemesis.Perform(c.now, step, listen)
	c.scheduleNemesis()
	return func() {
		endAt(c.now)
		c.scheduleNemesis()
	}
}

// Status returns the present status of a node, which the adapter cannot ask for.
func (c phasesCluster) Status(node string) histories.Status {
	h := c.host(node)
	if h.process == nil || h.paused {
		return histories.Status{}
	}
	return h.process.status()
}
