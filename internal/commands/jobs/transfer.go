package jobs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/reports"
)

// begin starts a step of a pod in the background.
func (r *run) begin(ctx context.Context, p *pod, next step) {
	w := &r.workers[p.index]
	switch next {
	case stepNone:
	case stepLoad:
		load := func(ctx context.Context) error {
			return r.Client.Load(ctx, p.name, func(on clusters.Platform) (string, error) {
				p.platform = on // only transfers use it, and a pod has one at a time
				return r.checker(ctx, on)
			})
		}
		r.transfer(ctx, p, load, func() { p.reach(podLoaded) })
	case stepStart:
		p.reach(podLoaded) // also if the answer to stepLoad was lost
		r.transfer(ctx, p, func(ctx context.Context) error { return r.putTask(ctx, p) }, func() {
			p.reach(podStarted)
			r.anyStarted = true
		})
	case stepStop:
		stop := func(ctx context.Context) error { return r.put(ctx, p, stopFile, nil) }
		r.transfer(ctx, p, stop, func() { p.isStopped = true })
	case stepFetch:
		var fetched *part
		fetch := func(ctx context.Context) (err error) {
			fetched, err = r.fetch(ctx, p)
			return err
		}
		r.transfer(ctx, p, fetch, func() {
			w.state = workerFetched
			w.part = fetched
			// The pod makes room for those that wait. If this fails, it ends with the Job.
			r.steps.Go(func() { _ = r.put(ctx, p, releaseFile, nil) })
		})
	}
}

// transfer calls do in the background, and then succeeded in the goroutine of follow, unless do has failed.
func (r *run) transfer(ctx context.Context, p *pod, do func(context.Context) error, succeeded func()) {
	p.transferring = true
	r.steps.Go(func() {
		r.slots <- struct{}{}
		limited, cancel := context.WithTimeout(ctx, stepTimeout)
		err := do(limited)
		cancel()
		<-r.slots
		r.apply(ctx, func() {
			r.noteTransfer(p, err)
			if err == nil {
				succeeded()
			}
		})
	})
}

// apply lets the goroutine of follow call a function.
func (r *run) apply(ctx context.Context, effect func()) {
	select {
	case r.done <- effect:
	case <-ctx.Done():
	}
}

// checker returns the path of a checker that runs on a platform. It is built only once.
func (r *run) checker(ctx context.Context, platform clusters.Platform) (string, error) {
	once, _ := r.checkers.LoadOrStore(platform, sync.OnceValues(func() (string, error) {
		own, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("find the program of the checker: %w", err)
		}
		return build.Static(ctx, own, platform)
	}))
	return once.(func() (string, error))()
}

// inputsFor returns the files that a worker on a platform waits for, by name. They are packed only once.
func (r *run) inputsFor(ctx context.Context, platform clusters.Platform) (map[string][]byte, error) {
	once, _ := r.packed.LoadOrStore(platform, sync.OnceValues(func() (map[string][]byte, error) {
		named, err := r.forPlatform(ctx, r.named, platform)
		if err != nil {
			return nil, err
		}
		return r.inputs(named)
	}))
	return once.(func() (map[string][]byte, error))()
}

// put writes a file to the control directory of a pod.
func (r *run) put(ctx context.Context, p *pod, name string, data []byte) error {
	return r.Client.Run(ctx, bytes.NewReader(data), nil, "exec", "--stdin", "--container="+container, p.name, "--",
		kubectl.Checker, Command, "put", kubectl.Dir, name)
}

// putTask sends the task after its files, because the worker begins when it has the task.
func (r *run) putTask(ctx context.Context, p *pod) error {
	inputs, err := r.inputsFor(ctx, p.platform)
	if err != nil {
		return fmt.Errorf("choose the files for pod %s: %w", p.name, err)
	}
	for _, name := range []string{filesFile, taskFile} {
		if err := r.put(ctx, p, name, inputs[name]); err != nil {
			return fmt.Errorf("send %s to pod %s: %w", name, p.name, err)
		}
	}
	return nil
}

// fetch copies the results of a pod to a new directory.
func (r *run) fetch(ctx context.Context, from *pod) (*part, error) {
	dir, err := os.MkdirTemp(r.dir, "")
	if err != nil {
		return nil, fmt.Errorf("fetch the results of pod %s: %w", from.name, err)
	}
	p := &part{dir: dir, adopted: make(map[string]*reports.Run)}
	if err = r.download(ctx, from, dir); err == nil {
		err = p.readResult()
	}
	if err != nil {
		_ = os.RemoveAll(dir) // it is removed with r.dir otherwise
		return nil, fmt.Errorf("fetch the results of pod %s: %w", from.name, err)
	}
	return p, nil
}

// download unpacks the runs of a pod. It keeps the input of the sender open until it has them all: see [sendRuns].
func (r *run) download(ctx context.Context, from *pod, dir string) error {
	input, hold, err := os.Pipe() // unlike io.Pipe it needs no goroutine, for which a failed kubectl would wait
	if err != nil {
		return err
	}
	defer func() { _ = hold.Close() }() // nothing was written
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, sink := io.Pipe()
	defer func() { _ = archive.Close() }() // always nil
	r.steps.Go(func() {
		err := r.Client.Run(ctx, input, sink, "exec", "--stdin", "--container="+container, from.name, "--",
			kubectl.Checker, Command, "get", kubectl.Dir)
		_ = input.Close()            // only read
		_ = sink.CloseWithError(err) // always nil
	})
	return unpack(archive, dir, resultLimits)
}
