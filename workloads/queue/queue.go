// Package queue is the workload of first-in-first-out queues: clients enqueue elements and dequeue the
// oldest. Beside linearizability, it checks that each element is dequeued once, which is what a queue
// with weaker guarantees promises.
package queue

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/elements"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations.
const (
	Enqueue = "enqueue" // takes the element
	Dequeue = "dequeue" // returns the oldest; Nil if the queue is empty
	Read    = "read"    // returns the remaining elements, oldest first; only at the end
)

// FirstKey is the first of the fixed keys, which are numbered.
const FirstKey = keyPrefix + "1"

const keyPrefix = "queue-"

// Options adapt the workload to a system.
type Options struct {
	// Drained is for queues that cannot be read: at the end, clients dequeue until each is empty.
	Drained bool
	// Keys is the number of queues for a whole run, whatever the limits say. 0: queues are replaced by new ones.
	Keys int
}

// Workload is the queue workload.
type Workload struct {
	limits   rolling.Limits
	options  Options
	promised consistency.Model
}

var (
	_ workloads.Workload = (*Workload)(nil)
	_ workloads.Promiser = (*Workload)(nil)
)

// New returns the workload, or an error that names the invalid limit. The defaults are 5 queues, 120
// operations and 4 indeterminate ones.
func New(limits rolling.Limits) (*Workload, error) { return NewWith(limits, Options{}) }

// NewWith is [New] with options.
func NewWith(limits rolling.Limits, options Options) (*Workload, error) {
	if options.Keys != 0 {
		limits = rolling.Limits{Keys: options.Keys, Ops: math.MaxInt, Unknown: math.MaxInt, Zipfian: limits.Zipfian}
	}
	limits = limits.Or(rolling.Limits{Keys: 5, Ops: 120, Unknown: 4})
	if err := limits.Validate("queue"); err != nil {
		return nil, err
	}
	return &Workload{limits: limits, options: options}, nil
}

// Promise sets the consistency model of each queue.
func (w *Workload) Promise(model consistency.Model) error {
	w.promised = model
	return linearizability.Queue.Decides(model)
}

// Name is "queue".
func (w *Workload) Name() string { return "queue" }

// Queues is the interface of the workload's clients.
type Queues interface {
	// Enqueue appends an element to the queue of a key, which may not exist yet.
	Enqueue(ctx context.Context, key string, element int64) (histories.Reply, error)
	// Dequeue removes and returns the oldest element, or returns Nil if the queue is empty.
	Dequeue(ctx context.Context, key string) (histories.Reply, error)
	// Queued returns all elements, oldest first.
	Queued(ctx context.Context, key string) (histories.Reply, error)
}

// Fits checks that a client implements [Queues].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Queues); !ok {
		return errors.New("the queue workload needs queues, which the system's client does not support")
	}
	return nil
}

// Perform performs one operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	queues, ok := client.(Queues)
	if !ok {
		return histories.Reply{}, histories.InHarness(w.Fits(client))
	}
	switch element, given := op.Value.Int(); {
	case op.F == Enqueue && given:
		return queues.Enqueue(ctx, op.Key, element)
	case op.F == Dequeue:
		return queues.Dequeue(ctx, op.Key)
	case op.F == Read:
		return queues.Queued(ctx, op.Key)
	}
	return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the queue workload",
		op.F, op.Key, op.Value))
}

// Checkers returns the checkers for the linearizability of each queue, or the promised model, and for each element. An
// eventual queue may deliver an element again, and a sequential one may return an old state, even at the end.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	list := []checkers.Checker{
		&linearizability.Checker{Object: linearizability.Queue, Promised: w.promised, Limits: limits},
	}
	if w.promised != consistency.Eventual && w.promised != consistency.Sequential {
		list = append(list, &elements.Checker{Add: Enqueue, Take: Dequeue, Read: Read, Drained: w.options.Drained})
	}
	return list
}

// FinalReadsOf implements [rolling.Workload].
func (w *Workload) FinalReadsOf(key string) []workloads.Op {
	if w.options.Drained {
		return []workloads.Op{{F: Dequeue, Key: key, Final: true, Drains: true}}
	}
	return []workloads.Op{{F: Read, Key: key, Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (*Workload) UpdateOf(key string, value int64) workloads.Op {
	return workloads.Op{F: Enqueue, Key: key, Value: histories.Int(value)}
}

// NewGenerator returns the generator of a run, with as many dequeues as enqueues.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{
		dice: rolling.NewDice(seed, threads), keys: rolling.New(keyPrefix, w.limits), drains: w.options.Drained,
	}
}

type generator struct {
	dice   rolling.Dice
	keys   *rolling.Keys
	drains bool
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random := g.dice[now.Thread]
	slot, put := g.keys.Choose(random), random.IntN(2) == 0
	k := g.keys.At(slot)
	k.Use()
	if put {
		return workloads.Perform(workloads.Op{F: Enqueue, Key: k.Name, Value: histories.Int(k.Next())})
	}
	return workloads.Perform(workloads.Op{F: Dequeue, Key: k.Name})
}

// Completed counts indeterminate changes.
func (g *generator) Completed(op histories.Operation) { g.keys.Completed(op, Read) }

// Final returns reads or drains of the queues in use and of the last replaced ones.
func (g *generator) Final() []workloads.Op {
	if !g.drains {
		return g.keys.Final(Read)
	}
	ops := g.keys.Final(Dequeue)
	for i := range ops {
		ops[i].Drains = true
	}
	return ops
}
