package bank

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// Imported judges an imported history of transfers, such as that of Jepsen's bank tests. The number of accounts and
// their opening balances come from the reads. Like Jepsen, it checks that the total is constant and no balance is
// negative. In addition, the history must be linearizable, unless the system promises less.
type Imported struct {
	Events     []histories.Event
	Overdrafts bool   // balances may be negative
	Total      *int64 // the sum of all balances; nil: that of the first read
	snapshots  bool   // a read may return an old snapshot
}

// Promise sets the consistency model. Below strict serializability, only the balances of a single read can be a
// violation, as in Jepsen.
func (i *Imported) Promise(model consistency.Model) error {
	switch {
	case model == consistency.StrictSerializable || model == consistency.Linearizable:
	case model.Implies(consistency.SnapshotIsolation):
		i.snapshots = true
	default:
		return fmt.Errorf("consistency %s: a bank needs %s or a stronger model, since its total is only constant in a "+
			"snapshot",
			model, consistency.SnapshotIsolation)
	}
	return nil
}

// Checkers returns the checkers.
func (i *Imported) Checkers(limits checkers.Limits) []checkers.Checker {
	total := &steady{i.Overdrafts, i.Total}
	events := i.Events
	ended := make(map[string]int) // by key: the end of the first read
	for _, e := range events {
		if _, known := ended[e.Key]; e.F == Read && e.Type == histories.OK && !known {
			ended[e.Key] = e.Index
		}
	}
	reads := func(op histories.Operation) bool {
		first, known := ended[op.Key]
		return op.F == Read && known && op.Invoked > first // the first read sets the balances
	}
	strict := &linearizability.Checker{
		Model: unknownBank(i.Overdrafts), Sums: numbers(nil, !i.Overdrafts), Reads: reads, Limits: limits,
	}
	if i.snapshots {
		return []checkers.Checker{onlyTotals{total, strict}}
	}
	return []checkers.Checker{strict, total}
}

// unknownBank is the model of a bank with the balances of the first read. A state is a list of balances
// without trailing zeros; nil: still unknown.
func unknownBank(overdrafts bool) porcupine.Model {
	step := func(state []int64, op histories.Operation) (bool, []int64) { return stepUnknown(state, op, overdrafts) }
	model := models.Of(nil, step, describe, func(state []int64) string { return fmt.Sprint(state) })
	model.Equal = func(a, b any) bool {
		return (a.([]int64) == nil) == (b.([]int64) == nil) && slices.Equal(a.([]int64), b.([]int64))
	}
	model.Hash = func(s any) uint64 { return mix(s.([]int64)) }
	return model
}

func stepUnknown(state []int64, op histories.Operation, overdrafts bool) (bool, []int64) {
	list, _ := op.Input.Ints()
	switch {
	case op.F == Read:
		got, is := op.Output.Ints()
		if !is {
			return true, state // without a result
		}
		got = trimmed(got)
		return state == nil || slices.Equal(got, state), got
	case op.F != Transfer || len(list) != 3:
		return false, state
	case state == nil:
		return true, nil
	}
	from, to, amount := list[0], list[1], list[2]
	next := slices.Clone(state)
	for int64(len(next)) <= max(from, to) {
		next = append(next, 0)
	}
	if next[from] < amount && !overdrafts {
		return op.Type != histories.OK, state
	}
	next[from] -= amount
	next[to] += amount
	return true, trimmed(next)
}

// trimmed returns balances without trailing zeros, and never nil.
func trimmed(balances []int64) []int64 {
	n := len(balances)
	for n > 0 && balances[n-1] == 0 {
		n--
	}
	return append(make([]int64, 0, n), balances[:n]...)
}

// onlyTotals is the checker of a bank that need not be linearizable. There is no search for an order of the transfers
// that a weaker model allows, so only a linearizable history is proven to satisfy that model.
type onlyTotals struct {
	*steady
	strict *linearizability.Checker
}

// Check marks a result with constant totals as incomplete, unless the history is linearizable.
func (o onlyTotals) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	result := o.steady.Check(ctx, run)
	if result.Verdict != checkers.Valid {
		return result
	}
	strict := o.strict.Check(ctx, run)
	if strict.Verdict == checkers.Valid {
		return result
	}
	result.Unfinished = strict.Unfinished
	result.Summary = "the totals are constant, but no order of the transfers was found that explains the balances, and " +
		"only a linearizable one is searched for: " + result.Summary
	return o.strict.Limits.MarkIncomplete(result)
}

// steady checks that all reads of a bank have the same total.
type steady struct {
	overdrafts bool
	total      *int64 // nil: unknown
}

// Name is "bank-total".
func (*steady) Name() string { return new(sums).Name() }

// Check compares the total of each read with the known one, or with that of the first read.
func (s *steady) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, readsOfBalances)
	type total struct {
		sum  int64
		read histories.Operation
	}
	first := make(map[string]total)
	for _, op := range histories.Operations(run.History) {
		list, is := op.Output.Ints()
		if op.F != Read || op.Type != histories.OK || !is {
			continue
		}
		found.Count(readsOfBalances, 1)
		sum, least := int64(0), int64(math.MaxInt64)
		missing := -1
		for account, balance := range list {
			if _, is := histories.TextOf(balance); is {
				missing = account
				continue
			}
			sum, least = sum+balance, min(least, balance)
		}
		before, known := first[op.Key]
		switch {
		case missing >= 0:
			found.Add("missing balance", []histories.Operation{op},
				"a read of %s returned no number as the balance of account %d (%s)",
				cmp.Or(op.Key, "the bank"), missing, op.Output)
		case s.total != nil && sum != *s.total:
			found.Add("wrong total", []histories.Operation{op}, "a read of %s returned a total of %d (%s), but the bank has %d",
				cmp.Or(op.Key, "the bank"), sum, op.Output, *s.total)
		case !known:
			first[op.Key] = total{sum, op}
		case sum != before.sum:
			found.Add("wrong total", []histories.Operation{before.read, op},
				"a read of %s returned a total of %d (%s), and an earlier one %d (%s), although transfers do not change it",
				cmp.Or(op.Key, "the bank"), sum, op.Output, before.sum, before.read.Output)
		}
		if least < 0 && !s.overdrafts {
			found.Add("overdrawn account", []histories.Operation{op}, "a read of %s returned a negative balance (%s)",
				cmp.Or(op.Key, "the bank"), op.Output)
		}
	}
	return found.Result()
}
