// Package jobs divides a command of the checker among the pods of an Indexed Job, each of which runs one --shard.
//
// [Job.Run] creates the Job, and leaves scheduling and retries to Kubernetes. It copies the checker and the task into
// each pod that appears, reads the progress from the pods' logs, and fetches the results. No stream stays open in the
// meantime, so a broken connection loses no work. [Job.Print] writes manifests that need no checker outside the
// cluster. [Work] is the side of the pod.
package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// Job is a command for workers.
type Job struct {
	Task     Task
	Client   kubectl.Client
	Image    string
	CPUs     float64 // that each worker requests
	Runs     string  // the local directory for the results
	Unit     string  // what Progress.Done counts, in the singular
	Out      io.Writer
	Terminal bool // Out can replace a line

	makesPods bool              // the nodes of the workers are pods too
	files     map[string]bool   // local paths of what the workers need
	secrets   map[string]string // values by the workers' variables; empty if this machine lacks one
	// origins has the system files as they were when the Job began.
	origins []*command.Origin
	// builds keeps the simulator of the workers in the cache. It starts no process, so it need not be closed.
	builds harness.Session
}

const (
	lease         = 2 * time.Minute  // for which the Job outlives a killed checker
	renewal       = 15 * time.Second // of the lease
	stallTimeout  = 5 * time.Minute  // without news from any worker, after which all that remain are lost
	stopTimeout   = 2 * time.Minute  // for the results after Ctrl-C
	stepTimeout   = 20 * time.Minute // of one transfer
	maxTransfers  = 16               // at the same time; others wait
	maxStepErrors = 5                // in a row, after which a worker is lost
	maxAttempts   = 3                // pods that Kubernetes starts for one worker

	// One kubectl reads five logs a second.
	logsPerCall = 32
	maxLogCalls = 16 // at the same time
)

// Run runs the Job, removes it, and passes what the workers have returned to join. When ctx ends, the workers stop
// early. It returns an error if no worker has a result.
func (j *Job) Run(ctx context.Context, join func(*Results) error) error {
	j.Task.Secrets = j.secrets
	named, err := j.namedFiles()
	if err != nil {
		return err
	}
	if err := rundir.MakeRuns(j.Runs); err != nil {
		return fmt.Errorf("create the directory for the results: %w", err)
	}
	dir, err := scratch.New(j.Runs, ".workers-")
	if err != nil {
		return fmt.Errorf("create the directory for the results: %w", err)
	}
	defer func() { _ = dir.Remove() }() // the next Job removes what remains
	var r *run
	err = kubectl.WithImage(j.Image, func(image string) error {
		r = newRun(j, dir.Path, named)
		return r.execute(ctx, image)
	})
	if err != nil {
		return err
	}
	results := r.results()
	if len(results.parts) == 0 {
		return errors.New("no worker has returned a result: " + results.lost[0])
	}
	return join(results)
}

// execute creates the Job, follows it and removes it.
func (r *run) execute(ctx context.Context, image string) error {
	trial := func() object {
		return r.attachedJob(r.name, image, kubectl.Policy{})["spec"].(object)["template"].(object)
	}
	// Only the Job needs the right to create pods, and if they are refused, its events say why.
	policy, _ := r.Client.Negotiate(ctx, r.name, r.size(), trial)
	for _, note := range policy.Describe(r.size()) {
		r.say("%s", note)
	}
	if err := r.Client.Create(ctx, r.attachedJob(r.name, image, policy)); err != nil {
		if kubectl.Reason(err) == "" { // the server has not refused the Job, so it may exist
			_ = r.remove(ctx) // otherwise it expires by itself
		}
		return fmt.Errorf("create the Job: %w", err)
	}
	r.say("Job %s: %s", r.name, words.Plural(len(r.workers), "worker"))
	followErr := r.follow(ctx)
	r.line.Erase()
	if err := r.remove(ctx); err != nil {
		r.say("the Job %s expires by itself, since it could not be removed: %v", r.name, err)
	}
	return followErr
}

func (r *run) remove(ctx context.Context) error {
	return r.Client.Delete(context.WithoutCancel(ctx), "jobs,pods", kubectl.Selector(r.name))
}
