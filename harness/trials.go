package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file makes the further starts that tell a wrong setup from a wrong system.

// startRecord returns what the starts of a plan's system have shown so far.
func (s *Session) startRecord(p *resolvedPlan) *deploy.StartRecord {
	file, _ := filepath.Abs(p.SystemFile) // without a working directory the file cannot be read either
	key := fmt.Sprintf("%q", []any{file, p.System, p.SystemVersion, p.NodeBinary, p.NodeArgs, p.NodeEnv, p.Cluster})
	record, _ := s.startRecords.LoadOrStore(key, new(deploy.StartRecord))
	return record.(*deploy.StartRecord)
}

// errNewLimits ends a run that would start with what the trials have shown meanwhile.
var errNewLimits = errors.New("the nodes do not tolerate how they were prepared")

// withinLimits calls attempt until it does not end with [errNewLimits], and reports whether it has ended so before. The
// limits only grow, and there are few.
func withinLimits(attempt func() error) (isRepeated bool, err error) {
	for {
		err = attempt()
		if !errors.Is(err, errNewLimits) {
			return isRepeated, err
		}
		isRepeated = true
	}
}

// start starts the cluster of a run, and keeps what the trials need to know about that.
func (r *run) start(ctx context.Context, d *deploy.Deployment, complete nemesis.Schedule) error {
	err := d.Start(ctx, complete)
	r.recordStart(complete, err == nil, isFailedStart(ctx, err))
	return err
}

// recordStart keeps whether the cluster has started, or has failed to because of its nodes.
func (r *run) recordStart(complete nemesis.Schedule, hasStarted, haveNodesFailed bool) {
	if r.limits.CreatesData {
		r.Note("the cluster starts only if the nodes create the directory `data` themselves, so they do: add " +
			"`creates-data: true` to the system file, which saves the attempts")
	}
	setup := deploy.StartSetup{
		CreatesData: r.limits.CreatesData, Abilities: lists.Filter(deploy.TriedAbilities(), complete.Needs),
		ReadyLimit: r.plan.ReadyLimit,
	}
	switch {
	case hasStarted:
		r.options.Session.startRecord(r.plan).Started(setup)
	case haveNodesFailed && !complete.DisturbsStart(): // see controlStart
		file := r.plan.system.file
		mayCreateData := filepath.IsLocal(file.Data) && file.CreatesData == nil
		r.failedStart = &deploy.StartFailure{StartSetup: setup, MayCreateData: mayCreateData}
	}
}

// isFailedStart reports whether an error of a start is due to the nodes.
func isFailedStart(ctx context.Context, err error) bool {
	return ctx.Err() == nil && errors.As(err, new(*launch.NodeError))
}

// explainFailedStart returns [errNewLimits] if the cluster of the run has not started because of its preparation. The
// cluster must be removed, because the trials may need its hosts.
func (r *run) explainFailedStart(ctx context.Context) error {
	if r.failedStart == nil {
		return nil
	}
	record := r.options.Session.startRecord(r.plan)
	record.Explain(*r.failedStart, r.limits, func(setup deploy.StartSetup) (deploy.TrialResult, bool) {
		r.progress.Say("the first start has failed; to find the cause, the cluster is started %s", setup)
		return r.try(ctx, setup)
	})
	if record.Limits().Exceeds(r.limits) {
		return errNewLimits
	}
	return nil
}

// try starts the cluster of the run in another way, and removes it. Its directory is beside that of the run, because
// the owners and the file system there may be what matters.
func (r *run) try(ctx context.Context, setup deploy.StartSetup) (result deploy.TrialResult, ok bool) {
	plan := *r.plan
	plan.ReadyLimit = setup.ReadyLimit
	options := RunOptions{Session: r.options.Session, Installed: true, OmitReports: true, OmitFailovers: true}
	trial, err := options.open(&plan)
	if err != nil {
		return result, false
	}
	defer rundir.LinkLatest(plan.Runs, string(r.Dir))
	defer trial.release()
	defer trial.discard()
	trial.limits.CreatesData = setup.CreatesData
	prepared := nemesis.Schedule{Prepared: setup.Abilities}
	if isSupervised(&plan.Plan) {
		took, err := trial.startSupervised(ctx, prepared)
		return deploy.TrialResult{Took: took, Err: err}, err == nil || isFailedStart(ctx, err)
	}
	d, err := trial.newDeployment()
	if err != nil {
		return result, false
	}
	defer func() { _ = d.TakeDown(context.WithoutCancel(ctx)) }() // checker clean removes what remains
	if _, err := d.Install(ctx, deploy.Needs{Disks: prepared.Needs(agent.Disks)}); err != nil {
		return result, false
	}
	began := time.Now()
	err = d.Start(ctx, prepared)
	return deploy.TrialResult{Took: time.Since(began), Err: err}, err == nil || isFailedStart(ctx, err)
}

// discard removes the directory of a run that nobody will read.
func (r *run) discard() {
	_ = r.Recorder.Close()
	_ = os.RemoveAll(string(r.Dir)) // what remains only takes space
}

// controlStart returns the result of a run, unless its cluster did not form under the faults of its first start and
// does not form without them either. The setup is wrong then, so it returns the run that shows that.
func (o RunOptions) controlStart(ctx context.Context, plan Plan, first RunResult) (RunResult, error) {
	if !first.hasFailedStart() || first.Judgement.Status != StatusInvalid {
		return first, nil
	}
	faults, err := schedule.Load(Directory(first.Report.Dir).Schedule())
	if err != nil || !faults.DisturbsStart() {
		return first, nil // a run without a saved schedule has had no fault
	}
	// The steps remain, because the nodes may not tolerate how they are prepared for them.
	faults.Steps = slices.DeleteFunc(faults.Steps, func(s schedule.Step) bool { return s.Fault == faultspec.LateStart })
	for i := range faults.Steps {
		faults.Steps[i].DuringStart = false
		faults.Steps[i].At = 0
		faults.Steps[i].Duration = controlTimeLimit
	}
	plan.TimeLimit = controlTimeLimit
	quiet := RunOptions{Session: o.Session, Faults: &faults, Installed: true, OmitReports: o.OmitReports}
	control, err := quiet.runOnce(ctx, plan)
	isSetup := err == nil && (control.hasFailedStart() || control.Judgement.Mistake != "")
	if isSetup || errors.Is(err, errNewLimits) {
		first, control = control, first
	}
	if control.Report != nil {
		_ = os.RemoveAll(control.Report.Dir) // what remains only takes space
	}
	if first.Report != nil {
		rundir.LinkLatest(plan.Runs, first.Report.Dir)
	}
	return first, err
}

func (r *RunResult) hasFailedStart() bool {
	return slices.ContainsFunc(r.Facts.Failures, func(p rundir.Problem) bool { return p.Kind == rundir.NodeFailed })
}
