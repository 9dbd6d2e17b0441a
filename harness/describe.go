package harness

import (
	"context"

	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/systems"
)

type (
	// Description is what is known of a system on its cluster before a node has started.
	Description = trial.Description
	// Traits are the properties of a system that decide how it can be compared with others.
	Traits = trial.Traits
)

// Describe builds the system of a plan, creates its cluster, asks the agents which faults they support, and removes
// the cluster again. It announces a build for virtual time on Out.
func (o RunOptions) Describe(ctx context.Context, plan Plan) (Description, error) {
	defer o.inSession()()
	p, err := resolveToRun(&plan)
	if err != nil {
		return Description{}, err
	}
	if err := p.resolveSecrets(); err != nil {
		return Description{}, err
	}
	source, err := o.Session.readWorkingCopy(ctx, p)
	if err != nil {
		return Description{}, err
	}
	described, err := runnerOf(&p.Plan).describe(ctx, p, o)
	described.LatestReads = p.system.promises.ReadsAreLatest()
	described.WorkingCopy = source
	return described, err
}

func traitsOf(can systems.Capabilities) Traits {
	return Traits{OneAddress: can.OneAddress, ReportsLeader: can.ReportsLeader()}
}

// TraitsOf returns the traits of a plan's system. It may build the system's program.
func (o RunOptions) TraitsOf(ctx context.Context, p *Plan) (Traits, error) {
	defer o.inSession()()
	resolved, err := resolve(*p)
	if err != nil {
		return Traits{}, err
	}
	system, err := o.makeSystem(ctx, resolved)
	if err != nil {
		return Traits{}, err
	}
	return traitsOf(systems.CapabilitiesOf(system)), nil
}
