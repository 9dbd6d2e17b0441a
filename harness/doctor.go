package harness

import (
	"context"
	"errors"
	"io"

	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const doctorContainers = 3 // enough to find out which faults containers support

// Doctor starts the cluster of a plan, asks the agents which faults they support, starts the system until it serves
// requests, and removes the cluster again. If only the system does not start, it returns both the survey and an error.
func Doctor(ctx context.Context, plan Plan, out io.Writer) (survey schedule.Survey, err error) {
	o := RunOptions{Out: out}
	defer o.inSession()()
	resolved, err := o.validate(plan)
	if err != nil {
		return nil, err
	}
	planned, err := resolved.faults()
	if err != nil {
		return nil, err
	}
	resolved.Nemesis, resolved.Schedule = []string{"none"}, "" // Fit compares the plan's faults with the survey
	if isSupervised(&plan) {
		return resolved.doctorSupervised(ctx, o)
	}
	if plan.Cluster == "docker" || plan.Cluster == "kubernetes" {
		resolved.Nodes = min(plan.Nodes, doctorContainers)
	}
	err = o.withDeployment(ctx, *resolved, func(_ *run, d *deploy.Deployment) (err error) {
		survey, err = d.Install(ctx, deploy.Needs{
			AllFaults: true, Disks: true, Names: true, Probes: resolved.needsProbes(planned),
		})
		if err != nil {
			return err
		}
		return d.Start(ctx, nemesis.Schedule{})
	})
	return survey, err
}

// Fit describes how much of a plan works on a cluster.
type Fit struct {
	Without   []string // faults that a run skips, with the reasons
	Faultless bool     // it skips all faults of the plan
	Refused   []string // faults that the plan names and that cannot happen, with the reasons: a run does not start
}

// FitOf compares the plan with the survey of its cluster. An error names a step of the schedule that is not supported:
// a run would not start.
func FitOf(p *Plan, survey schedule.Survey) (Fit, error) {
	resolved, err := resolve(*p)
	if err != nil {
		return Fit{}, err
	}
	planned, err := resolved.faults()
	if err != nil {
		return Fit{}, err
	}
	survey = resolved.surveyFor(planned, survey)
	fit := Fit{Without: survey.Missing(planned)}
	fit.Faultless = len(fit.Without) > 0 && len(fit.Without) == len(planned.RandomFaults()) && len(planned.Steps) == 0
	_, err = resolved.expandOn(survey, planned)
	if refusal, refused := errors.AsType[*schedule.Refusal](err); refused {
		fit.Refused = refusal.Reasons
		return fit, nil
	}
	return fit, err
}
