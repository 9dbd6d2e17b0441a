package harness

import (
	"cmp"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/systems"
)

// promises returns what the system of a valid plan promises. The plan overrides the system file, and that overrides the
// adapter.
func (p *Plan) promises() rundir.Promises {
	system, _ := systemsByName.find(p.System) // one that another program has registered promises nothing here
	return p.override(rundir.Promises{
		ServeWithin: system.ServeWithin, AnyQuorum: system.AnyQuorum, Copies: system.Copies,
		AppliedTerms: system.AppliedTerm, StableLeader: system.StableLeader != nil && system.StableLeader(p),
	})
}

// promisesOf returns the promises by which a recorded run is judged. They are those that were saved, because the
// adapter may have changed since, or be part of another program. A user can still edit the files of the run.
func (p *Plan) promisesOf(facts *Facts) rundir.Promises {
	if facts.Promises == nil {
		return p.promises()
	}
	return p.override(*facts.Promises)
}

// override replaces the promises about which the plan or its system file says something.
func (p *Plan) override(promises rundir.Promises) rundir.Promises {
	promises.Consistency = p.model()
	limit := p.ServeWithin
	if spec, err := p.systemSpec(); err == nil {
		limit = cmp.Or(limit, spec.ServeWithin)
		promises.AnyQuorum = spec.AnyQuorum
		promises.StableLeader = spec.StableLeader
		promises.AppliedTerms = spec.Status != nil && spec.Status.AppliedTerm
	}
	switch {
	case limit != "":
		promises.ServeWithin, _ = systems.ParseServeWithin(limit) // Validate has accepted it
	case promises.ServeWithin > 0: // on a slow machine people raise the other limit
		promises.ServeWithin = max(promises.ServeWithin, p.RecoveryLimit)
	}
	return promises
}
