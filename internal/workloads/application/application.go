// Package application tests a system on its own requests, without knowing what they mean.
//
// The [Workload] sends random changes and reads. When the clients have stopped, a [Comparison] records the answers of
// the reads, and demands that no failover changes them. The checkers read what it has recorded in the history.
//
// # What is set aside
//
// A bug can hide behind each of the following excuses, so each has a limit:
//
//   - changing-field (control): a field also changes while the healed cluster is left alone. The verdict line names it.
//   - node-field (fact): a field has behaved like a node's name, role, term or index. It must be the same for all keys,
//     and no change may move it unless it is a rising index.
//   - stated-cleanup (statement): an application with a stated retention only removes data under a new leader. The
//     workload of package pairs still judges the values within that promise.
package application

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Workload is the workload "application".
type Workload struct {
	requests []declared.Request // each follows those whose values it needs
	keys     int
}

// maxKeys keeps the names few, so that requests meet each other's data, and so that all of them can be read often.
const maxKeys = 8

// New returns the workload of some requests.
func New(all []declared.Request, keys int) *Workload {
	return &Workload{all, min(max(keys, 1), maxKeys)}
}

// Name is "application".
func (*Workload) Name() string { return declared.Application }

// Fits rejects every client that does not perform the operations by their names.
func (*Workload) Fits(any) error {
	return errors.New("the application workload needs client.changes and client.reads in a system file")
}

// Perform is never called, because no client fits.
func (w *Workload) Perform(_ context.Context, client any, _ workloads.Op) (histories.Reply, error) {
	return histories.Reply{}, histories.InHarness(w.Fits(client))
}

// Requests returns the changes and the reads.
func (w *Workload) Requests() []declared.Request { return w.requests }

// HasReads reports whether there are answers for a [Comparison].
func (w *Workload) HasReads() bool {
	return slices.ContainsFunc(w.requests, func(r declared.Request) bool { return r.IsRead })
}

// Checkers returns the checker of that comparison.
func (w *Workload) Checkers(checkers.Limits) []checkers.Checker {
	return []checkers.Checker{answersChecker{w.HasReads()}}
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{Workload: w, dice: rolling.NewDice(seed, threads), kept: make(map[keptValue]bool)}
}

// keyName returns a name that suits most systems, because it has only a lower-case letter and digits.
func keyName(number int) string { return fmt.Sprint("k", number+1) }

// RequestOf returns the name of the request of an operation; "" if it has none.
func RequestOf(op *histories.Operation) (name string) {
	if x, is := op.Exchange(); is {
		return x.Request
	}
	if parts, _ := op.Input.Ints(); len(parts) > 0 && (op.F == declared.Change || op.F == declared.Read) {
		name, _ = histories.TextOf(parts[0])
	}
	return name
}

// HasWorked reports whether a change has succeeded, or whether a read has found something.
func HasWorked(op *histories.Operation) bool {
	if x, is := op.Exchange(); is {
		return x.Result == histories.Succeeded
	}
	return op.Type == histories.OK && !op.Output.Equal(histories.Int(0))
}

type generator struct {
	*Workload
	dice rolling.Dice
	kept map[keptValue]bool
	last int64
}

type keptValue struct{ key, name string }

// readEvery says how many operations there are for each read. Their answers are compared only at the end.
const readEvery = 5

// Next returns a random request for which the earlier ones have kept all values.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	dice := g.dice[now.Thread]
	key := keyName(dice.IntN(g.keys))
	possible := lists.Filter(g.requests, func(r declared.Request) bool {
		return !slices.ContainsFunc(r.Needs, func(name string) bool { return !g.kept[keptValue{key, name}] })
	})
	reads := dice.IntN(readEvery) == 0
	if wanted := lists.Filter(possible, func(r declared.Request) bool { return r.IsRead == reads }); len(wanted) > 0 {
		possible = wanted
	}
	r := possible[dice.IntN(len(possible))]
	if r.IsRead {
		return workloads.Perform(workloads.Op{F: declared.Read, Key: key, Value: histories.Ints(histories.Word(r.Name))})
	}
	g.last++
	value := histories.Ints(histories.Word(r.Name), g.last)
	return workloads.Perform(workloads.Op{F: declared.Change, Key: key, Value: value})
}

// Completed notes the values that an operation has kept.
func (g *generator) Completed(op histories.Operation) {
	name := RequestOf(&op)
	at := slices.IndexFunc(g.requests, func(r declared.Request) bool { return r.Name == name })
	if at < 0 || !HasWorked(&op) {
		return
	}
	for _, kept := range g.requests[at].Keeps {
		g.kept[keptValue{op.Key, kept}] = true
	}
}

// Final returns a read that shows whether a node has recovered.
func (*generator) Final() []workloads.Op {
	return []workloads.Op{{F: declared.Read, Key: keyscan.ReadyKey, Final: true}}
}
