package harness

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/deploy/trials"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// Run executes one plan and judges the result. It writes progress to out, which may be a terminal. If ctx ends
// early, the run heals its faults and judges what it has recorded. An error means that the run could not be
// recorded; all other failures, those of the harness included, are in the judgement and in the run directory.
func Run(ctx context.Context, plan Plan, out io.Writer, terminal bool) (*Judgement, *reports.Run, error) {
	result, err := RunOptions{Out: out, Terminal: terminal}.Run(ctx, plan)
	return result.Judgement, result.Report, err
}

// RunOptions are what a run can be given besides its plan. They are for callers that make many runs, such as a search.
type RunOptions struct {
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
	isRepeated, err := withinLimits(func() (err error) {
		result, err = o.runOnce(ctx, given)
		if err == nil {
			result, err = o.controlStart(ctx, given, result)
		}
		return err
	})
	if err == nil && result.Judgement.AllLead {
		if formsCluster(ctx, given) {
			result.Facts.FormsCluster = true
			result, err = o.judgeAgain(ctx, result)
		}
		rundir.LinkLatest(given.Runs, result.Report.Dir) // the control has moved the link
	}
	if err == nil {
		result, err = o.controlGuesses(ctx, given, result)
	}
	result.HasNewLimits = isRepeated
	return result, err
}

func (o RunOptions) runOnce(ctx context.Context, given Plan) (RunResult, error) {
	plan, err := resolveToRun(&given)
	if err != nil {
		return RunResult{}, err
	}
	plan.applyDefaults()
	planned, err := o.validateHere(plan)
	if err != nil {
		return RunResult{}, err
	}
	if err := plan.resolveSecrets(); err != nil {
		return RunResult{}, err
	}
	if err := checkSecretsOf(planned); err != nil {
		return RunResult{}, err
	}
	source, err := o.readWorkingCopy(ctx, plan)
	if err != nil {
		return RunResult{}, err
	}
	defer secrets.BeginRun()()
	r, err := o.open(plan)
	if err != nil {
		return RunResult{}, err
	}
	defer r.release()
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

// judgeLimit is for all checkers together. Each has its own budget.
const judgeLimit = 24 * time.Hour

// faults returns the faults of a plan with these options.
func (o RunOptions) faults(plan *resolvedPlan) (nemesis.Schedule, error) {
	if o.Faults == nil {
		return plan.faults()
	}
	return plan.givenFaults(*o.Faults)
}

// validateHere validates a plan for a run on this machine, and returns its faults.
func (o RunOptions) validateHere(plan *resolvedPlan) (planned nemesis.Schedule, err error) {
	if err := o.validateResolved(plan); err != nil {
		return planned, err
	}
	planned, err = o.faults(plan)
	if err != nil {
		return planned, err
	}
	if err := plan.checkPlatform(); err != nil {
		return planned, err
	}
	return planned, plan.checkTriggers(planned)
}

// judge judges a run that has ended.
func (o RunOptions) judge(ctx context.Context, dir Directory) (RunResult, error) {
	run, err := loadRun(dir)
	if err != nil {
		return RunResult{}, err
	}
	judgement, err := run.saveJudgement(ctx)
	result := RunResult{Judgement: judgement, Facts: run.Facts, seed: run.plan.Seed}
	if o.OmitReports || err != nil {
		result.Report = publish.Report(run.Run, judgement)
		return result, err
	}
	_, result.Report, err = run.writeReports(judgement)
	return result, err
}

// run is an active run.
type run struct {
	*rundir.Active
	plan         *resolvedPlan
	options      RunOptions
	progress     *runProgress
	interruption *probe.Interruption
	release      func()             // unlocks the directory
	code         statements.Profile // see [RunResult]
	limits       trials.Limits      // that were known when the run began
	failedStart  *failedStart       // nil unless the nodes did not start
	inspection   *job.Inspection    // nil unless the run ends in a debugger
}

// open creates the directory of a run, with an empty history. The caller must call release.
func (o RunOptions) open(plan *resolvedPlan) (*run, error) {
	now := time.Now()
	dir, err := rundir.Create(plan.Runs, plan.Name, now)
	if err != nil {
		return nil, err
	}
	r := &run{
		plan: plan, options: o, interruption: &probe.Interruption{Clock: clock.Goroutines{Origin: now}},
		progress: &runProgress{line: progress.Line{Out: cmp.Or(o.Out, io.Discard), Terminal: o.Terminal}},
		limits:   plan.startRecord().Limits(),
	}
	r.Active = rundir.NewActive(dir, rundir.NewFacts(dir, rundir.TakeID(now), now, plan.NodeNames()), r.progress.Say)
	r.release, err = rundir.Lock(dir)
	if err != nil {
		r.Note("checker clean would take this run for a dead one and remove its nodes: %v", err)
	}
	if err := r.saveInputs(); err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// saveInputs writes the plan and the first facts, and creates the history, whose clock starts with the clients.
func (r *run) saveInputs() (err error) {
	saved := *r.plan
	if saved.Schedule != "" || r.options.Faults != nil {
		saved.Schedule = filepath.Base(r.Dir.Schedule()) // the copy in the run directory
	}
	if saved.HasSystemFile() {
		if r.limits.CreatesData { // a repetition then needs no trials
			saved.system = new(*saved.system)
			saved.system.file = new(*saved.system.file)
			saved.system.file.CreatesData = new(true)
		}
		if err := saved.copySystemFile(r.Dir); err != nil {
			return err
		}
	}
	if err := SavePlan(&saved.Plan, r.Dir.Plan()); err != nil {
		return err
	}
	r.announceReferences()
	for _, note := range r.plan.notesOnCopy() {
		r.Note("%s", note)
	}
	r.Update(func(f *rundir.Facts) { f.Promises = new(r.plan.system.promises) })
	facts := r.Facts()
	if err := facts.Save(r.Dir); err != nil {
		return err
	}
	if err := rundir.SaveDigest(r.Dir, facts.Summarize(r.plan.Digest(r.plan.system.title))); err != nil {
		return err
	}
	r.Recorder, err = histories.Create(r.Dir.History(), histories.Header{Run: r.ID})
	return err
}

// copySystemFile copies the system file to the run directory, and lets the plan name the copy.
func (p *resolvedPlan) copySystemFile(dir Directory) error {
	p.SystemFile = filepath.Base(dir.System())
	return p.system.file.Save(dir.System())
}

// recordEnd records why a run has ended early, if it has. err is the error of its runner.
func (r *run) recordEnd(ctx context.Context, err error) {
	if ctx.Err() != nil {
		r.Update(func(f *rundir.Facts) { f.Interrupted = true })
		facts := r.Facts()
		switch elapsed := r.Recorder.Elapsed(); {
		case facts.InVirtualTime(): // The clients of a simulation do not use this recorder, nor its clock.
			r.Note("interrupted during the simulation: the verdict covers only what it had saved until then")
		case elapsed > 0:
			r.Note("interrupted after %.1f s: the verdict covers what was recorded until then", elapsed.Seconds())
		default:
			r.Note("interrupted before the clients started: nothing was recorded")
		}
	}
	if refusal, refused := errors.AsType[*schedule.Refusal](err); refused {
		r.Update(func(f *rundir.Facts) { f.Refusal = refusal.Error() })
	} else if err != nil && !errors.Is(err, context.Canceled) {
		r.AddProblem(blame(err)) // the verdict shows it
	}
}

// blame marks the error of a node that did not start or serve, because that is no failure of the harness.
func blame(err error) error {
	if failed, ofNode := errors.AsType[*launch.NodeError](err); ofNode {
		return &rundir.ProblemError{
			Kind: rundir.NodeFailed, Node: failed.Node, Leaderless: failed.Leaderless, BriefLeaders: failed.BriefLeaders,
			Err: err,
		}
	}
	return err
}

// close closes the history and records the end of the run in run.json.
func (r *run) close() error {
	r.reportProblem(r.Recorder.Close())
	r.reportProblem(r.hideSecretsOfNodes())
	r.Update(func(f *rundir.Facts) { f.Ended = time.Now() })
	facts := r.Facts()
	return facts.Save(r.Dir)
}

// reportProblem prints and records a failure of the harness, unless err is nil.
func (r *run) reportProblem(err error) {
	if err != nil {
		r.progress.Say("harness failure: %v", err)
		r.AddProblem(err)
	}
}

// phasesPlan returns the values of the plan that the phases of a run need.
func (r *run) phasesPlan() probe.Plan {
	p := r.plan
	promises := p.system.promises
	plan := probe.Plan{
		Nodes: p.NodeNames(), Clients: p.Concurrency, ExtraClients: p.hasExtraClients(), End: p.Pace().End(),
		OpTimeout: p.OpTimeout, MinFinalTimeout: minFinalTimeout, Backoff: clientloop.DefaultBackoff,
		ReadyLimit: p.ReadyLimit, RecoveryLimit: p.RecoveryLimit, Promises: promises, Traits: p.declaredTraits(),
		OwnNodes: p.system.isReference || p.system.isLibrary, IgnoreIndexes: p.IgnoreIndexes,
		ProbeEachNode: p.ProbeEachNode, ProbeFaults: p.ProbeFaults, ProbeSeed: p.Seed, Preload: p.preload(),
		NodeEnv: p.NodeEnv, LogPattern: p.LogPattern, LogIgnore: p.LogIgnore, Known: p.knownFindings(),
		Failovers: r.failovers(),
	}
	if r.options.questions != nil {
		plan.Questions = *r.options.questions
	}
	if promises.Consistency == consistency.Eventual {
		plan.Convergence = consistency.Convergence
	}
	return plan
}

// minFinalTimeout keeps a short --op-timeout from making a slow node look like one that does not recover.
const minFinalTimeout = time.Second
