// Package collections has three workloads on objects that only grow: append-only lists, sets and
// counters. The result of a read shows which writes took effect before it, so every later read reveals a
// lost or repeated write. And the reads determine the order of the writes, so that histories are checked
// without a search.
package collections

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/elements"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations. Each workload has some of them.
const (
	Read      = "read"        // returns all elements, or the sum
	Append    = "append"      // to a list
	Add       = "add"         // to a set, or 1 to a counter
	AddAndGet = "add-and-get" // 1 to a counter; returns the sum
)

// Options configure a workload. Zero fields get the defaults.
type Options struct {
	Keys          int             // in use at the same time; default 5
	OpsPerKey     int             // after which a new key replaces it; default 200: reads grow with it
	UnknownPerKey int             // indeterminate writes after which a key is replaced early; default 20
	Reads, Writes int             // relative shares of the operations; default 50 and 50
	Zipfian       bool            // as in [rolling.Limits]
	Chooser       rolling.Chooser // likewise
}

func (o Options) withDefaults() Options {
	l := o.limits().Or(rolling.Limits{Keys: 5, Ops: 200, Unknown: 20})
	o.Keys, o.OpsPerKey, o.UnknownPerKey = l.Keys, l.Ops, l.Unknown
	if o.Reads == 0 && o.Writes == 0 {
		o.Reads, o.Writes = 50, 50
	}
	return o
}

func (o Options) limits() rolling.Limits {
	return rolling.Limits{Keys: o.Keys, Ops: o.OpsPerKey, Unknown: o.UnknownPerKey, Zipfian: o.Zipfian, Chooser: o.Chooser}
}

// Workload is one of the three.
type Workload struct {
	kind     *kind
	options  Options
	promised consistency.Model
}

var (
	_ workloads.Workload = (*Workload)(nil)
	_ workloads.Promiser = (*Workload)(nil)
)

// kind has the differences between the three workloads.
type kind struct {
	name   string
	object linearizability.Object
	needs  string // what a client must support, for error messages
	writes []string
	fits   func(client any) bool
	do     func(ctx context.Context, client any, op workloads.Op, value int64) (histories.Reply, error)
}

// Lists is the interface of the clients of [NewLists]: a store of lists of integers.
type Lists interface {
	// Append appends an element to the list of a key, which may not exist yet.
	Append(ctx context.Context, key string, element int64) (histories.Reply, error)
	// List returns all elements in order.
	List(ctx context.Context, key string) (histories.Reply, error)
}

// Sets is the interface of the clients of [NewSets]: a store of sets of integers.
type Sets interface {
	// AddElement adds an element to the set of a key, which may not exist yet.
	AddElement(ctx context.Context, key string, element int64) (histories.Reply, error)
	// Elements returns all elements in any order.
	Elements(ctx context.Context, key string) (histories.Reply, error)
}

// Counters is the interface of the clients of [NewCounters]: a store of counters, which start at 0.
type Counters interface {
	// AddTo adds to the counter of a key and returns the sum.
	AddTo(ctx context.Context, key string, delta int64) (histories.Reply, error)
	// Sum returns the sum.
	Sum(ctx context.Context, key string) (histories.Reply, error)
}

// NewLists returns the workload "list-append".
func NewLists(options Options) (*Workload, error) {
	return newWorkload(&kind{
		name: "list-append", object: linearizability.List, needs: "append and list", writes: []string{Append},
		fits: func(client any) bool { _, ok := client.(Lists); return ok },
		do: func(ctx context.Context, client any, op workloads.Op, value int64) (histories.Reply, error) {
			if op.F == Read {
				return client.(Lists).List(ctx, op.Key)
			}
			return client.(Lists).Append(ctx, op.Key, value)
		},
	}, options)
}

// NewSets returns the workload "set".
func NewSets(options Options) (*Workload, error) {
	return newWorkload(&kind{
		name: "set", object: linearizability.Set, needs: "sets of integers", writes: []string{Add},
		fits: func(client any) bool { _, ok := client.(Sets); return ok },
		do: func(ctx context.Context, client any, op workloads.Op, value int64) (histories.Reply, error) {
			if op.F == Read {
				return client.(Sets).Elements(ctx, op.Key)
			}
			return client.(Sets).AddElement(ctx, op.Key, value)
		},
	}, options)
}

// NewCounters returns the workload "counter".
func NewCounters(options Options) (*Workload, error) {
	return newWorkload(&kind{
		name: "counter", object: linearizability.Counter, needs: "counters", writes: []string{Add, AddAndGet},
		fits: func(client any) bool { _, ok := client.(Counters); return ok },
		do: func(ctx context.Context, client any, op workloads.Op, value int64) (histories.Reply, error) {
			if op.F == Read {
				return client.(Counters).Sum(ctx, op.Key)
			}
			reply, err := client.(Counters).AddTo(ctx, op.Key, value)
			if op.F == Add {
				reply.Value = histories.Nil // an "add" has no result
			}
			return reply, err
		},
	}, options)
}

func newWorkload(kind *kind, options Options) (*Workload, error) {
	options = options.withDefaults()
	if err := options.limits().Validate(kind.name); err != nil {
		return nil, err
	}
	if options.Reads < 1 || options.Writes < 1 {
		return nil, fmt.Errorf("%s workload: shares of %d reads and %d writes: want at least 1 of each",
			kind.name, options.Reads, options.Writes)
	}
	return &Workload{kind: kind, options: options}, nil
}

// Name returns "list-append", "set" or "counter".
func (w *Workload) Name() string { return w.kind.name }

// Fits checks that a client has the interface of the workload.
func (w *Workload) Fits(client any) error {
	if !w.kind.fits(client) {
		return fmt.Errorf("the %s workload needs %s, which the system's client does not support", w.kind.name,
			w.kind.needs)
	}
	return nil
}

// Perform performs one operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	if err := w.Fits(client); err != nil {
		return histories.Reply{}, histories.InHarness(err)
	}
	value, given := op.Value.Int()
	if op.F != Read && (!given || !w.has(op.F)) {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the %s workload",
			op.F, op.Key, op.Value, w.kind.name))
	}
	return w.kind.do(ctx, client, op, value)
}

func (w *Workload) has(f string) bool { return slices.Contains(w.kind.writes, f) }

// drawnWrites returns the writes among which the generator chooses. Under sequential consistency the times say nothing
// about the order of a counter's additions, so each one returns its sum, which spares the checker from guessing it.
func (w *Workload) drawnWrites() []string {
	if w.kind.object == linearizability.Counter && w.promised == consistency.Sequential {
		return []string{AddAndGet}
	}
	return w.kind.writes
}

// Promise sets the consistency model of each key.
func (w *Workload) Promise(model consistency.Model) error {
	w.promised = model
	return w.kind.object.Decides(model)
}

// Checkers returns the checkers for the linearizability of each key, or the promised model, for the session guarantees,
// and for sets each element. Below sequential consistency, reads may be stale until the end.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	list := []checkers.Checker{&linearizability.Checker{Object: w.kind.object, Promised: w.promised, Limits: limits}}
	if w.promised != "" && !w.promised.Implies(consistency.Sequential) {
		return list
	}
	list = append(list, &operations.Sessions{})
	if w.kind.object == linearizability.Set && w.promised != consistency.Sequential {
		list = append(list, &elements.Checker{Add: Add, Read: Read})
	}
	return list
}

// FinalReadsOf implements [rolling.Workload].
func (*Workload) FinalReadsOf(key string) []workloads.Op {
	return []workloads.Op{{F: Read, Key: key, Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (w *Workload) UpdateOf(key string, value int64) workloads.Op {
	if w.kind.object == linearizability.Counter {
		value = 1
	}
	return workloads.Op{F: w.kind.writes[0], Key: key, Value: histories.Int(value)}
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{
		workload: w, dice: rolling.NewDice(seed, threads), keys: rolling.New(w.kind.name+"-", w.options.limits()),
	}
}

// generator chooses operations. Each thread has a random sequence for the slots and kinds of its
// operations; the values come from the key.
type generator struct {
	workload *Workload
	dice     rolling.Dice
	keys     *rolling.Keys
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random, o, writes := g.dice[now.Thread], g.workload.options, g.workload.drawnWrites()
	slot, dice, write := g.keys.Choose(random), random.IntN(o.Reads+o.Writes), random.IntN(len(writes))
	k := g.keys.At(slot)
	k.Use()
	if dice < o.Reads {
		return workloads.Perform(workloads.Op{F: Read, Key: k.Name})
	}
	value := int64(1)
	if g.workload.kind.object != linearizability.Counter {
		value = k.Next()
	}
	return workloads.Perform(workloads.Op{F: writes[write], Key: k.Name, Value: histories.Int(value)})
}

// Completed counts indeterminate writes.
func (g *generator) Completed(op histories.Operation) { g.keys.Completed(op, Read) }

// Final returns reads of the keys in use and of the last replaced ones.
func (g *generator) Final() []workloads.Op { return g.keys.Final(Read) }
