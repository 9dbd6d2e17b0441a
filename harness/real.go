package harness

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// realTime is the [runner] of real processes.
type realTime struct{}

func (realTime) validate(p *resolvedPlan) error {
	// A plan in virtual time does not come here, but the error must list that value too.
	return oneOf("cluster", p.Cluster, append(Clusters(), plans.Virtual))
}

func (realTime) command(path string) string { return rundir.PlanCommand(path, false) }

// needs returns what the faults of the run demand of its cluster.
func (r *run) needs(planned nemesis.Schedule) deploy.Needs {
	return deploy.Needs{
		Disks: planned.Needs(agent.Disks), Probes: r.plan.needsProbes(planned),
		Names:         planned.Needs(schedule.NewAddresses) || planned.Needs(faultspec.HiddenNames),
		OnlyNodeLinks: planned.Script != nil,
	}
}

// newDeployment returns the deployment of the run's plan.
func (r *run) newDeployment() (*deploy.Deployment, error) {
	plan, err := r.deploymentPlan()
	if err != nil {
		return nil, err
	}
	return deploy.New(plan, r.Active, r.progress, r.interruption), nil
}

func (r *run) deploymentPlan() (deploy.Plan, error) {
	p := r.plan
	workload, err := p.makeWorkload()
	if err != nil {
		return deploy.Plan{}, err
	}
	if p.LibrarySnapshots != 0 {
		r.Note("--library-snapshots has no effect on real processes, so lower the settings of the program itself")
	}
	plan := deploy.Plan{
		Plan: r.phasesPlan(),
		System: probe.System{
			Workload: workload, Generator: load.Paced(&p.Plan, workload.NewGenerator(p.Seed, p.Concurrency)),
			Groups: probe.GroupsOf(p.system.groups, p.placement()),
		},
		MakeSystem: func(ctx context.Context, target clusters.Platform) (systems.System, error) {
			return r.options.makeSystemFor(ctx, p, target)
		},
		MakeRelease: func(release string) build.MakeSystem {
			return func(ctx context.Context, target clusters.Platform) (systems.System, error) {
				return r.options.makeRelease(ctx, p, release, target)
			}
		},
		Agent: r.options.Session.agent, Pinned: r.options.Session.pinned,
		Module: p.system.Module, OrderedTraces: p.system.isReference,
		Checkers: workload.Checkers(limitsOf(&p.Plan, r.Dir)), StopQuickly: r.options.OmitReports, Limits: r.limits,
	}
	if p.HasSystemFile() {
		plan.Spec = new(*p.system.file)
	}
	return plan, nil
}

// describe creates the cluster, asks the agents which faults they support, and removes the cluster again.
func (realTime) describe(ctx context.Context, p *resolvedPlan, o RunOptions) (described Description, err error) {
	o.Out = nil // the runs that follow say the same
	err = o.withDeployment(ctx, *p, func(_ *run, d *deploy.Deployment) error {
		survey, err := d.Install(ctx, deploy.Needs{Disks: true, Names: true, Probes: !p.Faultless()})
		if err != nil {
			return err
		}
		if p.UpgradeTo != "" {
			if _, err := o.makeRelease(ctx, p, p.UpgradeTo, clusters.Platform{}); err != nil {
				return err
			}
		}
		described = Description{
			Traits: traitsOf(d.Can), Name: p.systemName(), Survey: survey, Checksums: d.Can.Checksums,
			Durable: p.claimsDurability() && d.System.Process(d.Cluster, d.Cluster.Nodes()[0]).Data != "",
		}
		for ability, why := range d.Intolerances() {
			described.LeftOut = append(described.LeftOut, ability+" faults, because "+why)
		}
		return nil
	})
	return described, err
}

// withDeployment calls use with a run in a temporary directory and its deployment, and removes both afterwards. It
// calls use again if the nodes did not start because of how they were prepared.
func (o RunOptions) withDeployment(
	ctx context.Context, plan resolvedPlan, use func(*run, *deploy.Deployment) error,
) error {
	if err := (RunOptions{}).validateResolved(&plan); err != nil {
		return err
	}
	attempt := func(r *run) error {
		d, err := r.newDeployment()
		if err != nil {
			return err
		}
		err = use(r, d)
		downErr := d.TakeDown(context.WithoutCancel(ctx))
		return errors.Join(err, downErr, r.explainFailedStart(ctx))
	}
	_, err := withinLimits(func() error { return o.withTemporaryRun(plan, attempt) })
	return err
}

// withTemporaryRun calls use with a run in a temporary directory, and removes that afterwards.
func (o RunOptions) withTemporaryRun(plan resolvedPlan, use func(*run) error) error {
	dir, err := scratch.New(os.TempDir(), deploy.TemporaryRunPrefix)
	if err != nil {
		return fmt.Errorf("create a temporary run directory: %w", err)
	}
	defer func() { _ = dir.Remove() }() // checker clean removes what remains
	plan.Runs = dir.Path
	plan.applyDefaults()
	r, err := o.open(&plan)
	if err != nil {
		return err
	}
	defer r.release()
	defer func() { _ = r.Recorder.Close() }() // nobody reads this history
	return use(r)
}
