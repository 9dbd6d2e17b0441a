// Package transact has two workloads of transactions, each with a few reads and writes of several keys:
// on append-only lists, and on registers. The transactions must be strictly serializable, unless the system promises
// less.
package transact

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The micro-operations of a transaction.
const (
	Read   = "r"      // of a list or a register
	Append = "append" // to a list
	Write  = "w"      // to a register
)

// maxLength is the maximum number of micro-operations in a transaction.
const maxLength = 4

// Workload is one of the two.
type Workload struct {
	name   string
	write  string
	model  transactions.Model // that must hold
	limits rolling.Limits
	fits   func(client any) bool
	do     func(ctx context.Context, client any, micros []histories.Micro) (histories.Reply, error)
}

var (
	_ workloads.Workload = (*Workload)(nil)
	_ workloads.Promiser = (*Workload)(nil)
)

// Lists is the interface of the clients of [NewLists].
type Lists interface {
	// TransactLists performs reads and appends atomically, in order, and returns them with the results
	// of the reads: lists of integers.
	TransactLists(ctx context.Context, micros []histories.Micro) (histories.Reply, error)
}

// Registers is the interface of the clients of [NewRegisters].
type Registers interface {
	// TransactRegisters performs reads and writes atomically, in order, and returns them with the
	// results of the reads: integers, or Nil.
	TransactRegisters(ctx context.Context, micros []histories.Micro) (histories.Reply, error)
}

// NewLists returns the workload "list-transactions", by default with 5 keys, 120 micro-operations on
// each and 20 indeterminate writes.
func NewLists(limits rolling.Limits) (*Workload, error) {
	return newWorkload(limits, &Workload{
		name: "list-transactions", write: Append,
		fits: func(client any) bool { _, ok := client.(Lists); return ok },
		do: func(ctx context.Context, client any, micros []histories.Micro) (histories.Reply, error) {
			return client.(Lists).TransactLists(ctx, micros)
		},
	})
}

// NewRegisters returns the workload "register-transactions", with the same defaults.
func NewRegisters(limits rolling.Limits) (*Workload, error) {
	return newWorkload(limits, &Workload{
		name: "register-transactions", write: Write,
		fits: func(client any) bool { _, ok := client.(Registers); return ok },
		do: func(ctx context.Context, client any, micros []histories.Micro) (histories.Reply, error) {
			return client.(Registers).TransactRegisters(ctx, micros)
		},
	})
}

func newWorkload(limits rolling.Limits, w *Workload) (*Workload, error) {
	w.model = transactions.StrictSerializable
	w.limits = limits.Or(rolling.Limits{Keys: 5, Ops: 120, Unknown: 20})
	return w, w.limits.Validate(w.name)
}

// Name returns "list-transactions" or "register-transactions".
func (w *Workload) Name() string { return w.name }

// Fits checks that a client supports the transactions.
func (w *Workload) Fits(client any) error {
	if !w.fits(client) {
		return fmt.Errorf("the %s workload needs transactions of reads and writes of several keys, which the "+
			"system's client does not support", w.name)
	}
	return nil
}

// Perform performs one transaction once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	if err := w.Fits(client); err != nil {
		return histories.Reply{}, histories.InHarness(err)
	}
	micros, ok := op.Value.Micros()
	for _, m := range micros {
		ok = ok && (m.F == Read || m.F == w.write)
	}
	if op.F != checkers.Txn || !ok {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s: not an operation of the %s workload",
			op.F, op.Value, w.name))
	}
	return w.do(ctx, client, micros)
}

// Promise sets the model of isolation that the system promises.
func (w *Workload) Promise(model consistency.Model) (err error) {
	w.model, err = transactions.ParseModel(string(model))
	return err
}

// Checkers returns the checker of the isolation.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{&operations.Transactions{Model: w.model, Limits: limits}}
}

// FinalReadsOf implements [rolling.Workload].
func (*Workload) FinalReadsOf(key string) []workloads.Op {
	return []workloads.Op{{F: checkers.Txn, Value: histories.Micros(histories.Micro{F: Read, Key: key}), Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (w *Workload) UpdateOf(key string, value int64) workloads.Op {
	write := histories.Micro{F: w.write, Key: key, Value: histories.Int(value)}
	return workloads.Op{F: checkers.Txn, Value: histories.Micros(write)}
}

// NewGenerator returns the generator of a run, with as many reads as writes.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{workload: w, dice: rolling.NewDice(seed, threads), keys: rolling.New(w.name+"-", w.limits)}
}

type generator struct {
	workload *Workload
	dice     rolling.Dice
	keys     *rolling.Keys
}

// Next returns the thread's next transaction. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random := g.dice[now.Thread]
	var micros []histories.Micro
	for range 1 + random.IntN(maxLength) {
		slot, reads := g.keys.Choose(random), random.IntN(2) == 0
		k := g.keys.At(slot)
		k.Use()
		m := histories.Micro{F: Read, Key: k.Name}
		if !reads {
			m.F, m.Value = g.workload.write, histories.Int(k.Next())
		}
		micros = append(micros, m)
	}
	return workloads.Perform(workloads.Op{F: checkers.Txn, Value: histories.Micros(micros...)})
}

// Completed counts indeterminate writes.
func (g *generator) Completed(op histories.Operation) {
	if op.Type != histories.Info {
		return
	}
	micros, _ := op.Input.Micros()
	for _, m := range micros {
		if k := g.keys.Named(m.Key); k != nil && m.F != Read {
			k.Crash()
		}
	}
}

// Final returns transactions that read the keys in use and the last replaced ones.
func (g *generator) Final() []workloads.Op {
	ops := g.keys.Final(Read)
	for i, op := range ops {
		ops[i] = g.workload.FinalReadsOf(op.Key)[0]
	}
	return ops
}
