package jobs

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/progress"
)

// This file has what the checker knows of a Job, and the decisions that follow from it. None of them calls Kubernetes.

// run is a Job in progress. Only the goroutine of follow changes it: transfers send their effects to done.
type run struct {
	*Job
	name  string
	dir   string            // for the results of the workers, until they are joined
	named map[string]string // the files of the task: see [Job.namedFiles]

	workers []worker
	pods    map[string]*pod

	checkers sync.Map // for each platform, a function that returns the path of a static checker
	packed   sync.Map // likewise, one that returns the inputs of a worker
	steps    sync.WaitGroup
	slots    chan struct{} // has an element for each transfer in progress
	done     chan func()

	began       time.Time
	lastNews    time.Time // from any worker
	line        progress.Line
	shown       time.Time // when the progress was last printed
	interrupted time.Time // zero until Ctrl-C
	problem     string    // the latest one of the Job as a whole
	expired     string    // why the lease cannot be renewed any more
	anyStarted  bool      // a pod has got its task
}

func newRun(j *Job, dir string, named map[string]string) *run {
	return &run{
		line: progress.Line{Out: j.Out, Terminal: j.Terminal},
		Job:  j, name: "capsize-" + j.Task.Args[0] + "-" + strings.ToLower(rand.Text()[:8]), dir: dir, named: named,
		workers: make([]worker, j.Task.Workers), pods: make(map[string]*pod),
		slots: make(chan struct{}, maxTransfers), done: make(chan func()),
		began: time.Now(), lastNews: time.Now(),
	}
}

// worker is one index of the Job. Kubernetes starts another pod for it when one is lost.
type worker struct {
	state    workerState
	part     *part    // its result, once it is fetched
	progress Progress // of its latest pod
	found    bool     // one of its pods has reported a finding
	attempts int      // pods that were lost
	problem  string   // the latest reason why it has no result
}

// workerState says whether the checker still waits for a worker. It leaves workerAwaited once, and never returns.
type workerState int

const (
	workerAwaited   workerState = iota
	workerFetched               // its result is on this machine
	workerAbandoned             // no result is expected any more
)

func (w *worker) isAwaited() bool { return w.state == workerAwaited }

func (w *worker) abandon(why string) {
	w.state = workerAbandoned
	w.problem = why
}

// pod is one attempt of a worker.
type pod struct {
	name         string
	index        int // of its worker
	stage        podStage
	platform     clusters.Platform // known once it was loaded
	transferring bool              // a pod has one transfer at a time
	errors       int               // transfers in a row that have failed
	isStopped    bool              // it has got the request to stop
	progress     Progress
}

// podStage is how far a pod has got. It only increases, so a transfer that ends late cannot revive a lost pod.
type podStage int

const (
	podEmpty   podStage = iota // its init container waits for the checker
	podLoaded                  // it has the checker, and waits for its task
	podStarted                 // it has its task
	podLost                    // it has failed, was evicted or has disappeared
)

func (p *pod) reach(stage podStage) { p.stage = max(p.stage, stage) }

// isActive reports whether the pod works on its task, or is getting it.
func (p *pod) isActive() bool {
	return p.stage == podStarted || p.stage == podLoaded && p.transferring
}

// step is a transfer to or from a pod.
type step int

const (
	stepNone  step = iota
	stepLoad       // send the checker
	stepStart      // send the files and the task
	stepStop       // ask it to stop
	stepFetch      // get the results
)

// nextStep returns what a running pod needs next. The pod is ready if its init container has ended.
func (r *run) nextStep(p *pod, ready bool) step {
	stop := r.shouldStop(&r.workers[p.index])
	switch {
	case p.transferring:
		return stepNone
	case stop && p.stage < podStarted: // giveUp abandons its worker
		return stepNone
	case !ready && p.stage == podEmpty:
		return stepLoad
	case !ready:
		return stepNone
	case p.progress.Ended:
		return stepFetch
	case stop && !p.isStopped:
		return stepStop
	case p.stage < podStarted:
		return stepStart
	}
	return stepNone
}

// shouldStop reports whether a worker is not needed any more. A worker with a finding ends by itself.
func (r *run) shouldStop(w *worker) bool {
	if !r.interrupted.IsZero() {
		return true
	}
	if r.Task.Collect || w.found {
		return false
	}
	for _, p := range r.pods {
		if p.progress.Findings > 0 {
			return true
		}
	}
	return false
}

// noteProgress records the latest line of a pod's log.
func (r *run) noteProgress(now Progress) {
	p := r.pods[now.Pod]
	if p == nil || p.progress == now {
		return
	}
	w := &r.workers[p.index]
	if !w.isAwaited() {
		return
	}
	p.progress = now
	r.lastNews = time.Now()
	if now.Findings > 0 && !w.found {
		w.found = true
		r.say("worker %d has a finding", p.index+1)
	}
	if p.stage != podLost {
		w.progress = now
		w.problem = ""
	}
}

// noteTransfer records how a transfer has ended. One that has failed is repeated after the next poll.
func (r *run) noteTransfer(p *pod, err error) {
	w := &r.workers[p.index]
	p.transferring = false
	if err == nil {
		p.errors = 0
		r.lastNews = time.Now()
	} else {
		p.errors++
	}
	switch {
	case p.stage == podLost || !w.isAwaited(): // the worker has a better reason
	case err == nil:
		w.problem = ""
	case p.errors < maxStepErrors:
		w.problem = err.Error()
	default:
		w.abandon(err.Error())
	}
}

// lose records that a pod has ended without its result.
func (r *run) lose(p *pod, why string) {
	p.reach(podLost)
	r.lastNews = time.Now()
	w := &r.workers[p.index]
	w.attempts++
	w.problem = why
	w.progress = Progress{}
	if w.attempts >= maxAttempts {
		w.abandon(why)
	}
	r.say("worker %d is lost in attempt %d of %d: %s", p.index+1, w.attempts, maxAttempts, why)
}

// giveUp ends the wait for workers that are not needed any more, or from which nothing can be expected.
func (r *run) giveUp() {
	active := make(map[int]bool)
	for _, p := range r.pods {
		if p.isActive() {
			active[p.index] = true
		}
	}
	hopeless := r.isHopeless()
	for i := range r.workers {
		w := &r.workers[i]
		switch {
		case !w.isAwaited():
		case hopeless:
			w.abandon(cmp.Or(r.expired, w.problem, r.problem, "it has stopped reporting its progress"))
		case !active[i] && r.shouldStop(w):
			w.abandon("it was stopped before it began")
		}
	}
}

// isHopeless reports whether no further result can be expected from any worker.
func (r *run) isHopeless() bool {
	if r.expired != "" || !r.interrupted.IsZero() && time.Since(r.interrupted) > stopTimeout {
		return true
	}
	for _, p := range r.pods {
		if p.transferring { // a transfer has its own timeout
			return false
		}
	}
	return time.Since(r.lastNews) > stallTimeout
}

func (r *run) awaitsWorkers() bool {
	return slices.ContainsFunc(r.workers, func(w worker) bool { return w.isAwaited() })
}
