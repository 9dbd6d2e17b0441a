package phases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// Preload is the state with which a test begins. A key's value follows from its number, and the history has none of the
// writes, so the memory of the checker does not depend on the amount.
type Preload struct {
	Keys      int64
	ValueSize int           // 0: the values are plain integers
	Limit     time.Duration // for all writes
}

const (
	preloadWriters = 16
	preloadSample  = 256 // keys for each node
)

func (p Preload) at(i int64) stored {
	return stored{key: fmt.Sprint("capsize-load-", i), value: i + 1, size: p.ValueSize}
}

// sample returns the first value, the last one, and one of each equal part of all. They are in random order, because a
// slow system is asked only for the first ones.
func (p Preload) sample(random *rand.Rand) []stored {
	parts := min(p.Keys, preloadSample)
	values := []stored{p.at(0), p.at(p.Keys - 1)}
	for _, part := range random.Perm(int(parts)) {
		from := int64(part) * p.Keys / parts
		to := int64(part+1) * p.Keys / parts
		values = append(values, p.at(from+random.Int64N(to-from)))
	}
	return values
}

// preload writes the values. A test does not begin with less than it has asked for.
func (r *Run) preload(ctx context.Context) error {
	p := r.Preload
	if p.Keys == 0 {
		return nil
	}
	r.Say("preloading %s", words.Plural(int(p.Keys), "key"))
	began := r.Clock.Now()
	limited, cancel := r.Clock.WithTimeout(ctx, p.Limit)
	defer cancel()
	var taken, written atomic.Int64
	writers := clock.NewGroup(limited, r.Clock)
	defer writers.Stop()
	for position := range preloadWriters {
		writers.Go(func(ctx context.Context) error {
			w := r.newWriter()
			defer w.open.Close()
			nodes := r.nodesFrom(position)
			if _, leader := r.followers.result(); leader != "" { // the others refuse writes
				nodes = r.nodesFrom(slices.Index(r.Nodes, leader))
			}
			for i := taken.Add(1) - 1; i < p.Keys; i = taken.Add(1) - 1 {
				if err := w.offer(ctx, nodes, r.ReadyLimit, r.storeOf(p.at(i))); err != nil {
					return err
				}
				written.Add(1)
			}
			return nil
		})
	}
	_, err := writers.Await(limited)
	took := words.Duration(r.Clock.Now() - began)
	switch {
	case written.Load() == p.Keys:
		r.Say("preloaded in %s", took)
		return nil
	case ctx.Err() != nil: // the run ends as any other that is interrupted
		return nil
	case limited.Err() != nil:
		err = errors.New("lower --preload, or raise --ready-limit")
	}
	return fmt.Errorf("the system accepted only %d of %d keys in %s: %w", written.Load(), p.Keys, took, err)
}

// demandPreload reads another sample through each node. mustServe says which nodes must answer it themselves.
func (r *Run) demandPreload(ctx context.Context, mustServe func(node string) bool) {
	if r.Preload.Keys == 0 || r.hasUnmetDemand.Load() {
		return
	}
	var total atomic.Int64
	_ = clock.Each(ctx, r.Clock, r.Nodes, func(ctx context.Context, node string) error { // it returns nil
		position := slices.Index(r.Nodes, node)
		nodes := r.nodesFrom(position)
		if mustServe(node) && r.Groups.Count <= 1 { // a node need not have every group
			nodes = nodes[:1]
		}
		sample := r.Preload.sample(rand.New(rand.NewPCG(r.ProbeSeed, uint64(position))))
		demand := histories.Event{Key: histories.PreloadKept, Node: node, Since: r.History.Elapsed()}
		right, err := r.readBack(ctx, nodes, sample, r.probeLimit())
		total.Add(int64(right))
		if errors.Is(err, errUndecided) && ctx.Err() == nil {
			r.Note("only %s were read from %s: %s", words.Plural(right, "preloaded value"), node, shortText(err))
		}
		if err != nil && !isWrong(err) {
			demand.Key = histories.PreloadServes
		}
		r.recordProbe(demand, err)
		return nil
	})
	r.Say("%s of preloaded keys returned the right value", words.Plural(int(total.Load()), "read"))
}

// demandPreloadAgain repeats the reads if the probes may have restarted nodes or changed the leader.
func (r *Run) demandPreloadAgain(ctx context.Context) {
	if r.mayProbe(ctx) && (r.ProbeEachNode || len(r.ProbeFaults) > 0) {
		r.demandPreload(ctx, func(string) bool { return false }) // a probe may have left a learner
	}
}
