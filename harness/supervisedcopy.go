package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file is the main function of the copy of this executable that [supervisedTime] starts.

const supervisedProgram = "supervised-run"

// The names of the files and directories of the copy in [job.Root].
const (
	checkerName  = "checker"
	taskName     = "task.json"
	planName     = "plan.yaml"
	scheduleName = "schedule.yaml"
	futureName   = "future"
	systemName   = "system.yaml"
	runName      = "run"     // the real run directory
	hostsName    = "cluster" // the directories of the nodes, which are in memory
)

// supervisedTask says what the copy does with its plan. By default it runs the test.
type supervisedTask struct {
	// Describes prints the [Description] of the system, and starts no node.
	Describes bool
	// OnlyStarts removes the cluster as soon as it serves.
	OnlyStarts    bool
	DelaysThreads bool
	ServesFUSE    bool // see [job.Job]
	Failovers     []string
	SecretFiles   map[string]string // see [secrets.Files]
}

// init runs before main, so that a test binary or a user's own main needs no code for it.
func init() {
	if name, _ := self.Program(); name != supervisedProgram {
		return
	}
	// The goroutine of init is locked to its thread, which would add a switch of threads to each of its waits.
	result := make(chan error)
	go func() { result <- performSupervisedTask() }()
	if err := <-result; err != nil {
		fmt.Fprintln(os.Stderr, secrets.Hide(err.Error()))
		os.Exit(1)
	}
	os.Exit(0)
}

func performSupervisedTask() error {
	if !guest.IsSupervised() {
		return fmt.Errorf("only a supervisor starts %s", supervisedProgram)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var task supervisedTask
	if err := rundir.ReadJSON(filepath.Join(job.Root, taskName), &task); err != nil {
		return err
	}
	// An agent needs no guardian here, because all its changes end with the supervisor.
	session := &Session{agent: &deploy.SharedAgent{PrefersThisProcess: !task.ServesFUSE}}
	defer session.Close()
	log.SetOutput(io.Discard) // the messages of that agent would be mixed with the result
	secrets.UseFiles(task.SecretFiles)
	given, err := rundir.LoadPlan(filepath.Join(job.Root, planName))
	if err != nil {
		return err
	}
	later, err := openFuture(filepath.Join(job.Root, futureName))
	if err != nil {
		return err
	}
	given.TimeLimit = later.timeLimit
	plan, err := resolve(given)
	if err != nil {
		return err
	}
	if err := plan.resolveSecrets(); err != nil {
		return err
	}
	options := RunOptions{Session: session, Installed: true, OmitReports: true}
	if !task.Describes {
		return options.runAsCopy(ctx, plan, task, later)
	}
	described, err := realTime{}.describe(ctx, plan, options)
	if err != nil {
		return err
	}
	removeUnsupervised(described.Survey)
	return json.NewEncoder(os.Stdout).Encode(described)
}

// removeUnsupervised gives the true reason for the abilities that no agent has under a supervisor.
func removeUnsupervised(survey schedule.Survey) {
	for _, ofNode := range survey {
		for i, ability := range ofNode {
			if why, isLacking := deploy.UnsupervisedAbilities[ability.Name]; isLacking && ability.Lack != faultspec.SystemLacks {
				ofNode[i] = faultspec.Ability{Name: ability.Name, Why: why, Lack: faultspec.ClusterLacks}
			}
		}
	}
}

// runAsCopy records a run in the directory that the caller has prepared. Its facts have any failure of that run.
func (o RunOptions) runAsCopy(ctx context.Context, plan *resolvedPlan, task supervisedTask, later *future) error {
	complete, err := schedule.Load(plan.Schedule)
	if err != nil {
		return err
	}
	complete.Script, err = plan.completeScript(complete.Script) // the file lacks the faults that the cluster must prepare
	if err != nil {
		return err
	}
	defer secrets.BeginRun()()
	now := time.Now()
	dir := Directory(filepath.Join(job.Root, runName))
	r := &run{
		plan: plan, options: o, interruption: &probe.Interruption{Clock: clock.Goroutines{Origin: now}},
		progress: &runProgress{line: progress.Line{Out: io.Discard}},
	}
	r.Active = rundir.NewActive(dir, rundir.Facts{ID: rundir.NewID(now), Started: now, Nodes: plan.NodeNames()},
		r.progress.Say)
	if err := os.Remove(dir.History()); err != nil {
		return err
	}
	r.Recorder, err = histories.Create(dir.History(), histories.Header{Run: r.ID})
	if err != nil {
		return err
	}
	defer r.interruption.Watch(ctx)()
	err = r.testAsCopy(ctx, complete, task, later)
	r.recordEnd(context.WithoutCancel(ctx), err) // the caller records an interruption
	return r.close()
}

func (r *run) testAsCopy(ctx context.Context, complete nemesis.Schedule, task supervisedTask, later *future) error {
	plan, err := r.deploymentPlan()
	if err != nil {
		return err
	}
	plan.Failovers = task.Failovers
	plan.Directory = filepath.Join(job.Root, hostsName)
	plan.TimeLimit = 0 // the line of progress would format it
	if complete.Script == nil {
		plan.Feed = later.feed()
	}
	d := deploy.New(plan, r.Active, r.progress, r.interruption)
	defer func() { r.reportProblem(d.TakeDown(ctx)) }()
	if _, err := d.Install(ctx, r.needs(complete)); err != nil {
		return err
	}
	if err := d.Start(ctx, complete); err != nil || task.OnlyStarts {
		return err
	}
	if task.DelaysThreads {
		later.beforeFirst = func(at time.Duration) {
			_ = guest.DelayThreadsFor(later.timeLimit - at) // a supervisor never refuses it
		}
	}
	return d.Test(ctx)
}
