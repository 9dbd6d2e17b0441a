package harness

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// adapterPromises returns what the adapter of a system promises.
func (s *System) adapterPromises(p *Plan) rundir.Promises {
	return rundir.Promises{
		ServeWithin: s.ServeWithin, AnyQuorum: s.AnyQuorum, Copies: s.Copies,
		AppliedTerms: s.AppliedTerm, StableLeader: s.StableLeader != nil && s.StableLeader(p),
	}
}

// promisesOf returns the promises by which a recorded run is judged. They are those that were saved, because the
// adapter may have changed since, or be part of another program. A user can still edit the files of the run.
func (p *resolvedPlan) promisesOf(facts *rundir.Facts) rundir.Promises {
	if facts.Promises == nil {
		return p.system.promises
	}
	return p.override(*facts.Promises)
}

// override replaces the promises about which the plan or its system file says something. The plan has the last word.
func (p *resolvedPlan) override(promises rundir.Promises) rundir.Promises {
	promises.Consistency = p.model()
	spec := p.system.file
	limit := cmp.Or(p.ServeWithin, spec.ServeWithin)
	if p.HasSystemFile() {
		promises.AnyQuorum = spec.AnyQuorum
		promises.StableLeader = spec.StableLeader
		promises.AppliedTerms = spec.Status != nil && spec.Status.AppliedTerm
	}
	if spec.Traits.IsSelfManaged() {
		promises.Copies = fewestManagedVoters
	}
	switch {
	case spec.Traits.FlexibleQuorums: // a majority may be too small for an election or for a commit
		promises.ServeWithin = 0
	case limit != "":
		promises.ServeWithin, _ = systems.ParseServeWithin(limit) // Validate has accepted it
	case promises.ServeWithin > 0: // on a slow machine people raise the other limit
		promises.ServeWithin = max(promises.ServeWithin, p.RecoveryLimit)
	}
	return promises
}

// statesServeWithin reports whether the plan or its system file says how long a quorum may take. No limit that Capsize
// derives may then be stricter.
func (p *resolvedPlan) statesServeWithin() bool {
	return p.ServeWithin != "" || p.system.file.ServeWithin != ""
}

// electionLimits returns the limits of a quorum without a leader, or nil if it has none of its own.
func (p *resolvedPlan) electionLimits() *service.Elections {
	if p.ElectionLimit == plans.NoLimit || p.ElectionLimit == "" && p.statesServeWithin() {
		return nil
	}
	limits := &service.Elections{LinkDelay: p.LinkDelay}
	if p.ElectionLimit != "" {
		limit, _ := systems.ParseServeWithin(p.ElectionLimit) // Validate has accepted it.
		limits.Limit = limit + p.startAllowance()
	}
	return limits
}

// fewestManagedVoters is how many voters a system that manages its members is taken to keep, so that it must serve
// without any one node.
const fewestManagedVoters = 3

// declaredTraits returns how the Raft of the system behaves. Only a system file can leave open who changes the members.
func (p *resolvedPlan) declaredTraits() declared.Traits {
	if p.HasSystemFile() {
		return p.system.file.Traits
	}
	declared := declared.Traits{ManagesMembers: new(false)}
	if hasOwnProgram(&p.Plan) {
		declared.Survives = p.system.survives
	}
	return declared
}

// withPromise lets a step that removes the data of one node demand its return, if the system promises that.
func (p *resolvedPlan) withPromise(step schedule.Step) schedule.Step {
	wipes := schedule.Planned{Fault: step.Fault, Params: step.Params}.WipesData()
	several := []string{schedule.Minority, schedule.Majority, schedule.All}
	isOnOne := !slices.Contains(several, step.Target) && !strings.Contains(step.Target, ",")
	if wipes && isOnOne && p.Nodes >= 3 && p.declaredTraits().Promises(declared.EmptyNode) {
		params := map[string]string{faultspec.Rejoin: faultspec.RejoinRequired}
		maps.Copy(params, step.Params)
		step.Params = params
	}
	return step
}
