package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/usedkeys"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// demandKeys demands that the keys whose last requests have failed serve them again. A workload replaces such a key
// after a few timeouts, so nothing else would notice that it is stuck for good.
func (r *Run) demandKeys(ctx context.Context, workload rolling.Workload) {
	read := func(key string) workloads.Op { return workload.FinalReadsOf(key)[0] }
	// Each try has a value of its own, because a correct system may reject an element that it has already.
	write := func(key string) workloads.Op { return workload.UpdateOf(key, r.used.UnusedValue()) }
	if r.demandOfEach(ctx, histories.KeyReadable, r.used.Unreadable(), read) {
		r.demandOfEach(ctx, histories.KeyWritable, r.used.Unwritable(), write)
	}
}

// demandOfEach demands an operation on each of some keys, records the result, and reports whether the demand was met.
func (r *Run) demandOfEach(ctx context.Context, kind string, keys []usedkeys.Key, opOf func(string) workloads.Op) bool {
	if len(keys) == 0 {
		return true
	}
	p := r.newKeyProber(opOf)
	// The last key may begin at the end of one limit, and then has another one and two further rounds.
	allowed := 3 * r.longestDemand(r.probeLimit())
	for range r.Nodes {
		allowed += 3 * r.longest(r.lastTryTimeout())
	}
	limited, cancel := r.Clock.WithTimeout(ctx, allowed)
	defer cancel()
	returned, err := clock.Start(limited, r.Clock, func(ctx context.Context) error {
		defer p.callers.Close(r.Nodes...)
		return p.demandAll(ctx, kind, keys)
	}).Await(limited)
	if !returned {
		err = errNoClient
	}
	if errors.Is(err, errUndecided) && ctx.Err() == nil {
		r.Note("it is unknown whether the keys whose last requests failed serve again: %s", shortText(err))
	}
	return err == nil
}

// lastTryTimeout is generous, because a key that is only slow must not be taken for a stuck one.
func (r *Run) lastTryTimeout() time.Duration {
	return max(r.OpTimeout, r.AnswerTimeout, maxAnswerTimeout)
}

// keyProber sends operations of the workload that are not recorded. It is for one goroutine.
type keyProber struct {
	run     *Run
	opOf    func(key string) workloads.Op
	callers *clientloop.Callers
	nodes   []string        // the one that has served last comes first
	last    histories.Event // the latest completion
}

func (r *Run) newKeyProber(opOf func(string) workloads.Op) *keyProber {
	p := &keyProber{run: r, opOf: opOf, nodes: r.leaderFirst(r.Nodes)}
	loop := &clientloop.Loop{
		Open: r.loop.Open, Clock: r.Clock, OpTimeout: r.lastTryTimeout(),
		Record: func(e histories.Event) histories.Event {
			p.last = e
			return e
		},
	}
	p.callers = loop.NewCallers()
	return p
}

func (p *keyProber) demandAll(ctx context.Context, kind string, keys []usedkeys.Key) error {
	r := p.run
	began := r.History.Elapsed()
	isOver := r.beginLimit(r.probeLimit())
	for i, key := range keys {
		if isOver() {
			return fmt.Errorf("%w: the time sufficed for %d of %d keys", errUndecided, i, len(keys))
		}
		demand := histories.Event{Key: kind, Since: r.History.Elapsed()}
		if err := p.demand(ctx, key.Name); err != nil {
			r.recordProbe(demand, err)
			return err
		}
	}
	r.recordProbe(histories.Event{Key: kind, Since: began}, nil)
	return nil
}

// demand returns nil if some node serves a key within the limit. The key is blamed only if the cluster accepts another
// write both before that limit and after it, and then still does not serve the key.
func (p *keyProber) demand(ctx context.Context, key string) error {
	r := p.run
	isOver := r.beginLimit(r.probeLimit())
	for round := 0; ; round++ {
		err := p.askEachNode(ctx, key, max(r.OpTimeout, r.AnswerTimeout))
		if err == nil || errors.Is(err, errUndecided) {
			return err
		}
		isLast := isOver()
		if round == 0 || isLast {
			if err := r.demandAnyWrite(ctx, p.nodes, r.AnswerTimeout); err != nil {
				return fmt.Errorf("%w: the cluster accepts no other write either", errUndecided)
			}
		}
		if isLast {
			return p.askEachNode(ctx, key, r.lastTryTimeout())
		}
		clock.Sleep(ctx, r.Clock, probePause)
	}
}

// askEachNode asks one node after the other until one serves a key.
func (p *keyProber) askEachNode(ctx context.Context, key string, timeout time.Duration) error {
	var refusal error
	for i, node := range p.nodes {
		op := p.opOf(key)
		op.Node = node
		done, err := p.callers.Call(ctx, op, timeout, func() {})
		switch {
		case err != nil || ctx.Err() != nil || p.last.Harness:
			return errNoClient
		case done.Type == histories.OK || done.Refused || p.last.Cut:
			p.nodes = slices.Concat(p.nodes[i:], p.nodes[:i])
			return nil
		case refusal == nil:
			refusal = fmt.Errorf("each %s of %s failed, although another key could be written (%s: %.200s)", op.F, key, node,
				done.Error)
		}
	}
	return refusal
}
