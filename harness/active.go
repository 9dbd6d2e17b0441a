package harness

// This file has the state of a run while it is active, and writes that to its directory.

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// run is an active run.
type run struct {
	*rundir.Active
	plan *resolvedPlan
	// saved is the plan in the run directory, which names the copies of the schedule and the system file.
	saved        Plan
	options      RunOptions
	progress     *runProgress
	interruption *probe.Interruption
	release      func()               // unlocks the directory
	code         statements.Profile   // see [RunResult]
	limits       deploy.StartLimits   // that were known when the run began
	failedStart  *deploy.StartFailure // nil unless the nodes did not start
	inspection   *job.Inspection      // nil unless the run ends in a debugger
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
		limits:   o.Session.startRecord(plan).Limits(),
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
	r.saved = saved.Plan
	if err := SavePlan(&r.saved, r.Dir.Plan()); err != nil {
		return err
	}
	r.announceSecrets()
	for _, note := range r.plan.notesOnCopy() {
		r.Note("%s", note)
	}
	r.Update(func(f *rundir.Facts) { f.Promises = new(r.plan.system.promises) })
	facts := r.Facts()
	if err := facts.Save(r.Dir); err != nil {
		return err
	}
	if err := rundir.SaveDigest(r.Dir, facts.Summarize(r.plan.digest())); err != nil {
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

// phasesPlan returns the plan with what the phases of a run need to know about its system.
func (r *run) phasesPlan() probe.Plan {
	p := r.plan
	promises := p.system.promises
	plan := probe.Plan{
		Plan: p.Plan, Promises: promises, Traits: p.declaredTraits(), OwnNodes: p.system.isReference || p.system.isLibrary,
		Nodes: p.NodeNames(), End: p.LatestEnd(), MinFinalTimeout: minFinalTimeout, Backoff: clientloop.DefaultBackoff,
		Preload: p.preload(), Known: p.knownFindings(), Failovers: r.failovers(),
	}
	plan.ExtraClients = p.hasExtraClients()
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
