package jobs

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestOnlyTheWorkersWithoutAFindingAreStopped(t *testing.T) {
	r := &run{Job: new(Job), pods: map[string]*pod{"a": {}, "b": {}}}
	check := func(what string, w worker, want bool) {
		if got := r.shouldStop(&w); got != want {
			t.Errorf("%s: %t", what, got)
		}
	}
	check("without a finding", worker{}, false)
	r.pods["a"].progress = Progress{Findings: 1}
	check("another one of a search", worker{}, true)
	check("the one that shrinks it", worker{found: true}, false)
	r.Task.Collect = true
	check("with --collect", worker{}, false)
}

func TestWorkersAreGivenUpOnlyWithoutNews(t *testing.T) {
	for silence, want := range map[time.Duration]string{0: "", 2 * stallTimeout: "Unschedulable"} {
		r := &run{Job: new(Job), lastNews: time.Now().Add(-silence), workers: []worker{{problem: "Unschedulable"}}}
		r.giveUp()
		if r.workers[0].isAwaited() != (want == "") || !strings.Contains(r.results().lost[0], want) {
			t.Errorf("after %s: %+v", silence, r.workers)
		}
	}
}

// withPod returns a Job of two workers, of which the first has a pod.
func withPod(stage podStage) (*run, *pod) {
	r := newRun(&Job{Task: Task{Args: []string{"explore"}, Workers: 2}, Out: io.Discard, Unit: "test"}, "", nil)
	r.pods["a"] = &pod{name: "a", stage: stage}
	return r, r.pods["a"]
}

func TestAPodGetsTheStepThatItNeedsNext(t *testing.T) {
	finding := func(r *run, _ *pod) { r.pods["b"] = &pod{index: 1, progress: Progress{Findings: 1}} }
	for name, c := range map[string]struct {
		stage  podStage
		ready  bool
		change func(*run, *pod)
		want   step
	}{
		"new":                        {stage: podEmpty, want: stepLoad},
		"between its containers":     {stage: podLoaded, want: stepNone},
		"loaded":                     {stage: podLoaded, ready: true, want: stepStart},
		"loaded without an answer":   {stage: podEmpty, ready: true, want: stepStart},
		"working":                    {stage: podStarted, ready: true, want: stepNone},
		"in a transfer":              {podLoaded, true, func(_ *run, p *pod) { p.transferring = true }, stepNone},
		"ended":                      {podStarted, true, func(_ *run, p *pod) { p.progress.Ended = true }, stepFetch},
		"working beside a finding":   {podStarted, true, finding, stepStop},
		"not needed after a finding": {podLoaded, true, finding, stepNone},
		"asked to stop":              {podStarted, true, func(r *run, p *pod) { finding(r, p); p.isStopped = true }, stepNone},
		"interrupted":                {podStarted, true, func(r *run, _ *pod) { r.interrupted = time.Now() }, stepStop},
	} {
		r, p := withPod(c.stage)
		if c.change != nil {
			c.change(r, p)
		}
		if got := r.nextStep(p, c.ready); got != c.want {
			t.Errorf("%s: step %d, want %d", name, got, c.want)
		}
	}
}

func TestAWorkerIsAbandonedOnlyAfterSeveralErrorsInARow(t *testing.T) {
	r, p := withPod(podStarted)
	broken := errors.New("connection reset")
	for _, err := range slices.Concat(slices.Repeat([]error{broken}, maxStepErrors-1), []error{nil}, slices.Repeat([]error{broken}, maxStepErrors-1)) {
		r.noteTransfer(p, err)
	}
	if !r.workers[0].isAwaited() {
		t.Fatal("a transfer that succeeded has not reset the count")
	}
	r.noteTransfer(p, broken)
	if w := r.workers[0]; w.state != workerAbandoned || w.problem != broken.Error() {
		t.Errorf("%+v", w)
	}
}

func TestALostPodStaysLostButItsFindingCounts(t *testing.T) {
	r, p := withPod(podLoaded)
	r.lose(p, "evicted")
	r.noteTransfer(p, nil)
	p.reach(podStarted)
	r.noteProgress(Progress{Pod: "a", Done: 3, Findings: 1})
	if w := r.workers[0]; p.isActive() || !w.isAwaited() || !w.found || w.progress.Done != 0 || w.problem != "evicted" {
		t.Errorf("%+v of %+v", p, w)
	}
	for range maxAttempts - 1 {
		r.lose(&pod{}, "evicted again")
	}
	if line := r.progressLine(); r.workers[0].isAwaited() || !strings.Contains(line, "0 of 2 workers running, 1 ended") {
		t.Errorf("%+v: %s", r.workers[0], line)
	}
}

func TestAFindingEndsTheWaitForWorkersThatHaveNotBegun(t *testing.T) {
	r, _ := withPod(podStarted)
	r.giveUp()
	if !r.workers[1].isAwaited() {
		t.Fatal("a worker was abandoned without a finding")
	}
	r.noteProgress(Progress{Pod: "a", Findings: 1})
	r.giveUp()
	if !r.workers[0].isAwaited() || r.workers[1].state != workerAbandoned {
		t.Errorf("%+v", r.workers)
	}
}

func TestAFindingIsNamedEvenIfItsResultIsLost(t *testing.T) {
	r, p := withPod(podStarted)
	r.noteProgress(Progress{Pod: "a", Findings: 1})
	r.noteProgress(Progress{Pod: "a", Findings: 2, Ended: true})
	for range maxStepErrors {
		r.noteTransfer(p, io.ErrUnexpectedEOF)
	}
	lost := r.results().lost
	if !strings.Contains(lost[0], "a finding, but then: unexpected EOF") || strings.Contains(lost[1], "finding") {
		t.Errorf("%q", lost)
	}
}

func TestTheLogsOfAwaitedWorkersAreReadInBatches(t *testing.T) {
	r := &run{name: "job", workers: make([]worker, logsPerCall+3)}
	r.workers[1].state = workerFetched
	const start = "capsize=true,capsize.run=job,batch.kubernetes.io/job-completion-index in ("
	got := r.logSelectors()
	if len(got) != 2 || !strings.HasPrefix(got[0], start+"0,2,3,") || got[1] != start+"33,34)" {
		t.Errorf("%q", got)
	}
}
