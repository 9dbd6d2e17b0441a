// Package jobs divides a command of the checker among the pods of an Indexed Job, each of which runs one --shard.
//
// [Job.Run] creates the Job, and leaves scheduling and retries to Kubernetes. It copies the checker and the task into
// each pod that appears, reads the progress from the pods' logs, and fetches the results. No stream stays open in the
// meantime, so a broken connection loses no work. [Job.Print] writes manifests that need no checker outside the
// cluster. [Work] is the side of the pod.
package jobs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/deploy/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/reports"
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
)

// worker is one index of the Job. Kubernetes starts another pod for it when one is lost.
type worker struct {
	progress Progress // of its latest pod
	found    bool     // one of its pods has reported a finding
	attempts int      // pods that were lost
	problem  string   // the latest reason why it has no result
	over     bool     // it has its result, or none is expected any more
	part     *part
}

// pod is what has been done with one pod.
type pod struct {
	name                        string
	index                       int
	loaded, started, busy, lost bool
	until                       *uint64 // the last request to stop
	errors                      int
	progress                    Progress
}

// run is a Job in progress. Only the goroutine of follow changes it: steps send their effects to done.
type run struct {
	*Job
	name, dir       string
	inputs          map[string][]byte
	checkers        sync.Map // for each platform, a function that returns the path of a static checker
	workers         []worker
	pods            map[string]*pod
	steps           sync.WaitGroup
	slots           chan struct{}
	done            chan func()
	began, lastNews time.Time
	shown           time.Time
	interrupted     time.Time
	problem         string // the latest one of the Job as a whole
	expired         string // why the lease cannot be renewed any more
	started         bool   // a worker has got its task
}

// Run runs the Job, removes it, and passes what the workers have returned to join. When ctx ends, the workers stop
// early. It returns an error if no worker has a result.
func (j *Job) Run(ctx context.Context, join func(*Results) error) error {
	j.Task.Secrets = j.secrets
	inputs, err := j.inputs()
	if err = cmp.Or(err, os.MkdirAll(j.Runs, 0o755)); err != nil {
		return err
	}
	dir, err := scratch.New(j.Runs, ".workers-")
	if err != nil {
		return err
	}
	defer func() { _ = dir.Remove() }() // the next Job removes what remains
	var r *run
	if err := kubectl.WithImage(j.Image, func(image string) error {
		r = &run{
			Job: j, name: "capsize-" + j.Task.Args[0] + "-" + strings.ToLower(rand.Text()[:8]), dir: dir.Path, inputs: inputs,
			workers: make([]worker, j.Task.Workers), pods: make(map[string]*pod), slots: make(chan struct{}, maxTransfers),
			done: make(chan func()), began: time.Now(), lastNews: time.Now(),
		}
		return r.execute(ctx, image)
	}); err != nil {
		return err
	}
	results := r.results()
	if len(results.parts) == 0 {
		return errors.New("no worker has returned a result: " + cmp.Or(append(results.lost, "interrupted")...))
	}
	return join(results)
}

func (r *run) execute(ctx context.Context, image string) error {
	err := r.Client.Create(ctx, r.attachedJob(r.name, image))
	if kubectl.Reason(err) == "" { // otherwise the server has refused the Job
		defer func() {
			if failure := r.Client.Delete(context.WithoutCancel(ctx), "jobs,pods", kubectl.Selector(r.name)); failure != nil &&
				err == nil {
				r.say("the Job %s expires by itself, since it could not be removed: %v", r.name, failure)
			}
		}()
	}
	if err != nil {
		return err
	}
	r.say("Job %s: %s", r.name, reports.Plural(len(r.workers), "worker"))
	defer r.say("")
	return r.follow(ctx)
}

// follow serves the pods until every worker is over.
func (r *run) follow(interrupt context.Context) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(interrupt))
	defer r.steps.Wait()
	defer cancel()
	r.steps.Go(func() { r.renew(ctx) })
	for next := time.After(0); r.count(func(w *worker) bool { return !w.over }) > 0; {
		select {
		case effect := <-r.done:
			effect()
		case <-next:
			if interrupt.Err() != nil && r.interrupted.IsZero() {
				r.interrupted = time.Now()
			}
			if err := r.poll(ctx); err != nil {
				return err
			}
			r.giveUp()
			r.show()
			next = time.After(min(time.Second/2+time.Since(r.began)/60, 5*time.Second))
		}
	}
	return nil
}

// renew keeps moving the deadline of the Job, so that Kubernetes ends and removes it if this process is killed.
func (r *run) renew(ctx context.Context) {
	for wait.Sleep(ctx, renewal) {
		limited, cancel := context.WithTimeout(ctx, lease/4)
		err := r.Client.Run(limited, nil, nil, "patch", "job", r.name, "--type=merge",
			fmt.Sprintf(`--patch={"spec":{"activeDeadlineSeconds":%.0f}}`, (time.Since(r.began)+lease).Seconds()))
		if cancel(); kubectl.Reason(err) == "NotFound" || kubectl.Reason(err) == "Forbidden" {
			r.apply(ctx, func() { r.expired = err.Error() })
		}
	}
}

func (r *run) apply(ctx context.Context, effect func()) {
	select {
	case r.done <- effect:
	case <-ctx.Done():
	}
}

// poll reads the state of all pods, and begins the next step of each.
func (r *run) poll(ctx context.Context) error {
	listed, err := r.Client.Pods(ctx, kubectl.Selector(r.name))
	if kubectl.Reason(err) == "Forbidden" {
		return err
	} else if err != nil {
		r.problem = err.Error()
		return nil
	}
	r.problem = ""
	r.readProgress(ctx)
	exists := make(map[string]bool)
	for _, state := range listed {
		name := state.Metadata.Name
		index, err := strconv.Atoi(state.Metadata.Annotations["batch.kubernetes.io/job-completion-index"])
		if err != nil || index < 0 || index >= len(r.workers) {
			continue
		}
		if exists[name] = true; r.pods[name] == nil {
			r.pods[name] = &pod{name: name, index: index}
		}
		p, w, err := r.pods[name], &r.workers[index], state.Err()
		switch _, noImage := errors.AsType[*kubectl.ImageError](err); {
		case w.over || p.lost:
		case noImage && !r.started:
			return err
		case noImage:
			w.problem = err.Error()
		case err != nil:
			r.lose(p, err.Error())
		case !state.Runs(kubectl.LoaderName) && !state.Runs(container):
			w.problem = "pod " + name + " is " + state.State()
		case !p.busy:
			r.advance(ctx, p, state.Runs(container))
		}
	}
	for name, p := range r.pods {
		if !exists[name] && !p.lost && !r.workers[p.index].over {
			r.lose(p, "pod "+name+" has disappeared")
		}
	}
	if len(r.pods) == 0 && time.Since(r.began) > renewal {
		var events struct{ Items []struct{ Message string } }
		_ = r.Client.Get(ctx, &events, "events", "--field-selector=involvedObject.name="+r.name) // a role may forbid it
		r.problem = "the Job has no pod"
		for _, event := range events.Items {
			r.problem = "the Job has no pod: " + event.Message
		}
	}
	return nil
}

// readProgress reads the last line of each worker's log, with one kubectl for all of them.
func (r *run) readProgress(ctx context.Context) {
	if !r.started {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var out bytes.Buffer
	if err := r.Client.Run(ctx, nil, &out, "logs", "--selector="+kubectl.Selector(r.name), "--container="+container,
		"--tail=1", "--limit-bytes=4096", "--ignore-errors"); err != nil {
		r.problem = err.Error()
	}
	for line := range strings.Lines(out.String()) {
		var now Progress
		if json.Unmarshal([]byte(line), &now) != nil { // kubectl prints its errors here
			r.problem = strings.TrimSpace(line)
		} else if p := r.pods[now.Pod]; p != nil && p.progress != now && !r.workers[p.index].over {
			w := &r.workers[p.index]
			if now.Findings > 0 && !w.found {
				r.say("worker %d has a finding", p.index+1)
			}
			if p.progress, w.found, r.lastNews = now, w.found || now.Findings > 0, time.Now(); !p.lost {
				w.progress, w.problem = now, ""
			}
		}
	}
}

// advance begins what a running pod needs next, if anything.
func (r *run) advance(ctx context.Context, p *pod, ready bool) {
	w := &r.workers[p.index]
	until, stop := r.stopOf(w)
	switch {
	case stop && until == 0 && !p.started: // see giveUp
	case !ready && !p.loaded:
		r.step(ctx, p, func() { p.loaded = true }, func(ctx context.Context) error {
			return r.Client.Load(ctx, p.name, func(on clusters.Platform) (string, error) { return r.checker(ctx, on) })
		})
	case !ready:
	case p.progress.Ended:
		var fetched *part
		r.step(ctx, p, func() {
			w.over, w.part = true, fetched
			// The pod makes room for those that wait. If this fails, it ends with the Job.
			r.steps.Go(func() { _ = r.put(ctx, p, releaseFile, nil) })
		}, func(ctx context.Context) (err error) {
			fetched, err = r.fetch(ctx, p)
			return err
		})
	case stop && (p.until == nil || until < *p.until):
		r.step(ctx, p, func() { p.until = &until }, func(ctx context.Context) error {
			return r.put(ctx, p, stopFile, fmt.Append(nil, until))
		})
	case !p.started:
		r.step(ctx, p, func() { p.started, r.started = true, true }, func(ctx context.Context) error {
			if err := r.put(ctx, p, filesFile, r.inputs[filesFile]); err != nil {
				return err
			}
			return r.put(ctx, p, taskFile, r.inputs[taskFile])
		})
	}
}

// stopOf reports whether a worker should stop, and the last seed that it must simulate before that; 0 for none. So the
// finding of a sweep is its lowest seed that fails, as on one machine. A worker with a finding ends by itself.
func (r *run) stopOf(w *worker) (until uint64, stop bool) {
	if !r.interrupted.IsZero() || r.Task.Collect {
		return 0, !r.interrupted.IsZero()
	}
	for _, p := range r.pods {
		if p.progress.Findings > 0 && (!stop || p.progress.Seed < until) {
			until, stop = p.progress.Seed, true
		}
	}
	return until, stop && (until > 0 || !w.found)
}

// step performs a transfer in the background. One that fails is repeated after the next poll.
func (r *run) step(ctx context.Context, p *pod, succeeded func(), transfer func(context.Context) error) {
	p.busy = true
	r.steps.Go(func() {
		r.slots <- struct{}{}
		limited, cancel := context.WithTimeout(ctx, stepTimeout)
		err := transfer(limited)
		cancel()
		<-r.slots
		r.apply(ctx, func() {
			w := &r.workers[p.index]
			if p.busy = false; err == nil {
				p.errors, r.lastNews, w.problem = 0, time.Now(), ""
				succeeded()
			} else if p.errors++; !p.lost && !w.over {
				w.problem, w.over = err.Error(), p.errors >= maxStepErrors
			}
		})
	})
}

func (r *run) checker(ctx context.Context, platform clusters.Platform) (string, error) {
	once, _ := r.checkers.LoadOrStore(platform, sync.OnceValues(func() (string, error) {
		own, err := os.Executable()
		if err != nil {
			return "", err
		}
		return build.Static(ctx, own, platform)
	}))
	return once.(func() (string, error))()
}

func (r *run) put(ctx context.Context, p *pod, name string, data []byte) error {
	return r.Client.Run(ctx, bytes.NewReader(data), nil, "exec", "--stdin", "--container="+container, p.name, "--",
		kubectl.Checker, Command, "put", kubectl.Dir, name)
}

func (r *run) lose(p *pod, why string) {
	w := &r.workers[p.index]
	p.lost, w.attempts, w.problem, w.progress = true, w.attempts+1, why, Progress{}
	w.over, r.lastNews = w.attempts >= maxAttempts, time.Now()
	r.say("worker %d is lost in attempt %d of %d: %s", p.index+1, w.attempts, maxAttempts, why)
}

// giveUp ends the wait for workers that are not needed any more, or from which nothing can be expected.
func (r *run) giveUp() {
	active, stalled := make(map[int]bool), time.Since(r.lastNews) > stallTimeout
	for _, p := range r.pods {
		active[p.index] = active[p.index] || !p.lost && (p.started || p.busy && p.loaded)
		stalled = stalled && !p.busy // a transfer has its own timeout
	}
	hopeless := r.expired != "" || stalled || !r.interrupted.IsZero() && time.Since(r.interrupted) > stopTimeout
	for i := range r.workers {
		switch w := &r.workers[i]; {
		case w.over:
		case hopeless:
			w.over, w.problem = true, cmp.Or(r.expired, w.problem, r.problem, "it has stopped reporting its progress")
		case !active[i]:
			if until, stop := r.stopOf(w); stop && until == 0 {
				w.over, w.problem = true, "it was stopped before it began"
			}
		}
	}
}

func (r *run) count(is func(*worker) bool) (n int) {
	for i := range r.workers {
		if is(&r.workers[i]) {
			n++
		}
	}
	return n
}

// show prints the combined progress: on a terminal in one line that is replaced, elsewhere every ten seconds.
func (r *run) show() {
	done, findings, problem := 0, 0, ""
	for _, w := range r.workers {
		if done, findings = done+w.progress.Done, findings+w.progress.Findings; !w.over {
			problem = cmp.Or(problem, w.problem)
		}
	}
	line := fmt.Sprintf("%s: %d of %s running, %d ended; %s, %s; %s", time.Since(r.began).Truncate(time.Second),
		r.count(func(w *worker) bool { return !w.over && w.progress.Pod != "" }), reports.Plural(len(r.workers), "worker"),
		r.count(func(w *worker) bool { return w.over }), reports.Plural(done, r.Unit), reports.Plural(findings, "finding"),
		cmp.Or(problem, r.problem))
	if line = strings.TrimSuffix(strings.Join(strings.Fields(reports.Lines(line)), " "), ";"); r.Terminal {
		fmt.Fprintf(r.Out, "\r\x1b[K%.79s", line)
	} else if time.Since(cmp.Or(r.shown, r.began)) >= 10*time.Second {
		r.shown = time.Now()
		r.say("%s", line)
	}
}

// say prints a permanent line, or only erases that of the progress if the text is empty.
func (r *run) say(format string, args ...any) {
	if r.Terminal {
		fmt.Fprint(r.Out, "\r\x1b[K")
	}
	if format != "" {
		fmt.Fprintln(r.Out, reports.Lines(fmt.Sprintf(format, args...)))
	}
}
