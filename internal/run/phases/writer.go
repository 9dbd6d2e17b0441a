package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
)

// probePause is the time between two tries of a demand.
const probePause = 50 * time.Millisecond

// errUndecided means that a demand could not be made, for a reason that is no evidence against the system.
var errUndecided = errors.New("the probe is incomplete")

var errNoClient = fmt.Errorf("%w: a client did not start or did not return", errUndecided)

// attempt tries to write once.
type attempt func(context.Context, systems.KV) error

// writeOf returns the write of a value. A client whose probe is another request sends that instead.
func (r *Run) writeOf(value int64) attempt {
	return func(ctx context.Context, client systems.KV) error {
		if probe := systems.ClientCapabilitiesOf(client).Probe; probe != nil {
			return probe(ctx)
		}
		_, err := r.marks.Write(ctx, client, keyscan.ReadyKey, r.marks.Unused(value))
		return err
	}
}

// writer repeats writes outside of the workload. It keeps its clients from one write to the next, and is for one
// goroutine.
type writer struct {
	run     *Run
	open    clients.Clients
	timeout time.Duration // of the next try
}

func (r *Run) newWriter() *writer {
	open := clients.Clients{System: r.adapterFor(r.starts.Begin), Cluster: r.Hosts, Pinned: true}
	return &writer{run: r, open: open, timeout: r.AnswerTimeout}
}

// offer asks one node after the other until one accepts a write or the limit is over. It returns the last error.
func (w *writer) offer(ctx context.Context, nodes []string, limit time.Duration, write attempt) error {
	r := w.run
	isOver := r.beginLimit(limit)
	w.timeout = r.AnswerTimeout
	for tries := 1; ; tries++ {
		err := w.ask(ctx, nodes[(tries-1)%len(nodes)], write)
		if err == nil || errors.Is(err, errUndecided) || isOver() {
			return err
		}
		_, follows := errors.AsType[*histories.NotLeader](err)
		if follows && tries%len(nodes) != 0 {
			continue // another node probably accepts it at once
		}
		clock.Sleep(ctx, r.Clock, probePause)
	}
}

// demand is like offer, but its error is evidence. So after the limit every node is asked once more, because an earlier
// try may have waited for a leader that is gone. The error has the last answer of each.
func (w *writer) demand(ctx context.Context, nodes []string, limit time.Duration, write attempt) error {
	err := w.offer(ctx, nodes, limit, write)
	if err == nil || errors.Is(err, errUndecided) {
		return err
	}
	var mu sync.Mutex
	var refusals []string
	var undecided error
	err = clock.Each(ctx, w.run.Clock, nodes, func(ctx context.Context, node string) error {
		last := w.run.newWriter()
		defer last.open.Close()
		last.timeout = w.timeout
		err := last.ask(ctx, node, write)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			return errAccepted // this ends the other tries
		case errors.Is(err, errUndecided):
			undecided = err
		case errors.Is(err, startup.ErrUnfinished):
			undecided = errNoClient
		default:
			refusals = append(refusals, fmt.Sprintf("%.200s", node+": "+shortText(err)))
		}
		return nil
	})
	switch {
	case errors.Is(err, errAccepted):
		return nil
	case undecided != nil:
		return undecided
	}
	slices.Sort(refusals)
	return errors.New(strings.Join(refusals, "; "))
}

var errAccepted = errors.New("a node has accepted the write")

// ask tries a write once.
func (w *writer) ask(ctx context.Context, node string, write attempt) error {
	client, err := w.open.Of(node)
	if err != nil {
		return errNoClient
	}
	err = w.run.try(ctx, &w.timeout, func(ctx context.Context) error { return write(ctx, client.KV) })
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return errUndecided
	case errors.Is(err, errors.ErrUnsupported):
		return fmt.Errorf("%w: %w", errUndecided, err)
	case errors.Is(err, errNoAnswer):
		w.open.Close() // a late answer must not be taken for that of the next request
	}
	return err
}

// longestDemand returns how long [writer.demand] can take if its clients honor their contexts.
func (r *Run) longestDemand(limit time.Duration) time.Duration {
	return r.longest(limit) + 2*max(r.AnswerTimeout, maxAnswerTimeout) + ReturnLimit
}

// demandAnyWrite returns nil if one of the nodes accepts a write within the limit.
func (r *Run) demandAnyWrite(ctx context.Context, nodes []string, limit time.Duration) error {
	return r.demandAny(ctx, nodes, limit, r.writeOf(1))
}

// demandAny returns nil if an attempt succeeds on one of the nodes within the limit.
func (r *Run) demandAny(ctx context.Context, nodes []string, limit time.Duration, request attempt) error {
	ctx, cancel := r.Clock.WithTimeout(ctx, r.longestDemand(limit))
	defer cancel()
	returned, err := clock.Start(ctx, r.Clock, func(ctx context.Context) error {
		w := r.newWriter()
		defer w.open.Close()
		return w.demand(ctx, nodes, limit, request)
	}).Await(ctx)
	if !returned {
		return errNoClient
	}
	return err
}
