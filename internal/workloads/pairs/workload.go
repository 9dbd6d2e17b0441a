package pairs

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Workload is the workload "pairs" of one run. Its operations are the write and the read of a register, and the
// operation "change", which sends the earlier requests ahead of a write. It is safe for concurrent use.
type Workload struct {
	Requests []declared.Request
	// Pairs is set before the clients start.
	Pairs []*Pair

	used atomic.Int64
	// prepared is a set of numbers.
	prepared sync.Map
}

// Name is "pairs".
func (*Workload) Name() string { return declared.Pairs }

// WhatToAdd tells a user how to get a pair.
const WhatToAdd = "add a read that shows the `.Value` that a change has stored under a new `.Key`"

// MayExist reports whether some requests can have a pair, as far as that is known without sending them.
func MayExist(all []declared.Request) bool {
	return slices.ContainsFunc(all, func(r declared.Request) bool { return r.IsRead }) &&
		slices.ContainsFunc(all, declared.Request.MayBeShown)
}

// Fits accepts the clients of a system file whose requests can have a pair.
func (w *Workload) Fits(client any) error {
	if _, sends := client.(declared.Client); !sends || !MayExist(w.Requests) {
		return errors.New("the workload pairs needs a change with .Value and a read in a system file")
	}
	return nil
}

// Checkers returns the checker that demands that the values were read back. A run in which some were wrong also gets
// [CheckersOfSuspects].
func (*Workload) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{readBack{}} }

// Of returns the pair of a register that an operation uses.
func (w *Workload) Of(n Number) *Pair {
	choices := w.Pairs
	if keyscan.Key(n).IsValid() {
		// A script expects one entry for each write, and a read of all keys may show only some of them.
		choices = prefer(choices, func(p *Pair) bool { return len(p.Earlier) == 0 })
		choices = prefer(choices, func(p *Pair) bool { return p.Read.UsesKey && p.SharedKey == "" })
	}
	return choices[int(n)%len(choices)]
}

func prefer(all []*Pair, isBetter func(*Pair) bool) []*Pair {
	if better := lists.Filter(all, isBetter); len(better) > 0 {
		return better
	}
	return all
}

// Unused returns a new register of a pair for a check.
func (w *Workload) Unused(p *Pair) Number {
	for {
		if n := firstOfChecks + Number(w.used.Add(1)); w.Of(n) == p {
			return n
		}
	}
}

// Perform performs an operation once.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	if len(w.Pairs) == 0 {
		// The run cannot be valid, but it must not look as if the cluster did not serve.
		return client.(workloads.ByName).PerformByName(ctx, declared.Application, op.F, keyscan.ReadyKey, histories.Nil)
	}
	sender := client.(declared.Client)
	n, isRegister := NumberOf(op.Key)
	switch {
	case !isRegister:
		return histories.Reply{}, w.Probe(ctx, sender, op)
	case op.F == register.Read:
		return w.read(ctx, sender, n, op.Final && op.Node != "")
	case op.F == register.Write:
		return histories.Reply{}, w.write(ctx, sender, n)
	}
	err := w.Of(n).Prepare(ctx, sender, n)
	if err == nil {
		w.prepared.Store(n, true)
	}
	return histories.Reply{}, err
}

// read returns the value, nothing, or the word "unclear". isServing is true if the node has just shown a newer value,
// so that an unclear answer is no error.
func (w *Workload) read(ctx context.Context, c declared.Client, n Number, isServing bool) (histories.Reply, error) {
	switch sight, err := w.Of(n).Look(ctx, c, n); {
	case sight == Shown:
		return histories.Reply{Value: histories.Int(n.Value())}, nil
	case err != nil || sight == Missing || isServing && w.Of(n).Echo == nil:
		return histories.Reply{}, err
	}
	return histories.Reply{Value: histories.Int(histories.Word("unclear"))}, nil
}

func (w *Workload) write(ctx context.Context, client declared.Client, n Number) error {
	if _, isPrepared := w.prepared.Load(n); isPrepared {
		return w.Of(n).Complete(ctx, client, n)
	}
	return w.Of(n).Write(ctx, client, n)
}

// Probe shows whether a node serves changes or reads, with requests that remove no value. A refusal is service too.
func (w *Workload) Probe(ctx context.Context, client declared.Client, op workloads.Op) error {
	if op.F == register.Read {
		return w.probeReads(ctx, client)
	}
	p := *w.Pairs[0]
	if op.Key != keyscan.ReadyKey {
		// The caller has chosen the key for its Raft group.
		p.SharedKey = op.Key
	}
	err := p.Write(ctx, client, w.Unused(w.Pairs[0]))
	if errors.As(err, new(*histories.Refusal)) {
		return nil
	}
	return err
}

// probeReads succeeds if the node serves any of the reads. A follower may serve one and leave another to the leader,
// and the checks expect a node that has served a read to do so again.
func (w *Workload) probeReads(ctx context.Context, client declared.Client) (err error) {
	isTried := make(map[string]bool)
	for _, p := range w.Pairs {
		if isTried[p.Read.Name] {
			continue
		}
		isTried[p.Read.Name] = true
		if _, err = p.Look(ctx, client, p.Sample); !errors.As(err, new(*histories.NotLeader)) {
			break
		}
	}
	return err
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{workload: w, dice: rolling.NewDice(seed, threads), next: firstOfWorkload}
}

type generator struct {
	workload *Workload
	dice     rolling.Dice
	next     Number
	// prepared holds the registers that wait for their writes. If a write followed its earlier requests at once, a leader
	// that has lost its quorum would never get that far.
	prepared []Number
	// recent holds the latest acknowledged registers, and stored counts all of them.
	recent []Number
	stored int
}

const (
	// maxValuesPerSecond bounds the state of the application, from which nothing is ever removed.
	maxValuesPerSecond = 100
	maxPrepared        = 32
	maxRecent          = 8
)

// Next writes a new register, or reads one of the latest.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	dice := g.dice[now.Thread]
	isAhead := float64(g.stored) > maxValuesPerSecond*(now.Now.Seconds()+1)
	switch {
	case len(g.workload.Pairs) == 0:
		return workloads.Perform(workloads.Op{F: declared.Change, Key: keyscan.ReadyKey})
	case len(g.recent) > 0 && (isAhead || dice.IntN(3) == 0):
		return workloads.Perform(workloads.Op{F: register.Read, Key: g.recent[dice.IntN(len(g.recent))].Key()})
	case dice.IntN(maxPrepared) < len(g.prepared):
		n := g.prepared[0]
		g.prepared = g.prepared[1:]
		return workloads.Perform(WriteOp(n))
	}
	n := g.next
	g.next++
	if g.next == firstOfChecks {
		// Only a very long run gets here.
		g.next *= 10
	}
	if len(g.workload.Of(n).Earlier) > 0 {
		return workloads.Perform(PrepareOp(n))
	}
	return workloads.Perform(WriteOp(n))
}

// PrepareOp returns the operation that sends the earlier requests of a register.
func PrepareOp(n Number) workloads.Op { return workloads.Op{F: declared.Change, Key: n.Key()} }

// WriteOp returns the operation that writes a register.
func WriteOp(n Number) workloads.Op {
	return workloads.Op{F: register.Write, Key: n.Key(), Value: histories.Int(n.Value())}
}

// Completed notes which registers are prepared or written.
func (g *generator) Completed(op histories.Operation) {
	switch n, isRegister := NumberOf(op.Key); {
	case !isRegister || op.Type != histories.OK:
	case op.F == declared.Change:
		g.prepared = append(g.prepared, n)
	case op.F == register.Write:
		g.stored++
		g.recent = append(g.recent[max(0, len(g.recent)+1-maxRecent):], n)
	}
}

// Final returns a read that shows whether a node has recovered. The values are read back later.
func (*generator) Final() []workloads.Op {
	return []workloads.Op{{F: register.Read, Key: keyscan.ReadyKey, Final: true}}
}
