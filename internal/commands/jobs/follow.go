package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
)

// indexKey is both a label and an annotation of the pods of an Indexed Job.
const indexKey = "batch.kubernetes.io/job-completion-index"

// follow serves the pods until no worker is awaited any more.
func (r *run) follow(interrupt context.Context) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(interrupt))
	defer r.steps.Wait()
	defer cancel()
	r.steps.Go(func() { r.renew(ctx) })
	next := time.After(0)
	for r.awaitsWorkers() {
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
			// A short Job is answered quickly, and a long one spares the API server.
			next = time.After(min(time.Second/2+time.Since(r.began)/60, 5*time.Second))
		}
	}
	return nil
}

// renew keeps moving the deadline of the Job, so that Kubernetes ends and removes it if this process is killed.
func (r *run) renew(ctx context.Context) {
	for wait.Sleep(ctx, renewal) {
		deadline := time.Since(r.began) + lease
		patch := fmt.Sprintf(`--patch={"spec":{"activeDeadlineSeconds":%.0f}}`, deadline.Seconds())
		limited, cancel := context.WithTimeout(ctx, lease/4)
		err := r.Client.Run(limited, nil, nil, "patch", "job", r.name, "--type=merge", patch)
		cancel()
		if reason := kubectl.Reason(err); reason == "NotFound" || reason == "Forbidden" {
			r.apply(ctx, func() { r.expired = err.Error() })
		}
	}
}

// poll reads the state of all pods, and begins the next step of each. It returns an error only if waiting cannot help.
func (r *run) poll(ctx context.Context) error {
	listed, err := r.Client.Pods(ctx, kubectl.Selector(r.name))
	if kubectl.Reason(err) == "Forbidden" {
		return fmt.Errorf("list the pods of the Job: %w", err)
	}
	if err != nil {
		r.problem = err.Error()
		return nil
	}
	r.problem = ""
	r.readProgress(ctx)
	exists := make(map[string]bool)
	for _, state := range listed {
		exists[state.Metadata.Name] = true
		if err := r.serve(ctx, state); err != nil {
			return err
		}
	}
	for name, p := range r.pods {
		if !exists[name] && p.stage != podLost && r.workers[p.index].isAwaited() {
			r.lose(p, "pod "+name+" has disappeared")
		}
	}
	if len(r.pods) == 0 && time.Since(r.began) > renewal {
		r.problem = r.whyNoPod(ctx)
	}
	return nil
}

// serve reacts to the state of one pod.
func (r *run) serve(ctx context.Context, state kubectl.Pod) error {
	p := r.podOf(state)
	if p == nil {
		return nil
	}
	w := &r.workers[p.index]
	err := state.Err()
	_, lacksImage := errors.AsType[*kubectl.ImageError](err)
	switch {
	case !w.isAwaited() || p.stage == podLost:
	case lacksImage && !r.anyStarted: // its name is probably wrong
		return err
	case lacksImage:
		w.problem = err.Error()
	case err != nil:
		r.lose(p, err.Error())
	case !state.Runs(kubectl.LoaderName) && !state.Runs(container):
		w.problem = "pod " + p.name + " is " + state.State()
	default:
		r.begin(ctx, p, r.nextStep(p, state.Runs(container)))
	}
	return nil
}

// podOf returns the record of a pod, which it adds if necessary; nil if the pod belongs to no worker.
func (r *run) podOf(state kubectl.Pod) *pod {
	index, err := strconv.Atoi(state.Metadata.Annotations[indexKey])
	if err != nil || index < 0 || index >= len(r.workers) {
		return nil
	}
	name := state.Metadata.Name
	if r.pods[name] == nil {
		r.pods[name] = &pod{name: name, index: index}
	}
	return r.pods[name]
}

// whyNoPod returns the latest event of a Job without pods, such as an exceeded quota.
func (r *run) whyNoPod(ctx context.Context) string {
	var events struct{ Items []struct{ Message string } }
	_ = r.Client.Get(ctx, &events, "events", "--field-selector=involvedObject.name="+r.name) // a role may forbid it
	if len(events.Items) == 0 {
		return "the Job has no pod"
	}
	return "the Job has no pod: " + events.Items[len(events.Items)-1].Message
}

// readProgress reads the last line of the log of each worker that is awaited.
func (r *run) readProgress(ctx context.Context) {
	if !r.anyStarted {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	selectors := r.logSelectors()
	logs := make([]bytes.Buffer, len(selectors))
	var calls errgroup.Group
	calls.SetLimit(maxLogCalls)
	for i, selector := range selectors {
		calls.Go(func() error {
			return r.Client.Run(ctx, nil, &logs[i], "logs", "--selector="+selector, "--container="+container, "--tail=1",
				"--limit-bytes=4096", "--ignore-errors")
		})
	}
	if err := calls.Wait(); err != nil {
		r.problem = err.Error()
	}
	for i := range logs {
		r.noteLogs(logs[i].String())
	}
}

// logSelectors divides the pods of the workers that are awaited among calls of kubectl.
func (r *run) logSelectors() (selectors []string) {
	var awaited []string
	for i := range r.workers {
		if r.workers[i].isAwaited() {
			awaited = append(awaited, strconv.Itoa(i))
		}
	}
	for batch := range slices.Chunk(awaited, logsPerCall) {
		selectors = append(selectors,
			fmt.Sprintf("%s,%s in (%s)", kubectl.Selector(r.name), indexKey, strings.Join(batch, ",")))
	}
	return selectors
}

// noteLogs records the progress in the output of kubectl logs.
func (r *run) noteLogs(text string) {
	for line := range strings.Lines(text) {
		var now Progress
		if err := json.Unmarshal([]byte(line), &now); err != nil { // kubectl prints its errors here
			r.problem = strings.TrimSpace(line)
			continue
		}
		r.noteProgress(now)
	}
}

// show prints the combined progress: on a terminal in one line that is replaced, elsewhere every ten seconds.
func (r *run) show() {
	if r.Terminal || time.Since(cmp.Or(r.shown, r.began)) >= 10*time.Second {
		r.shown = time.Now()
		r.line.Show(r.progressLine())
	}
}

func (r *run) progressLine() string {
	var done, findings, running, ended int
	problem := ""
	for _, w := range r.workers {
		done += w.progress.Done
		findings += w.progress.Findings
		if !w.isAwaited() {
			ended++
			continue
		}
		if w.progress.Pod != "" {
			running++
		}
		problem = cmp.Or(problem, w.problem)
	}
	line := fmt.Sprintf("%s: %d of %s running, %d ended; %s, %s", time.Since(r.began).Truncate(time.Second), running,
		words.Plural(len(r.workers), "worker"), ended, words.Plural(done, r.Unit), words.Plural(findings, "finding"))
	if problem := cmp.Or(problem, r.problem); problem != "" {
		line += "; " + words.OneLine(mask.Lines(problem))
	}
	return line
}

// say prints a permanent line.
func (r *run) say(format string, args ...any) {
	r.line.Say(mask.Lines(fmt.Sprintf(format, args...)))
}
