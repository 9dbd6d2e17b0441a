// Package register is the standard workload for linearizability: clients read, write and
// compare-and-swap several independent registers.
//
// Every value written to a key is unique. With repeated values, a stale read often remains undetected,
// since the old value may have been written again; and only with unique values can the checker ignore
// writes that were never observed.
package register

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations.
const (
	Read  = "read"  // returns the value; Nil if it was never written, or deleted
	Write = "write" // takes the value
	CAS   = "cas"   // takes [expected, replacement]
	// Delete takes nothing, and leaves the register without a value. It has a revision only if there was one.
	Delete = "delete"
)

// Names of the workload's variants.
const (
	Usual      = "register"
	Contention = "contention"       // all clients use one register, mostly by compare-and-swap
	StaleReads = "stale-reads"      // some reads may be stale, and are marked as such
	LocalReads = "local-reads"      // the same reads, but checked like all others
	Members    = "members-register" // clients leave a node that fails their operations
)

// Options configure the workload. Zero fields get the defaults.
type Options struct {
	Name string // one of the names above; default Usual
	Keys int    // in use at the same time; default 5
	// OpsPerKey is the number of operations on a key after which a new key replaces it; default 120.
	// Checking a key takes more than linear time in the length of its history, and exponential time in
	// the number of concurrent operations.
	OpsPerKey int
	// UnknownPerKey is the number of indeterminate writes and compare-and-swaps after which a key is
	// replaced early; default 4. Each may double the number of orders to consider.
	UnknownPerKey int
	// Reads, Writes and CAS are the relative shares of the operations; default 45, 35 and 20. A
	// compare-and-swap on a key without a known value becomes a write.
	Reads, Writes, CAS int
	// Swapless reports that the system has no compare-and-swap: writes replace it.
	Swapless bool
	// Deletes replaces a quarter of the writes by deletes. The clients must be [Deleter]s.
	Deletes bool
	// Stale is the share of reads that may be stale; default 0.
	Stale int
	// Local uses stale reads for all reads without marking them, which detects a system that does not
	// guarantee more for such reads.
	Local bool
	// Roam names the nodes for clients that leave a failing node; nil: each client stays with its node.
	Roam []string
	// Zipfian and Chooser are as in [rolling.Limits].
	Zipfian bool
	Chooser rolling.Chooser
	// ValueSize is the size of the largest values in bytes, for the clients of Capsize that can write text. The history
	// has integers nevertheless. 0: the values are integers.
	ValueSize int64
}

// OptionsOf returns the options of a variant. The numbers are those of a plan, and are used unless the
// variant has its own.
func OptionsOf(name string, keys, opsPerKey int, nodes []string) Options {
	o := Options{Name: name, Keys: keys, OpsPerKey: opsPerKey}
	switch name {
	case Contention:
		// Unique values are checked in linear time, so the history may be long.
		return Options{Name: name, Keys: 1, OpsPerKey: 50_000, UnknownPerKey: 1000, Reads: 30, Writes: 20, CAS: 50}
	case StaleReads:
		o.Reads, o.Stale, o.Writes, o.CAS = 15, 40, 30, 15
	case LocalReads:
		o.Local = true
	case Members:
		o.Roam = nodes
	}
	return o
}

func (o Options) withDefaults() Options {
	l := o.limits().Or(rolling.Limits{Keys: 5, Ops: 120, Unknown: 4})
	o.Keys, o.OpsPerKey, o.UnknownPerKey = l.Keys, l.Ops, l.Unknown
	o.Name = cmp.Or(o.Name, Usual)
	if o.Reads == 0 && o.Writes == 0 && o.CAS == 0 {
		o.Reads, o.Writes, o.CAS = 45, 35, 20
	}
	if o.Swapless {
		o.Writes, o.CAS = o.Writes+o.CAS, 0
	}
	return o
}

func (o Options) limits() rolling.Limits {
	return rolling.Limits{Keys: o.Keys, Ops: o.OpsPerKey, Unknown: o.UnknownPerKey, Zipfian: o.Zipfian, Chooser: o.Chooser}
}

func (o Options) validate() error {
	if err := o.limits().Validate(o.Name); err != nil {
		return err
	}
	if o.Reads < 0 || o.Writes < 0 || o.CAS < 0 || o.Stale < 0 {
		return fmt.Errorf("register workload: shares of %d reads, %d writes, %d compare-and-swaps: want none below 0",
			o.Reads, o.Writes, o.CAS)
	}
	if o.Reads == 0 || o.Writes+o.CAS == 0 {
		return fmt.Errorf("register workload: shares of %d reads, %d writes, %d compare-and-swaps: want both reads "+
			"and writes",
			o.Reads, o.Writes, o.CAS)
	}
	return nil
}

// Workload is the register workload.
type Workload struct {
	options  Options
	promised consistency.Model
}

var (
	_ workloads.Workload = (*Workload)(nil)
	_ workloads.Promiser = (*Workload)(nil)
)

// New returns the workload, or an error that names the invalid option.
func New(options Options) (*Workload, error) {
	options = options.withDefaults()
	if err := options.validate(); err != nil {
		return nil, err
	}
	return &Workload{options: options}, nil
}

// Promise sets the consistency model of each register.
func (w *Workload) Promise(model consistency.Model) error {
	w.promised = model
	return linearizability.Register.Decides(model)
}

// Name returns the name in the options.
func (w *Workload) Name() string { return w.options.Name }

// Updates returns the operations with which the workload changes a register.
func (w *Workload) Updates() []string {
	updates := []string{Write}
	if w.options.CAS > 0 {
		updates = append(updates, CAS)
	}
	if w.options.Deletes {
		updates = append(updates, Delete)
	}
	return updates
}

// Store is the interface of the workload's clients: a key-value store with integer values. Errors
// determine the outcome as described at [histories.Outcome].
type Store interface {
	Get(ctx context.Context, key string) (histories.Reply, error)
	Put(ctx context.Context, key string, value int64) (histories.Reply, error)
	CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error)
}

// readWriter is the part of a [Store] that a workload without compare-and-swaps needs.
type readWriter interface {
	Get(ctx context.Context, key string) (histories.Reply, error)
	Put(ctx context.Context, key string, value int64) (histories.Reply, error)
}

// StaleStore is the additional interface for reads that may be stale.
type StaleStore interface {
	// GetStale reads a key from the state of one node, which may be old, but must be committed.
	GetStale(ctx context.Context, key string) (histories.Reply, error)
}

// Deleter is the additional interface for deletes.
type Deleter interface {
	// CanDelete reports whether the system deletes keys. It is also called on clients without a connection.
	CanDelete() bool
	// Delete removes a key, and also succeeds if it does not exist. The reply then has no revision.
	Delete(ctx context.Context, key string) (histories.Reply, error)
}

// CanDelete reports whether a client deletes keys.
func CanDelete(client any) bool {
	deleter, ok := client.(Deleter)
	return ok && deleter.CanDelete()
}

// Fits checks that a client is a [Store], and a [StaleStore] and a [Deleter] if the workload needs them. Without
// compare-and-swaps, the client needs no method for them.
func (w *Workload) Fits(client any) error {
	if _, ok := client.(readWriter); !ok {
		return errors.New("the register workload needs get and put, which the system's client does not support")
	}
	if _, ok := client.(Store); !ok && w.options.CAS > 0 {
		return errors.New("the register workload needs compare-and-swap, which the system's client does not support")
	}
	if described, ok := client.(interface{ HasRegisters() bool }); ok && !described.HasRegisters() {
		return fmt.Errorf("the %s workload needs registers, which the system does not have", w.options.Name)
	}
	if _, ok := client.(StaleStore); !ok && (w.options.Stale > 0 || w.options.Local) {
		return fmt.Errorf("the %s workload needs stale reads, which the system's client does not support", w.options.Name)
	}
	if w.options.Deletes && !CanDelete(client) {
		return fmt.Errorf("the %s workload is to delete keys, which the system's client does not support",
			w.options.Name)
	}
	return nil
}

// Perform performs one operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	store, ok := client.(readWriter)
	if !ok {
		return histories.Reply{}, histories.InHarness(w.Fits(client))
	}
	ctx = payload.WithSize(ctx, w.options.ValueSize)
	switch op.F {
	case Read:
		if stale, ok := client.(StaleStore); ok && (op.Stale || w.options.Local) {
			return stale.GetStale(ctx, op.Key)
		}
		return store.Get(ctx, op.Key)
	case Write:
		if value, ok := op.Value.Int(); ok {
			return store.Put(ctx, op.Key, value)
		}
	case CAS:
		swapper, swaps := client.(Store)
		if pair, ok := op.Value.Ints(); ok && swaps && len(pair) == 2 {
			return swapper.CompareAndSwap(ctx, op.Key, pair[0], pair[1])
		}
	case Delete:
		if deleter, ok := client.(Deleter); ok {
			return deleter.Delete(ctx, op.Key)
		}
	}
	return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the register workload",
		op.F, op.Key, op.Value))
}

// Checkers returns the checkers for the linearizability of each key, or the promised model, for the session guarantees,
// and for one value per revision. Below sequential consistency there are no session guarantees.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	list := []checkers.Checker{
		&linearizability.Checker{Object: linearizability.Register, Promised: w.promised, Limits: limits},
	}
	if w.promised == "" || w.promised.Implies(consistency.Sequential) {
		list = append(list, &operations.Sessions{})
	}
	return append(list, &operations.Revisions{})
}

// Model returns the model of one register.
func (w *Workload) Model() porcupine.Model { return linearizability.Register.Model() }
