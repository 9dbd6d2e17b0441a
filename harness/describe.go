package harness

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Description is what is known of a system on its cluster before a node has started.
type Description struct {
	Traits
	Name   string          // of the system, with its release if the plan has one
	Survey schedule.Survey // the faults that the cluster and the system support
	// Durable reports whether the system claims that a node keeps its data when its process ends.
	Durable   bool
	Checksums bool // it promises to detect changed bits
	// LatestReads reports whether it promises that every read shows all earlier writes.
	LatestReads bool
	// LeftOut names the faults with which its nodes do not start, each with the reason.
	LeftOut []string
	// WorkingCopy is set if the system was built from a directory.
	WorkingCopy *workcopy.State
	// Sources has the files that the user can edit, if the system is a Go program in virtual time.
	Sources []statements.Source
}

// Works reports whether the system has a fault with these parameters on its cluster.
func (d *Description) Works(fault schedule.Fault, params schedule.Params) bool {
	return d.Survey.Works(fault, params)
}

// Describe builds the system of a plan, creates its cluster, asks the agents which faults they support, and removes
// the cluster again.
func Describe(ctx context.Context, plan Plan) (Description, error) {
	return RunOptions{}.Describe(ctx, plan)
}

// Describe is like the function [Describe]. It announces a build for virtual time on Out.
func (o RunOptions) Describe(ctx context.Context, plan Plan) (Description, error) {
	p, err := plan.resolveToRun()
	if err != nil {
		return Description{}, err
	}
	if err := p.resolveSecrets(); err != nil {
		return Description{}, err
	}
	source, err := o.readWorkingCopy(ctx, p)
	if err != nil {
		return Description{}, err
	}
	described, err := p.runner().describe(ctx, p, o)
	described.LatestReads = p.system.promises.ReadsAreLatest()
	described.WorkingCopy = source
	return described, err
}

// Traits are the properties of a system that decide how it can be compared with others.
type Traits struct {
	OneAddress    bool // each node needs its own address
	ReportsLeader bool // the nodes have a status
}

func traitsOf(can systems.Capabilities) Traits {
	return Traits{OneAddress: can.OneAddress, ReportsLeader: can.ReportsLeader()}
}

// TraitsOf returns the traits of a plan's system. It may build the system's program.
func TraitsOf(ctx context.Context, p *Plan) (Traits, error) { return RunOptions{}.TraitsOf(ctx, p) }

// TraitsOf is like the function [TraitsOf].
func (o RunOptions) TraitsOf(ctx context.Context, p *Plan) (Traits, error) {
	resolved, err := p.resolve()
	if err != nil {
		return Traits{}, err
	}
	system, err := resolved.makeSystem(ctx, o.Installed)
	if err != nil {
		return Traits{}, err
	}
	return traitsOf(systems.CapabilitiesOf(system)), nil
}
