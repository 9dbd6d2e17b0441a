// Package bank is the workload of transfers between accounts. Each transfer is a transaction over two
// keys. The sum of all balances never changes, so a transaction of which one half is lost, or observed
// without the other, breaks it.
package bank

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The operations. The key is a bank.
const (
	Transfer = "transfer" // takes [from, to, amount]; refused if from has less
	Read     = "read"     // returns all balances
)

const (
	accounts  = 5
	opening   = 100 // the balance of an account that was never written
	maxAmount = 40  // the largest amount
)

// Workload is the bank workload.
type Workload struct{ limits rolling.Limits }

var _ workloads.Workload = (*Workload)(nil)

// New returns the workload, or an error that names the invalid limit. The defaults are 3 banks, 120
// operations and 4 indeterminate transfers.
func New(limits rolling.Limits) (*Workload, error) {
	limits = limits.Or(rolling.Limits{Keys: 3, Ops: 120, Unknown: 4})
	if err := limits.Validate("bank"); err != nil {
		return nil, err
	}
	return &Workload{limits}, nil
}

// Name is "bank".
func (w *Workload) Name() string { return "bank" }

// Store is the interface of the workload's clients: a store of integers with atomic operations on
// several keys.
type Store interface {
	// GetAll reads several keys atomically and returns a [histories.Micro] "r" for each.
	GetAll(ctx context.Context, keys []string) (histories.Reply, error)
	// SwapAll writes the second list of keys and values if the keys of the first have its values,
	// atomically; Nil is the value of a key that was never written. It returns a [histories.Refusal] if
	// they have others.
	SwapAll(ctx context.Context, expected, written []histories.Micro) (histories.Reply, error)
}

// Fits checks that a client is a [Store].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Store); !ok {
		return errors.New("the bank workload needs transactions over several keys, " +
			"which the system's client does not support")
	}
	return nil
}

// Perform performs one operation. A transfer reads the balances and swaps them; if another client was
// faster, it repeats both. An indeterminate swap is never repeated.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	store, ok := client.(Store)
	if !ok {
		return histories.Reply{}, histories.InHarness(w.Fits(client))
	}
	switch list, _ := op.Value.Ints(); {
	case op.F == Read:
		return read(ctx, store, op.Key)
	case op.F == Transfer && len(list) == 3:
		return transfer(ctx, store, op.Key, list[0], list[1], list[2])
	}
	return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s %s: not an operation of the bank workload",
		op.F, op.Key, op.Value))
}

func account(bank string, number int64) string { return fmt.Sprintf("%s/%d", bank, number) }

func read(ctx context.Context, store Store, bank string) (histories.Reply, error) {
	var keys []string
	for number := range int64(accounts) {
		keys = append(keys, account(bank, number))
	}
	balances, _, err := look(ctx, store, keys)
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Value: histories.Ints(balances...)}, nil
}

// look returns balances, and the stored values.
func look(ctx context.Context, store Store, keys []string) (balances []int64, found []histories.Micro, err error) {
	reply, err := store.GetAll(ctx, keys)
	if err != nil {
		return nil, nil, err
	}
	found, ok := reply.Value.Micros()
	if !ok || len(found) != len(keys) {
		return nil, nil, answers.Unreadable{Err: fmt.Errorf("read %d accounts: the response is %s", len(keys), reply.Value)}
	}
	for i := range found {
		balance, written := found[i].Value.Int()
		if !written {
			balance = opening
		}
		balances = append(balances, balance)
	}
	return balances, found, nil
}

func transfer(ctx context.Context, store Store, bank string, from, to, amount int64) (histories.Reply, error) {
	keys := []string{account(bank, from), account(bank, to)}
	for {
		balances, found, err := look(ctx, store, keys)
		if err != nil {
			return histories.Reply{}, histories.Definite(fmt.Errorf("no transfer: read balances: %w", err))
		}
		if balances[0] < amount {
			return histories.Reply{}, &histories.Refusal{}
		}
		_, err = store.SwapAll(ctx, found, []histories.Micro{
			{
				F: "w", Key: keys[0], Value: histories.Int(balances[0] - amount),
			}, {F: "w", Key: keys[1], Value: histories.Int(balances[1] + amount)},
		})
		switch {
		case err == nil:
			return histories.Reply{}, nil
		case !errors.As(err, new(*histories.Refusal)):
			return histories.Reply{}, err
		case ctx.Err() != nil:
			return histories.Reply{}, histories.Definite(fmt.Errorf("no transfer: other clients were always faster: %w",
				ctx.Err()))
		}
	}
}

// Checkers returns the checkers for the linearizability of each bank, and for the total of each read.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	reads := func(op histories.Operation) bool { return op.F == Read || op.Refused }
	first := slices.Repeat([]int64{opening}, accounts)
	return []checkers.Checker{
		&linearizability.Checker{Model: Model(), Sums: numbers(first, true), Reads: reads, Limits: limits}, &sums{},
	}
}

// FinalReadsOf implements [rolling.Workload].
func (*Workload) FinalReadsOf(key string) []workloads.Op {
	return []workloads.Op{{F: Read, Key: key, Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (*Workload) UpdateOf(key string, value int64) workloads.Op {
	return workloads.Op{F: Transfer, Key: key, Value: histories.Ints(value%accounts, (value+1)%accounts, 1)}
}

// NewGenerator returns the generator of a run, with as many reads as transfers.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{dice: rolling.NewDice(seed, threads), keys: rolling.New("bank-", w.limits)}
}

type generator struct {
	dice rolling.Dice
	keys *rolling.Keys
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random := g.dice[now.Thread]
	slot, reads := g.keys.Choose(random), random.IntN(2) == 0
	from, hop, amount := random.Int64N(accounts), 1+random.Int64N(accounts-1), 1+random.Int64N(maxAmount)
	k := g.keys.At(slot)
	k.Use()
	if reads {
		return workloads.Perform(workloads.Op{F: Read, Key: k.Name})
	}
	return workloads.Perform(workloads.Op{
		F: Transfer, Key: k.Name, Value: histories.Ints(from, (from+hop)%accounts, amount),
	})
}

// Completed counts indeterminate transfers.
func (g *generator) Completed(op histories.Operation) { g.keys.Completed(op, Read) }

// Final returns reads of the banks in use and of the last replaced ones.
func (g *generator) Final() []workloads.Op { return g.keys.Final(Read) }

const maxAccounts = 10_000 // of an imported bank that is described as numbers

// numbers describes a bank as numbers to which transfers add. first has the balances at the beginning, if they are
// known.
func numbers(first []int64, floor bool) *linearizability.Sums {
	return &linearizability.Sums{
		First: first, Floor: floor,
		Of: func(op *histories.Operation) (o search.SumOp, ok bool) {
			if op.F == Read {
				o.Before, _ = op.Output.Ints()
				return o, first == nil || op.Type != histories.OK || len(o.Before) == len(first)
			}
			list, _ := op.Input.Ints()
			if op.F != Transfer || len(list) != 3 {
				return o, false
			}
			from, to := int(list[0]), int(list[1])
			o.Changes = []search.Change{{Number: from, By: -list[2]}, {Number: to, By: list[2]}}
			return o, 0 <= min(from, to) && max(from, to) < maxAccounts && list[2] >= 0
		},
	}
}

// balances is the state of a bank.
type balances [accounts]int64

// Model returns the model of one bank. Inputs are [histories.Operation]; outputs are ignored.
func Model() porcupine.Model {
	first := balances(slices.Repeat([]int64{opening}, accounts))
	model := models.Of(first, step, describe, func(b balances) string { return fmt.Sprint(b) })
	model.Hash = func(s any) uint64 {
		b := s.(balances)
		return mix(b[:])
	}
	return model
}

func describe(op histories.Operation) string {
	if op.F == Read {
		return "read → " + op.Output.String()
	}
	return op.F + " " + op.Input.String()
}

// mix hashes balances.
func mix(list []int64) (h uint64) {
	for _, balance := range list {
		h = (h ^ uint64(balance)) * 0x9e3779b97f4a7c15 // 2^64 over the golden ratio: spreads small numbers
	}
	return h
}

func step(b balances, op histories.Operation) (bool, balances) {
	list, _ := op.Input.Ints()
	switch {
	case op.F == Read && op.Type == histories.OK:
		got, _ := op.Output.Ints()
		return len(got) == accounts && balances(got) == b, b
	case op.F == Read:
		return true, b
	case op.F == Transfer && len(list) == 3:
		from, to, amount := list[0], list[1], list[2]
		if op.Refused || b[from] < amount {
			// Only a successful transfer needs enough money.
			return op.Type != histories.OK && b[from] < amount, b
		}
		b[from] -= amount
		b[to] += amount
		return true, b
	}
	return false, b
}

const readsOfBalances = "reads of balances"

// sums checks the total and the sign of all balances in each read.
type sums struct{}

// Name is "bank-total".
func (*sums) Name() string { return "bank-total" }

// Check checks each read.
func (*sums) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, readsOfBalances)
	for _, op := range histories.Operations(run.History) {
		if op.F != Read || op.Type != histories.OK {
			continue
		}
		found.Count(readsOfBalances, 1)
		list, _ := op.Output.Ints()
		var sum, least int64
		for _, balance := range list {
			sum, least = sum+balance, min(least, balance)
		}
		switch {
		case len(list) != accounts:
			found.Add("unreadable read", []histories.Operation{op}, "a read of %s returned %s: want %d balances",
				op.Key, op.Output, accounts)
		case sum != accounts*opening:
			found.Add("wrong total", []histories.Operation{op},
				"a read of %s%s returned a total of %d (%s), want %d, since transfers do not change it",
				op.Key, checkers.On(op), sum, op.Output, accounts*opening)
		case least < 0:
			found.Add("overdrawn account", []histories.Operation{op},
				"a read of %s%s returned a negative balance (%s), although a transfer without enough money has no effect",
				op.Key, checkers.On(op), op.Output)
		}
	}
	return found.Result()
}
