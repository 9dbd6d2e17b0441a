package deploy

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func (d phasesCluster) Script() *schedule.Script { return d.schedule.Script }

func (d phasesCluster) Perform(step schedule.Step, listen func(histories.Event)) (end func()) {
	return d.injector.Perform(step, listen)
}
