// Package preload writes a large amount of data before a test, and reads a sample of it through every node afterwards.
//
// That catches bugs that need a large state, such as a snapshot that loses one of its chunks. A system that allows
// stale reads must not be accused unless a wrong answer lasts, and a slow system only gets a smaller sample. A key's
// value follows from its number, and the history has none of the writes, so the checker's memory does not grow with the
// data.
package preload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var (
	preloadKept = demands.Demand{
		Key: histories.PreloadKept, Checker: demands.Preload, Class: demands.Safety,
		Met:   "a sample of the preloaded values was intact on NODE",
		Unmet: "a preloaded value is lost or damaged on NODE",
	}
	preloadServes = demands.Demand{
		Key: histories.PreloadServes, Checker: demands.Preload, Class: demands.Liveness,
		Unmet:   "a preloaded value cannot be read from NODE",
		Excuses: demands.NeedsEveryNode,
	}
)

const (
	writerCount = 16
	// sampleSize is the number of keys that are read through each node.
	sampleSize = 256
)

// Check writes and reads the data that the plan asks for.
type Check struct {
	*probe.Env
	Answers *followers.Check
}

// Write writes all values. It fails otherwise, because a test must not begin with less data than the user has asked
// for.
func (c Check) Write(ctx context.Context) error {
	p := c.Preload
	if p.Keys == 0 {
		return nil
	}
	c.Say("preloading %s", words.Plural(int(p.Keys), "key"))
	began := c.Clock.Now()
	limited, cancel := c.Clock.WithTimeout(ctx, p.Limit)
	defer cancel()
	var taken, written atomic.Int64
	writers := c.Requests.StartClients(limited, writerCount, func(ctx context.Context, n int, sender *probe.Client) error {
		nodes := c.NodesFrom(n)
		// If only the leader accepts writes, asking the others first would waste time.
		if leader := c.Answers.OnlyServer(); leader != "" {
			nodes = c.NodesFrom(slices.Index(c.Nodes, leader))
		}
		for i := taken.Add(1) - 1; i < p.Keys; i = taken.Add(1) - 1 {
			if err := sender.Offer(ctx, nodes, c.ReadyLimit, c.Requests.Store(c.at(i))); err != nil {
				return err
			}
			written.Add(1)
		}
		return nil
	})
	defer writers.Stop()
	_, err := writers.Await(limited)
	took := words.Duration(c.Clock.Now() - began)
	switch {
	case written.Load() == p.Keys:
		c.Say("preloaded in %s", took)
		return nil
	case ctx.Err() != nil:
		// An interruption is no failure, so the run ends like any other interrupted run.
		return nil
	case limited.Err() != nil:
		err = errors.New("lower --preload, or raise --ready-limit")
	}
	return fmt.Errorf("the system accepted only %d of %d keys in %s: %w", written.Load(), p.Keys, took, err)
}

// Read reads a different sample through each node.
func (c Check) Read(ctx context.Context) { c.demandSamples(ctx, c.Answers.MustServeReads) }

// ReadAgain repeats the reads if other checks may have restarted nodes or changed the leader.
func (c Check) ReadAgain(ctx context.Context) {
	if c.MayProbe(ctx) && (c.ProbeEachNode || len(c.ProbeFaults) > 0) {
		// Those checks may have left any node a learner, which need not serve reads.
		c.demandSamples(ctx, func(string) bool { return false })
	}
}

// demandSamples reads the samples. The function mustServe says which nodes must answer by themselves.
func (c Check) demandSamples(ctx context.Context, mustServe func(node string) bool) {
	if c.Preload.Keys == 0 || c.Demands.AnyUnmet() {
		return
	}
	var total atomic.Int64
	_ = clock.Each(ctx, c.Clock, c.Nodes, func(ctx context.Context, node string) error {
		position := slices.Index(c.Nodes, node)
		nodes := c.NodesFrom(position)
		// With several Raft groups, a node need not have a replica of every key.
		if mustServe(node) && c.Groups.Count <= 1 {
			nodes = nodes[:1]
		}
		sample := c.sample(rand.New(rand.NewPCG(c.ProbeSeed, uint64(position))))
		of := probe.Subject{Node: node, Since: c.History.Elapsed()}
		right, err := c.Requests.ReadBack(ctx, nodes, sample, c.DemandLimit())
		total.Add(int64(right))
		if errors.Is(err, probe.ErrUndecided) && ctx.Err() == nil {
			c.Note("only %s were read from %s: %s", words.Plural(right, "preloaded value"), node, probe.ShortText(err))
		}
		demand := preloadKept
		if err != nil && !probe.IsWrong(err) {
			demand = preloadServes
		}
		c.Demands.Record(demand, of, err)
		return nil
	})
	c.Say("%s of preloaded keys returned the right value", words.Plural(int(total.Load()), "read"))
}

// sample returns the first value, the last value, and one value from each of many equal ranges. The ranges are in
// random order, because a slow system is asked only for the beginning of the sample.
func (c Check) sample(random *rand.Rand) []probe.Value {
	parts := min(c.Preload.Keys, sampleSize)
	values := []probe.Value{c.at(0), c.at(c.Preload.Keys - 1)}
	for _, part := range random.Perm(int(parts)) {
		from := int64(part) * c.Preload.Keys / parts
		to := int64(part+1) * c.Preload.Keys / parts
		values = append(values, c.at(from+random.Int64N(to-from)))
	}
	return values
}

func (c Check) at(i int64) probe.Value {
	return probe.Value{Key: fmt.Sprint("capsize-load-", i), Number: i + 1, Size: c.Preload.ValueSize}
}
