package harness

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads"
)

// Run executes one plan and judges the result. It writes progress to out, which may be a terminal. If ctx ends
// early, the run heals its faults and judges what it has recorded. An error means that the run could not be
// recorded; all other failures, those of the harness included, are in the judgement and in the run directory.
func Run(ctx context.Context, plan Plan, out io.Writer, terminal bool) (*Judgement, *reports.Run, error) {
	if err := plan.Validate(); err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(plan.checkPlatform(), plan.checkTriggers()); err != nil {
		return nil, nil, err
	}
	if err := plan.resolveSecrets(); err != nil {
		return nil, nil, err
	}
	plan.applyDefaults()
	r := newRun(plan, &progress{out: out, terminal: terminal})
	defer func() { r.release() }()
	defer r.clearLeftovers()
	if err := r.open(); err != nil {
		return nil, nil, err
	}
	defer context.AfterFunc(ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.interrupted = time.Now()
	})()
	err := r.execute(ctx)
	if ctx.Err() != nil {
		r.update(func(f *Facts) { f.Interrupted = true })
		if elapsed := r.recorder.Elapsed(); elapsed > 0 {
			r.note("interrupted after %.1f s: the verdict covers what was recorded until then", elapsed.Seconds())
		} else {
			r.note("interrupted before the clients started: nothing was recorded")
		}
	}
	if refusal, refused := errors.AsType[*schedule.Refusal](err); refused {
		r.update(func(f *Facts) { f.Refusal = refusal.Error() })
	} else if err != nil && !errors.Is(err, context.Canceled) {
		r.addProblem(err) // the verdict shows it
	}
	if err := r.close(); err != nil {
		return nil, nil, err
	}
	// An interrupted run has a verdict too.
	judging, cancel := r.phase(ctx, judgeDeadline, judgeLimit)
	defer cancel()
	return Judge(judging, r.dir)
}

// judgeLimit is for all checkers together. Each has its own budget.
const judgeLimit = 24 * time.Hour

// run is an active run.
type run struct {
	plan     Plan
	dir      Directory
	release  func() // unlocks the directory
	progress *progress
	recorder *histories.Recorder
	workload workloads.Workload
	clock    *clockWatch

	mu          sync.Mutex // guards the fields below; facts that are set before the clients start need no lock
	facts       Facts
	interrupted time.Time                // zero: not interrupted
	lost        map[string]time.Duration // time since which the harness has no connection to a node's host or agent

	stopped  chan struct{} // closed when a failure of the harness ends the run
	stopOnce sync.Once

	readsTimedOut atomic.Bool // a node did not answer all final reads
}

func newRun(plan Plan, progress *progress) *run {
	progress.mask = plan.mask()
	return &run{
		plan: plan, progress: progress, clock: newClockWatch(machineClocks()), stopped: make(chan struct{}),
		release: func() {},
	}
}

// open creates the run directory and an empty history.
func (r *run) open() error {
	now := time.Now()
	dir, err := rundir.Create(r.plan.Runs, r.plan.Name, now)
	if err != nil {
		return err
	}
	r.dir, r.facts = dir, rundir.NewFacts(dir, newID(now), now, r.plan.nodeNames())
	if r.release, err = rundir.Lock(dir); err != nil {
		r.note("checker clean would take this run for a dead one and remove its nodes: %v", err)
	}
	if r.workload, err = r.plan.makeWorkload(); err != nil {
		return err
	}
	saved := r.plan
	if saved.Schedule != "" {
		saved.Schedule = filepath.Base(dir.Schedule()) // the copy in the run directory
	}
	if saved.SystemFile != "" {
		if r.facts.Job.Commit == "" && !r.plan.isVirtual() { // git would take longer than some simulations
			r.facts.Job.Commit = r.plan.systemCommit()
		}
		if err := saved.copySystemFile(dir); err != nil {
			return err
		}
	}
	if err := saved.Save(dir.Plan()); err != nil {
		return err
	}
	r.noteClearSecrets()
	for _, note := range r.plan.notesOnCopy() {
		r.note("%s", note)
	}
	if err := r.facts.Save(dir); err != nil {
		return err
	}
	if err := rundir.SaveDigest(dir, r.facts.Summarize(r.plan.digest())); err != nil {
		return err
	}
	// its clock starts with the clients
	r.recorder, err = histories.Create(dir.History(), histories.Header{Run: r.facts.ID})
	return err
}

// copySystemFile copies the system file to the run directory, and lets the plan name the copy.
func (p *Plan) copySystemFile(dir Directory) error {
	spec, err := p.systemSpec()
	if err != nil {
		return err
	}
	p.SystemFile = filepath.Base(dir.System())
	return spec.Save(dir.System())
}

// execute deploys the system, tests it and removes the cluster.
func (r *run) execute(ctx context.Context) (err error) {
	if r.plan.isVirtual() {
		return r.simulate(ctx)
	}
	planned, err := r.plan.faults()
	if err != nil {
		return err
	}
	r.progress.Say("run %s  seed %d  %s", r.facts.ID, r.plan.Seed, r.dir)
	d, err := r.deploy(ctx, planned)
	if d != nil {
		defer func() {
			// An interrupted or failed run removes its cluster too.
			downCtx, cancel := r.phase(ctx, stopDeadline, takeDownLimit)
			defer cancel()
			if err := d.takeDown(downCtx); err != nil {
				r.reportProblem(err)
			}
		}()
	}
	if err != nil {
		return err
	}
	r.update(func(f *Facts) { f.SharedClock = d.sharesClock() })
	defer d.addSystemNotes()
	return r.test(ctx, d)
}

// close closes the history and records the end of the run in run.json.
func (r *run) close() error {
	if err := errors.Join(r.recorder.Close(), r.noteRemainingNodes(), r.hideSecretsOfNodes()); err != nil {
		r.reportProblem(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.facts.Ended = time.Now()
	r.facts.SharedClock = r.facts.SharedClock && r.clock.steady()
	return r.facts.Save(r.dir)
}

// reportProblem prints and records a failure of the harness.
func (r *run) reportProblem(err error) {
	r.progress.Say("harness failure: %v", err)
	r.addProblem(err)
}

// addProblem records a failure of the harness, with the kind that the type of the error gives it.
func (r *run) addProblem(err error) {
	problem := Problem{Kind: rundir.HarnessFailed, Text: err.Error()}
	if silent, ok := errors.AsType[*notServing](err); ok {
		problem.Kind, problem.Node = rundir.NodeFailed, silent.node
	} else if typed, ok := errors.AsType[*problemError](err); ok {
		problem.Kind, problem.Node = typed.kind, typed.node
	}
	r.update(func(f *Facts) { f.Problems, f.Failures = append(f.Problems, problem.Text), append(f.Failures, problem) })
}

// problemError gives an error the kind and the node that it will have as a [Problem].
type problemError struct {
	error
	kind rundir.ProblemKind
	node string
}

func (e *problemError) Unwrap() error { return e.error }

// withKind returns err as a problem of a kind, or nil if err is nil.
func withKind(kind rundir.ProblemKind, node string, err error) error {
	if err == nil {
		return nil
	}
	return &problemError{err, kind, node}
}

// note prints a remark and records it for readers of the report.
func (r *run) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.progress.Say("%s", text)
	r.update(func(f *Facts) { f.Notes = append(f.Notes, text) })
}

func (r *run) update(change func(f *Facts)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.facts)
}

// stop ends the run early after a failure of the harness.
func (r *run) stop() { r.stopOnce.Do(func() { close(r.stopped) }) }

// newID returns a short identifier for containers and networks: the time and three random bytes.
func newID(now time.Time) string {
	var b [3]byte
	_, _ = rand.Read(b[:])
	return now.UTC().Format("0102-150405-") + hex.EncodeToString(b[:])
}
