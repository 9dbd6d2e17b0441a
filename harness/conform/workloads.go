package conform

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

const workloadOperations = 60

// ofWorkload is the guarantee for the operations of a workload.
func ofWorkload(w workloads.Workload) guarantee {
	if w.Name() == "watch" {
		return ofWatches(w)
	}
	test := func(ctx context.Context, b *bench) (Outcome, string) { return b.performWorkload(ctx, w) }
	return guarantee{w.Name(), "operations of the workload, one after the other, return what its checkers accept", test}
}

// performWorkload performs operations one after the other, at all nodes in turn. Without concurrency and faults, a
// violation is a mistake of the adapter.
func (b *bench) performWorkload(ctx context.Context, w workloads.Workload) (Outcome, string) {
	s := sequence{workload: w, started: time.Now(), errors: make(map[string]error)}
	for _, node := range b.Cluster.Nodes() {
		c, err := openLeaderClient(b.System, b.Cluster, node)
		if err != nil {
			return result(Broken, "open a client of %s: %v", node, err)
		}
		defer func() { _ = c.Close() }() // nothing is lost with a connection
		s.clients = append(s.clients, c)
	}
	g := w.NewGenerator(1, 1)
	for len(s.events) < 2*workloadOperations && time.Since(s.started) < retryLimit {
		op, performs := g.Next(workloads.Moment{Now: time.Since(s.started), Process: s.process}).Op()
		if !performs {
			break // a single client has nothing more to do
		}
		g.Completed(s.perform(ctx, op))
	}
	for _, op := range g.Final() {
		s.perform(ctx, op)
	}
	for _, f := range slices.Sorted(maps.Keys(s.errors)) {
		if err := s.errors[f]; err != nil {
			return result(Broken, "no %s succeeded without any fault: %v", f, err)
		}
	}
	judges := w.Checkers(checkers.Limits{Timeout: retryLimit})
	for _, r := range checkers.JudgeAll(ctx, &checkers.Run{History: s.events}, judges) {
		if r.Verdict == checkers.Invalid {
			return result(Broken, "without any fault: %s", r.Summary)
		}
	}
	return result(Kept, "%d operations: %s", len(s.events)/2, strings.Join(slices.Sorted(maps.Keys(s.errors)), ", "))
}

// sequence is a history of one operation after the other.
type sequence struct {
	workload workloads.Workload
	clients  []*leaderClient
	process  int
	started  time.Time
	events   []histories.Event
	errors   map[string]error // by operation: why it failed; nil if it has ever succeeded
}

func (s *sequence) perform(ctx context.Context, op workloads.Op) histories.Operation {
	c := s.clients[len(s.events)/2%len(s.clients)]
	invoke := s.record(histories.Event{
		Process: s.process, F: op.F, Key: op.Key, Value: op.Value, Node: c.Home, Stale: op.Stale, Final: op.Final,
	})
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	reply, err := c.ask(ctx, func(kv systems.KV) (histories.Reply, error) {
		return workloads.PerformWith(ctx, s.workload, kv, op)
	})
	if before, tried := s.errors[op.F]; !tried || before != nil {
		s.errors[op.F] = err
	}
	done := s.record(histories.Completion(invoke, reply, err))
	if done.Type == histories.Info {
		s.process++
	}
	return histories.OperationOf(invoke, done)
}

func (s *sequence) record(e histories.Event) histories.Event {
	e.Index, e.Time = len(s.events), time.Since(s.started)
	s.events = append(s.events, e)
	return e
}
