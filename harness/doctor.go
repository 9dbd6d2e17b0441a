package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/cleanup"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const doctorContainers = 3 // enough to find out which faults containers support

// Doctor starts the cluster of a plan, asks the agents which faults they support, starts the system until it serves
// requests, and removes the cluster again. If only the system does not start, it returns both the survey and an error.
func Doctor(ctx context.Context, plan Plan, out io.Writer) (survey schedule.Survey, err error) {
	if err := plan.Validate(); err != nil {
		return nil, err
	}
	planned, err := plan.faults()
	if err != nil {
		return nil, err
	}
	plan.Nemesis, plan.Schedule = []string{"none"}, "" // Fit compares the plan's faults with the survey
	if plan.Cluster == "docker" || plan.Cluster == "kubernetes" {
		plan.Nodes = min(plan.Nodes, doctorContainers)
	}
	r, err := newTemporaryRun(plan, out)
	if err != nil {
		return nil, err
	}
	d, survey, err := r.install(ctx, needs{allFaults: true, disks: true, names: true, probes: plan.needsProbes(planned)})
	defer func() { err = errors.Join(err, r.discard(ctx, d)) }()
	if err != nil {
		return nil, err
	}
	return survey, d.start(ctx)
}

// Fit describes how much of a plan works on a cluster.
type Fit struct {
	Without   []string // faults that a run skips, with the reasons
	Faultless bool     // it skips all faults of the plan
	Refused   []string // faults that the plan names and that cannot happen, with the reasons: a run does not start
}

// Fit compares the plan with the survey of its cluster. An error names a step of the schedule that is not supported: a
// run would not start.
func (p *Plan) Fit(survey schedule.Survey) (Fit, error) {
	planned, err := p.faults()
	if err != nil {
		return Fit{}, err
	}
	survey = surveyFor(planned, survey)
	fit := Fit{Without: survey.Missing(planned)}
	fit.Faultless = len(fit.Without) > 0 && len(fit.Without) == len(planned.RandomFaults()) && len(planned.Steps) == 0
	_, err = p.expandOn(survey, planned)
	if refusal, refused := errors.AsType[*schedule.Refusal](err); refused {
		fit.Refused = refusal.Reasons
		return fit, nil
	}
	return fit, err
}

// newTemporaryRun returns a run in a temporary directory, which discard removes.
func newTemporaryRun(plan Plan, out io.Writer) (*run, error) {
	if err := plan.Validate(); err != nil {
		return nil, err
	}
	dir, err := scratch.New(os.TempDir(), cleanup.TemporaryRunPrefix)
	if err != nil {
		return nil, fmt.Errorf("create a temporary run directory: %w", err)
	}
	plan.Runs = dir.Path
	plan.applyDefaults()
	r := newRun(plan, &progress{out: out})
	if err := r.open(); err != nil {
		r.release()
		return nil, errors.Join(err, dir.Remove())
	}
	unlock := r.release
	r.release = func() { unlock(); _ = dir.Remove() } // checker clean removes what remains
	return r, nil
}

// discard removes the cluster of a temporary run, if there is one, and the run directory.
func (r *run) discard(ctx context.Context, d *deployment) error {
	defer r.release()
	defer r.clearLeftovers()
	var err error
	if d != nil {
		downCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeDownLimit)
		defer cancel()
		err = d.takeDown(downCtx)
	}
	return errors.Join(err, r.recorder.Close())
}
