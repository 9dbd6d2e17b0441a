package harness

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// This file has the order of a test. Its plan is resolved and validated, it gets a directory, a runner executes it, and
// the directory is judged. Each runner starts the nodes in its own way, and all then call Run.Test of package phases,
// which has the order of the steps on a cluster that serves.

// Run executes one plan and judges the result. It writes progress to out, which may be a terminal. If ctx ends
// early, the run heals its faults and judges what it has recorded. An error means that the run could not be
// recorded; all other failures, those of the harness included, are in the judgement and in the run directory.
func Run(ctx context.Context, plan Plan, out io.Writer, terminal bool) (*Judgement, *reports.Run, error) {
	result, err := RunOptions{Out: out, Terminal: terminal}.Run(ctx, plan)
	return result.Judgement, result.Report, err
}

// RunOptions are what a run can be given besides its plan. They are for callers that make many runs, such as a search.
type RunOptions struct {
	// Session has what the run shares with others. If it is nil, the run has a session of its own.
	Session  *Session
	Out      io.Writer // gets the progress; nil: nothing does
	Terminal bool      // Out is a terminal
	// Faults, if not nil, replaces the faults of the plan.
	Faults *schedule.Schedule
	// Installed is true if an earlier run has built the system, so that its install command is not run again.
	Installed bool
	// OmitReports leaves out the pages and pictures, which take longer than a simulation, and stops the nodes quickly.
	// [Redraw] writes them later.
	OmitReports bool
	// OmitFailovers compares the answers of an application only between its nodes, for a run that only measures it.
	OmitFailovers bool

	// questions is nil unless the run is a control. It is a pointer so that options can be compared.
	questions *[]aside.Observation
	// watch is nil unless the run repeats a failed one to find the code of its cause.
	watch *calls.Watch
}

// RunResult is a run that was judged.
type RunResult struct {
	Judgement *Judgement
	Report    *reports.Run
	Facts     rundir.Facts
	// Code is what a Go program in virtual time has run of its own packages. It is not saved.
	Code statements.Profile
	// HasNewLimits is true if the run has found that the nodes do not start with something that
	// [RunOptions.Describe] has offered until now, such as disk faults. It has then run without that.
	HasNewLimits bool

	// seed is never 0, unlike the seed of a plan that leaves it to chance.
	seed uint64
}

// runner is a way to run a plan: with real processes, in the simulator of Go programs, or under a supervisor.
type runner interface {
	// validate returns a [UsageError] for what a plan cannot have in this way.
	validate(*resolvedPlan) error
	// command returns the command line that repeats a saved plan.
	command(path string) string
	describe(context.Context, *resolvedPlan, RunOptions) (Description, error)
	// execute runs the plan of a run, and records it.
	execute(ctx context.Context, r *run, planned nemesis.Schedule) error
}

func runnerOf(p *Plan) runner {
	switch {
	case p.Cluster != plans.Virtual:
		return realTime{}
	case NeedsSupervisor(p):
		return supervisedTime{}
	}
	return virtualTime{}
}

// Run is like the function [Run]. If the run was judged but could not be saved, the result comes with the error.
func (o RunOptions) Run(ctx context.Context, given Plan) (result RunResult, err error) {
	defer o.inSession()()
	isRepeated, err := withinLimits(func() (err error) {
		result, err = o.runOnce(ctx, given)
		if err == nil {
			result, err = o.controlStart(ctx, given, result)
		}
		return err
	})
	if err == nil && result.Judgement.AllLead {
		if o.Session.formsCluster(ctx, given) {
			result.Facts.FormsCluster = true
			result, err = o.judgeAgain(ctx, result)
		}
		rundir.LinkLatest(given.Runs, result.Report.Dir) // the control has moved the link
	}
	if err == nil {
		result, err = o.controlGuesses(ctx, given, result)
	}
	if err == nil {
		result, err = o.controlModel(ctx, given, result)
	}
	if err == nil && !o.OmitReports {
		result = o.withMoments(ctx, result)
	}
	result.HasNewLimits = isRepeated
	return result, err
}

func (o RunOptions) runOnce(ctx context.Context, given Plan) (RunResult, error) {
	plan, planned, err := o.prepare(given)
	if err != nil {
		return RunResult{}, err
	}
	source, err := o.Session.readWorkingCopy(ctx, plan)
	if err != nil {
		return RunResult{}, err
	}
	defer secrets.BeginRun()()
	r, err := o.open(plan)
	if err != nil {
		return RunResult{}, err
	}
	defer r.release()
	r.progress.Say("%s", plan.firstLine(planned))
	r.recordWorkingCopy(source)
	if o.Out != nil {
		ctx = announce.To(ctx, func(line string) { r.progress.Say("%s", line) })
	}
	defer r.interruption.Watch(ctx)()
	err = runnerOf(&plan.Plan).execute(ctx, r, planned)
	if err := r.explainFailedStart(ctx); err != nil {
		r.discard()
		return RunResult{}, err
	}
	r.recordEnd(ctx, err)
	if err := r.close(); err != nil {
		return RunResult{}, err
	}
	judging, cancel := r.interruption.Phase(ctx, probe.JudgeDeadline, judgeLimit) // an interrupted run has a verdict too
	defer cancel()
	if err := r.runChecks(judging); err != nil {
		return RunResult{}, err
	}
	result, err := o.judge(judging, r.Dir)
	result.Code = r.code
	return result, err
}

// execute deploys the system, tests it and removes the cluster.
func (realTime) execute(ctx context.Context, r *run, planned nemesis.Schedule) error {
	r.recordCommit()
	d, err := r.newDeployment()
	if err != nil {
		return err
	}
	defer func() { r.reportProblem(d.TakeDown(ctx)) }()
	if err := r.deploy(ctx, d, planned); err != nil {
		return err
	}
	// The clients work under faults, the faults are healed, and the checks run: see Run.Test in package phases.
	return d.Test(ctx)
}

// deploy starts a cluster with the system, and waits until every node serves requests.
func (r *run) deploy(ctx context.Context, d *deploy.Deployment, planned nemesis.Schedule) error {
	survey, err := d.Install(ctx, r.needs(planned))
	if err != nil {
		return err
	}
	complete, err := r.makeSchedule(planned, survey)
	if err != nil {
		return err
	}
	if err := r.start(ctx, d, complete); err != nil {
		return err
	}
	d.SayReady()
	return nil
}

// judgeLimit is for all checkers together. Each has its own budget.
const judgeLimit = 24 * time.Hour

// faults returns the faults of a plan with these options.
func (o RunOptions) faults(plan *resolvedPlan) (nemesis.Schedule, error) {
	if o.Faults == nil {
		return plan.faults()
	}
	return plan.givenFaults(*o.Faults)
}

// prepare completes a plan, validates it for a run on this machine, and reads its secrets. It also returns its faults.
func (o RunOptions) prepare(given Plan) (plan *resolvedPlan, planned nemesis.Schedule, err error) {
	plan, err = resolveToRun(&given)
	if err != nil {
		return nil, planned, err
	}
	plan.applyDefaults()
	if err := o.validateResolved(plan); err != nil {
		return nil, planned, err
	}
	planned, err = o.faults(plan)
	if err := cmp.Or(err, plan.checkPlatform(), plan.checkTriggers(planned)); err != nil {
		return nil, planned, err
	}
	if err := plan.resolveSecrets(); err != nil {
		return nil, planned, err
	}
	return plan, planned, checkSecretsOf(planned)
}

// judge judges a run that has ended.
func (o RunOptions) judge(ctx context.Context, dir Directory) (RunResult, error) {
	run, err := loadRun(dir)
	if err != nil {
		return RunResult{}, err
	}
	judgement := run.judge(ctx)
	err = rundir.SaveJudgement(dir, judgement)
	result := RunResult{Judgement: judgement, Facts: run.Facts, seed: run.plan.Seed}
	if o.OmitReports || err != nil {
		result.Report = publish.Report(run.Run, judgement)
		return result, err
	}
	_, result.Report, err = run.writeReports(judgement)
	return result, err
}
