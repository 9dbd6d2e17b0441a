package harness

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/workloads/plainlock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// failovers returns the faults that must change no answer of an application. A user who has chosen faults that kill no
// node may want to get past a bug in its restart, so none is killed then.
func (r *run) failovers() []string {
	p := r.plan
	if r.options.OmitFailovers {
		return nil
	}
	faults := []string{faultspec.ProbePause, faultspec.ProbeTransfer}
	kills := func(entry string) bool {
		named := schedule.FaultsIn(entry)
		return slices.Contains(named, faultspec.ProbeKill) || slices.Contains(named, "power-failure")
	}
	if p.system.file.Data != "" && (slices.Contains(p.Nemesis, "none") || slices.ContainsFunc(p.Nemesis, kills)) {
		faults = append(faults, faultspec.ProbeKill)
	}
	if isSimulatedProgram(&p.Plan) { // real runs prepare partitions only if their schedule has one
		faults = append(faults, faultspec.ProbePartition)
	}
	return faults
}

// lockCheckers returns the checker of the holders for the workload lock of a system file.
func (p *resolvedPlan) lockCheckers() []checkers.Checker {
	if p.Workload != "lock" || !p.HasSystemFile() {
		return nil
	}
	lock := p.system.file.Locks()
	return []checkers.Checker{plainlock.Holders{Lease: lock.Lease, IsUnstated: !lock.IsStated}}
}
