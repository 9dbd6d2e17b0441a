package checks

// This file writes a large amount of data before a test, and reads all of it through every node afterwards.
//
// That catches bugs that need a large state, such as a snapshot that loses one of its chunks. A system that allows
// stale reads must not be accused unless a wrong answer lasts. A key's value follows from its number, and the history
// has none of the writes and reads, so the checker's memory does not grow with the data.

import (
	"context"
	"errors"
	"fmt"
	"iter"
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
		Met:   "the preloaded values that were read were intact on NODE",
		Unmet: "a preloaded value is lost or damaged on NODE",
	}
	preloadServes = demands.Demand{
		Key: histories.PreloadServes, Checker: demands.Preload, Class: demands.Liveness,
		Unmet:   "a preloaded value cannot be read from NODE",
		Excuses: demands.NeedsEveryNode,
	}
)

// clientCount is the number of clients that write the values, and about the number that read them.
const clientCount = 16

// Preload writes and reads the data that the plan asks for.
type Preload struct {
	*probe.Env
	Answers *followers.Check
}

// Write writes all values. It fails otherwise, because a test must not begin with less data than the user has asked
// for.
func (c Preload) Write(ctx context.Context) error {
	p := c.Preload
	if p.Keys == 0 {
		return nil
	}
	c.Say("preloading %s", words.Plural(int(p.Keys), "key"))
	began := c.Clock.Now()
	limited, cancel := context.WithTimeout(ctx, p.Limit)
	defer cancel()
	var taken, written atomic.Int64
	writers := c.Requests.StartClients(limited, clientCount, func(ctx context.Context, n int, sender *probe.Client) error {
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

// Read reads all values through each node.
func (c Preload) Read(ctx context.Context) { c.demandAll(ctx, c.Answers.MustServeReads) }

// ReadAgain repeats the reads if other checks may have restarted nodes or changed the leader.
func (c Preload) ReadAgain(ctx context.Context) {
	if c.MayProbe(ctx) && (c.ProbeEachNode || len(c.ProbeFaults) > 0) {
		// Those checks may have left any node a learner, which need not serve reads.
		c.demandAll(ctx, func(string) bool { return false })
	}
}

// demandAll reads the values. The function mustServe says which nodes must answer by themselves.
func (c Preload) demandAll(ctx context.Context, mustServe func(node string) bool) {
	if c.Preload.Keys == 0 || !c.MayBeValid() {
		return
	}
	if !c.MayProbe(ctx) {
		c.LeaveUnchecked("the run ended before the preloaded values were read")
		return
	}
	began := c.Clock.Now()
	var total atomic.Int64
	_ = clock.Each(ctx, c.Clock, c.Nodes, func(ctx context.Context, node string) error {
		nodes := c.NodesFrom(slices.Index(c.Nodes, node))
		// With several Raft groups, a node need not have a replica of every key.
		if mustServe(node) && c.Groups.Count <= 1 {
			nodes = nodes[:1]
		}
		of := probe.Subject{Node: node, Since: c.History.Elapsed()}
		right, err := c.readThrough(ctx, nodes)
		total.Add(right)
		if errors.Is(err, probe.ErrUndecided) {
			c.LeaveUnchecked("only %d of %d preloaded values were read from %s: %v", right, c.Preload.Keys, node, err)
		}
		demand := preloadKept
		if err != nil && !probe.IsWrong(err) {
			demand = preloadServes
		}
		c.Demands.Record(demand, of, err)
		return nil
	})
	c.Say("%s of preloaded keys returned the right value in %s", words.Plural(int(total.Load()), "read"),
		words.Duration(c.Clock.Now()-began))
}

// readThrough reads each value from the first of the nodes that answers. It returns how many were right, and the first
// error, which ends the reads.
func (c Preload) readThrough(ctx context.Context, nodes []string) (int64, error) {
	clients := min(c.Preload.Keys, int64(max(1, clientCount/len(c.Nodes))))
	var total atomic.Int64
	readers := clock.NewGroup(ctx, c.Clock)
	defer readers.Stop()
	for first := range clients {
		readers.Go(func(ctx context.Context) error {
			right, err := c.Requests.ReadBack(ctx, nodes, c.every(clients, first), c.DemandLimit())
			total.Add(int64(right))
			return err
		})
	}
	_, err := readers.Await(context.Background())
	return total.Load(), err
}

// every returns every n-th value from the first one on.
func (c Preload) every(n, first int64) iter.Seq[probe.Value] {
	return func(yield func(probe.Value) bool) {
		for i := first; i < c.Preload.Keys; i += n {
			if !yield(c.at(i)) {
				return
			}
		}
	}
}

func (c Preload) at(i int64) probe.Value {
	return probe.Value{Key: fmt.Sprint("capsize-load-", i), Number: i + 1, Size: c.Preload.ValueSize}
}
