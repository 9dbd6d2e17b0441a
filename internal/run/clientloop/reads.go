package clientloop

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// Share is what one client reads at one node.
type Share struct {
	Node string
	// Reads are repeated until they are answered, each time as a new operation.
	Reads []workloads.Op
	// IsUnordered repeats a read after the others, so that a key which cannot be read does not keep them from being read.
	IsUnordered bool
	// Optional reads come last, and are not repeated if they fail.
	Optional []workloads.Op
}

// Patience begins the time that a client has for its next step forward, and returns the test of whether that is over.
type Patience func() (isOver func() bool)

// Reading is a group of clients that perform their shares. It is safe for concurrent use.
type Reading struct {
	*clock.Group
	steps atomic.Int64

	mu   sync.Mutex
	left map[string][]workloads.Op
}

// Steps counts the progress of the clients: reads that were answered, watches that have advanced, and elements that
// were drained.
func (r *Reading) Steps() int64 { return r.steps.Load() }

// Left returns for each node the reads that its clients have given up, because their patience was over. It omits the
// optional reads, and the nodes that have answered all others.
func (r *Reading) Left() map[string][]workloads.Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.left)
}

func (r *Reading) giveUp(node string, reads []workloads.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.left == nil {
		r.left = make(map[string][]workloads.Op)
	}
	r.left[node] = slices.Concat(r.left[node], reads)
}

// SameShares returns the shares with which each of some nodes gets all reads in their order.
func SameShares(nodes []string, reads []workloads.Op) []Share {
	return lists.Map(nodes, func(node string) Share { return Share{Node: node, Reads: reads} })
}

// StartReads starts reads on every node. They end when each is answered, or with ctx.
func (l *Loop) StartReads(ctx context.Context, ops []workloads.Op) *Reading {
	return l.StartReadsOn(ctx, l.Nodes, ops)
}

// StartReadsOn is like [Loop.StartReads] for some of the nodes.
func (l *Loop) StartReadsOn(ctx context.Context, nodes []string, ops []workloads.Op) *Reading {
	never := func() bool { return false }
	return l.StartShares(ctx, SameShares(nodes, ops), func() func() bool { return never })
}

// StartShares starts a client for each share. A client continues for as long as it makes progress, and ends with ctx.
func (l *Loop) StartShares(ctx context.Context, shares []Share, patience Patience) *Reading {
	reading := &Reading{Group: clock.NewGroup(ctx, l.Clock)}
	for _, share := range shares {
		// The watches of each node advance by themselves, so each needs its own copy.
		share.Reads = slices.Clone(share.Reads)
		r := &reader{
			thread: &thread{Loop: l, home: share.Node, pinned: true, process: l.newProcess()},
			share:  share, reading: reading, patience: patience, isOver: patience(), mayDrain: l.invoked.Load(),
		}
		reading.Go(r.readAll)
	}
	return reading
}

// reader performs one share, from which it removes the reads that are done.
type reader struct {
	*thread
	share    Share
	reading  *Reading
	patience Patience
	isOver   func() bool
	// mayDrain is the number of further dequeued elements that count as progress. A broken queue may never become empty,
	// but a correct one has at most an element for each operation of the workload.
	mayDrain int64
}

func (r *reader) readAll(ctx context.Context) error {
	next := func() (op workloads.Op, more bool) {
		reads := *r.queue()
		if len(reads) == 0 || ctx.Err() != nil {
			return op, false
		}
		if !r.isOver() {
			return reads[0], true
		}
		if len(r.share.Reads) > 0 {
			r.reading.giveUp(r.home, r.share.Reads)
		}
		return op, false
	}
	return r.run(ctx, next, func(done histories.Operation) { r.note(ctx, done) })
}

// queue returns the list whose first read is the current one.
func (r *reader) queue() *[]workloads.Op {
	if len(r.share.Reads) > 0 {
		return &r.share.Reads
	}
	return &r.share.Optional
}

// note takes the completion of the current read.
func (r *reader) note(ctx context.Context, done histories.Operation) {
	reads := r.queue()
	op := &(*reads)[0]
	isAnswered := op.IsAnswered(done)
	hasAdvanced := false
	switch {
	case op.Until > 0:
		hasAdvanced, isAnswered = r.advance(ctx, op, done)
	case op.Drains && done.Type == histories.OK && !isAnswered:
		hasAdvanced = r.mayDrain > 0
		r.mayDrain--
	}
	if isAnswered || hasAdvanced {
		r.isOver = r.patience()
		r.reading.steps.Add(1)
	}
	hasFailed := done.Type != histories.OK
	switch {
	case isAnswered, hasFailed && len(r.share.Reads) == 0:
		*reads = (*reads)[1:]
	case hasFailed && r.share.IsUnordered:
		*reads = append((*reads)[1:], *op)
	}
}

// advance lets a final watch continue after an answer. It reports whether the watch has come closer to its revision,
// and whether it has reached it.
func (t *thread) advance(ctx context.Context, op *workloads.Op, done histories.Operation) (isCloser, isThere bool) {
	after, _ := op.Value.Int()
	position := max(after, done.WatchedUpTo())
	if position == after && done.Type == histories.OK { // a node may answer at once that it has nothing
		clock.Sleep(ctx, t.Clock, DefaultBackoff.Max)
	}
	op.Value = histories.Int(position)
	return position > after, position >= op.Until
}
