package harness

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

var loads = []string{plans.Steady, plans.Ramp, plans.Bursts}

// Loads returns the values of Plan.Load.
func Loads() []string { return slices.Clone(loads) }

// validateLoad validates the distribution of the operations over keys and time, and the size of their values.
func (p *resolvedPlan) validateLoad() error {
	if p.Idle < 0 || p.Idle > time.Hour {
		return InvalidValue("idle", p.Idle, "a duration up to 1h, or 0 for no pauses")
	}
	if p.Overtime < 0 || p.Overtime > time.Hour {
		return InvalidValue("overtime", p.Overtime, "a duration up to 1h, or 0 to end at the time limit")
	}
	if p.ValueSize > 0 && p.ValueSize > Bytes(p.system.maxValueSize) {
		return InvalidValue("value-size", p.ValueSize, "at most "+Bytes(p.system.maxValueSize).String()+
			", the largest value of "+p.system.title+" (max-value-size in a system file)")
	}
	if err := p.validatePreload(); err != nil {
		return err
	}
	return oneOf("key-distribution", cmp.Or(p.KeyDistribution, plans.Uniform), []string{plans.Uniform, plans.Zipfian})
}

// canDelete reports whether the clients of the system delete keys.
func (p *resolvedPlan) canDelete() bool {
	client, err := p.client()
	return err == nil && register.CanDelete(client) // Validate reports an error
}

// hasRegisters reports whether the workload is one of the register workloads.
func (p *resolvedPlan) hasRegisters() bool {
	workload, _ := p.makeWorkload() // Validate reports an error
	return isOfRegisters(workload)
}

func isOfRegisters(workload workloads.Workload) bool {
	_, is := workload.(*register.Workload)
	return is
}
