package harness

// This file is for commands that send their own requests to a system, instead of running a test on it.

import (
	"context"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Claims are what the adapter or the file of a system says about it.
type Claims struct {
	// File is the system file. It is empty, and not nil, if the plan has none.
	File *command.Spec
	// Workloads are those whose operations the adapter describes, besides reads, writes and compare-and-swaps.
	Workloads []workloads.Workload
	// Model is the consistency model that the system promises, or empty for the strictest.
	Model consistency.Model
	// Groups are the Raft groups that the adapter declares.
	Groups systems.Groups
	// IsDurable is true if a node keeps its data when its process ends.
	IsDurable bool
	// Deletes is true if the clients delete keys.
	Deletes bool
	// Swapless is true if the clients must send no compare-and-swap.
	Swapless bool
}

// Deployed is the deployment of a plan, whose run directory is temporary.
type Deployed struct {
	*deploy.Deployment
	Claims
	run *run
}

// Deploy calls use with a deployment that has done nothing yet, and removes its cluster afterwards. It calls use again
// if the nodes did not start because of how they were prepared.
func (o RunOptions) Deploy(ctx context.Context, plan Plan, use func(Deployed) error) error {
	defer o.inSession()()
	p, err := resolveToRun(&plan)
	if err != nil {
		return err
	}
	return o.withDeployment(ctx, *p, func(r *run, d *deploy.Deployment) error {
		client, err := p.client()
		if err != nil {
			return err
		}
		isDescribed := func(w workloads.Workload) bool {
			return workloads.FitsByName(w, client) || w.Name() == declared.Model
		}
		claims := Claims{
			File: p.system.file, Model: p.model(), Groups: p.system.groups,
			Workloads: p.fitting(isDescribed),
			IsDurable: p.claimsDurability(), Deletes: p.canDelete(), Swapless: p.isSwapless(),
		}
		return use(Deployed{d, claims, r})
	})
}

// StartWithoutFaults starts the cluster, and waits until every node serves requests.
func (d Deployed) StartWithoutFaults(ctx context.Context) error {
	return d.run.deploy(ctx, d.Deployment, nemesis.Schedule{Seed: d.run.plan.Seed})
}

// Say adds a line to the progress.
func (d Deployed) Say(format string, args ...any) { d.run.progress.Say(format, args...) }
