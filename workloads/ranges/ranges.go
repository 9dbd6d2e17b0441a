// Package ranges has two workloads on spaces. A space is a few ordered items, which one operation can
// read atomically. "ranges" writes, deletes and reads ranges of items; "watch" writes and deletes items,
// while other clients watch the changes.
package ranges

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations. The key is a space.
const (
	Put         = "put"          // takes [item, value]
	Delete      = "delete"       // takes the item
	DeleteRange = "delete-range" // takes [from, to): the items from from to to-1
	Range       = "range"        // takes [from, to); returns an entry for each existing item, in order
	Watch       = "watch"        // takes a revision; returns the later changes, and the revision of the last one
)

// Spaces is the interface of the clients of [New]. Items are from 0 to Items-1, and values are integers.
type Spaces interface {
	PutItem(ctx context.Context, space string, item, value int64) (histories.Reply, error)
	DeleteItem(ctx context.Context, space string, item int64) (histories.Reply, error)
	DeleteItems(ctx context.Context, space string, from, to int64) (histories.Reply, error)
	// Items returns a [histories.Micro] for each existing item, in order. Its key is the item as a
	// decimal number.
	Items(ctx context.Context, space string, from, to int64) (histories.Reply, error)
}

// Watchers is the additional interface of the clients of [NewWatch]. Puts and deletes must return their
// revisions.
type Watchers interface {
	// Watch waits until the space has changed after a revision, or until ctx ends. It returns all
	// changes up to the revision of the reply, in order; none if there were none. Each is a
	// [histories.Micro] with F "put" or "delete", the item as its key, the value and the revision. A
	// key outside of the space is returned as it is.
	// A [histories.Refusal] reports that older changes were compacted, and the first available revision.
	Watch(ctx context.Context, space string, after int64) (histories.Reply, error)
}

// Items is the maximum number of items in a space.
const Items = 10

// Workload is one of the two.
type Workload struct {
	limits  rolling.Limits
	watched bool
	nodes   []string // between which watchers move
	options WatchOptions
}

// WatchOptions adapt the workload "watch" to a system.
type WatchOptions struct {
	// Future lets some watches begin at a revision that no change has reached yet.
	Future bool
	// SingleItems is for a system without ranges of keys: a read has one item, and so has a delete.
	SingleItems bool
	// NoDeletes is for a system that cannot delete: puts replace the deletes.
	NoDeletes bool
	// Within is how long a healed cluster has for its final reads and watches; 0: 10 s.
	Within time.Duration
}

const defaultWithin = 10 * time.Second

var _ workloads.Workload = (*Workload)(nil)

// New returns the workload "ranges", by default with 5 spaces, 100 operations on each and 4
// indeterminate changes.
func New(limits rolling.Limits) (*Workload, error) {
	return newWorkload(&Workload{limits: limits.Or(rolling.Limits{Keys: 5, Ops: 100, Unknown: 4})})
}

// NewWatch returns the workload "watch", by default with 2 spaces, 1000 operations and 100 indeterminate
// changes. If a watcher gets no changes, every other thread continues at the next node; with nil nodes,
// none does.
func NewWatch(limits rolling.Limits, nodes []string) (*Workload, error) {
	return NewWatchWith(limits, nodes, WatchOptions{})
}

// NewWatchWith is [NewWatch] with options.
func NewWatchWith(limits rolling.Limits, nodes []string, options WatchOptions) (*Workload, error) {
	return newWorkload(&Workload{
		limits: limits.Or(rolling.Limits{Keys: 2, Ops: 1000, Unknown: 100}), watched: true, nodes: nodes, options: options,
	})
}

func newWorkload(w *Workload) (*Workload, error) { return w, w.limits.Validate(w.Name()) }

// Name returns "ranges" or "watch".
func (w *Workload) Name() string {
	if w.watched {
		return "watch"
	}
	return "ranges"
}

// Fits checks that a client implements [Spaces], and for "watch" [Watchers].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Spaces); !ok {
		return fmt.Errorf("the %s workload needs ordered keys and reads of ranges, which the system's client "+
			"does not support", w.Name())
	}
	if _, ok := client.(Watchers); !ok && w.watched {
		return errors.New("the watch workload needs a watch, which the system's client does not support")
	}
	return nil
}

// Perform performs one operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	if err := w.Fits(client); err != nil {
		return histories.Reply{}, histories.InHarness(err)
	}
	spaces := client.(Spaces)
	one, single := op.Value.Int()
	two, pair := op.Value.Ints()
	pair = pair && len(two) == 2
	switch {
	case op.F == Put && pair:
		return spaces.PutItem(ctx, op.Key, two[0], two[1])
	case op.F == Delete && single:
		return spaces.DeleteItem(ctx, op.Key, one)
	case op.F == DeleteRange && pair:
		return spaces.DeleteItems(ctx, op.Key, two[0], two[1])
	case op.F == Range && pair:
		return spaces.Items(ctx, op.Key, two[0], two[1])
	case op.F == Watch && single && w.watched:
		return client.(Watchers).Watch(ctx, op.Key, one)
	}
	return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the %s workload",
		op.F, op.Key, op.Value, w.Name()))
}

// Checkers returns the checker for the linearizability of each space for "ranges", and for the watched
// changes for "watch".
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	if w.watched {
		return []checkers.Checker{&watchChecker{within: cmp.Or(w.options.Within, defaultWithin)}}
	}
	reads := func(op histories.Operation) bool { return op.F == Range }
	return []checkers.Checker{&linearizability.Checker{Model: Model(), Reads: reads, Limits: limits}}
}

// FinalReadsOf implements [rolling.Workload].
func (w *Workload) FinalReadsOf(key string) []workloads.Op {
	width := int64(Items)
	if w.options.SingleItems {
		width = 1
	}
	var reads []workloads.Op
	for from := int64(0); from < Items; from += width {
		reads = append(reads, workloads.Op{F: Range, Key: key, Value: histories.Ints(from, from+width), Final: true})
	}
	return reads
}

// UpdateOf implements [rolling.Workload].
func (*Workload) UpdateOf(key string, value int64) workloads.Op {
	return workloads.Op{F: Put, Key: key, Value: histories.Ints(value%Items, value)}
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	spaces := &generator{
		workload: w, dice: rolling.NewDice(seed, threads), keys: rolling.New(w.Name()+"-", w.limits),
		written: make(map[string]int64),
	}
	if !w.watched {
		return spaces
	}
	watchers := &watcher{spaces: spaces, at: make(map[int]*position), doing: make(map[int]*position)}
	spaces.watchers = watchers
	return generators.Reserve(
		generators.Reserved{Threads: (threads + 1) / 2, Of: watchers}, generators.Reserved{Of: spaces},
	)
}

// generator chooses changes and ranges.
type generator struct {
	workload *Workload
	dice     rolling.Dice
	keys     *rolling.Keys
	newest   position         // of the last acknowledged put
	written  map[string]int64 // by space, the highest revision of an acknowledged write
	watchers *watcher         // nil: the workload has none
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random := g.dice[now.Thread]
	slot, dice, item, other := g.keys.Choose(random), random.IntN(100), random.Int64N(Items), random.Int64N(Items)
	k := g.keys.At(slot)
	k.Use()
	from, to := min(item, other), max(item, other)+1
	options := g.workload.options
	if options.SingleItems {
		from, to = item, item+1
	}
	op := workloads.Op{Key: k.Name}
	switch {
	case dice < 45, dice < 58 && options.NoDeletes:
		op.F, op.Value = Put, histories.Ints(item, k.Next())
	case dice < 55, dice < 58 && options.SingleItems:
		op.F, op.Value = Delete, histories.Int(item)
	case dice < 58:
		op.F, op.Value = DeleteRange, histories.Ints(from, to)
	default:
		op.F, op.Value = Range, histories.Ints(from, to)
	}
	return workloads.Perform(op)
}

// Completed counts indeterminate changes, and notes the revision of an acknowledged write.
func (g *generator) Completed(op histories.Operation) {
	g.keys.Completed(op, Range)
	if op.F == Put && op.Type == histories.OK {
		g.newest = position{space: op.Key, revision: op.Revision}
	}
	if confirmsChange(&op) {
		g.written[op.Key] = max(g.written[op.Key], op.Revision)
	}
}

// Final returns reads of the spaces in use and of the last replaced ones, and then the final watches. These come last,
// because only a node that has answered the reads can be expected to have every change.
func (g *generator) Final() []workloads.Op {
	ops := g.keys.Final(Range)
	for i := range ops {
		ops[i].Value = histories.Ints(0, Items)
		if item := int64(i % Items); g.workload.options.SingleItems {
			ops[i].Value = histories.Ints(item, item+1)
		}
	}
	if g.watchers != nil {
		ops = append(ops, g.watchers.finalWatches()...)
	}
	return ops
}
