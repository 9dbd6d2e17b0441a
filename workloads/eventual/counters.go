package eventual

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// The names of the workloads on a counter of which each node has a copy. [GCounter] only grows.
const (
	GCounter  = "g-counter"
	PNCounter = "pn-counter"
)

// Counter is the interface of the clients.
type Counter interface {
	// AddToTotal adds a number, which other nodes may get later.
	AddToTotal(ctx context.Context, delta int64) (histories.Reply, error)
	// ReadTotal returns the sum of the numbers that the node has.
	ReadTotal(ctx context.Context) (histories.Reply, error)
}

// maxDelta is so large that few sums of indeterminate numbers equal that of a lost one, and so small that a total fits
// in 32 bits.
const maxDelta = 1000

// Counters is a workload on a counter.
type Counters struct {
	name  string
	pause time.Duration // before a final read is repeated

	mu      sync.Mutex
	sum     int64 // of the acknowledged numbers
	unknown bool  // a number is indeterminate
}

var _ workloads.Workload = (*Counters)(nil)

// NewCounters returns the workload with a name.
func NewCounters(name string) *Counters { return &Counters{name: name, pause: finalPause} }

// Name returns the name of the workload.
func (w *Counters) Name() string { return w.name }

// Fits checks that a client implements [Counter].
func (w *Counters) Fits(client any) error {
	if _, ok := client.(Counter); !ok {
		return fmt.Errorf("the %s workload needs an eventually consistent counter, which the system's client "+
			"does not support", w.name)
	}
	return nil
}

// Perform performs one operation once. Final reads are repeated for ten seconds, unless they return the only possible
// total.
func (w *Counters) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	counter, fits := client.(Counter)
	delta, hasDelta := op.Value.Int()
	switch {
	case fits && op.F == Add && hasDelta:
		return counter.AddToTotal(ctx, delta)
	case !fits || op.F != Read:
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s by a %T: not an operation of the %s workload", op.F,
			client, w.name))
	}
	return readFinal(ctx, op, w.pause, w.complete, counter.ReadTotal)
}

func (w *Counters) complete(read histories.Value) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	total, _ := read.Int()
	return !w.unknown && total == w.sum
}

// NewGenerator returns the generator of a run, with as many reads as additions.
func (w *Counters) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &counting{workload: w, dice: rolling.NewDice(seed, threads)}
}

type counting struct {
	workload *Counters
	dice     rolling.Dice
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *counting) Next(now workloads.Moment) workloads.Step {
	random := g.dice[now.Thread]
	if random.IntN(2) == 0 {
		return workloads.Perform(workloads.Op{F: Read})
	}
	delta := 1 + random.Int64N(maxDelta)
	if g.workload.name == PNCounter && random.IntN(2) == 0 {
		delta = -delta
	}
	return workloads.Perform(workloads.Op{F: Add, Value: histories.Int(delta)})
}

// Completed adds up the acknowledged numbers.
func (g *counting) Completed(op histories.Operation) {
	w := g.workload
	w.mu.Lock()
	defer w.mu.Unlock()
	delta, adds := op.Input.Int()
	switch {
	case !adds:
	case op.Type == histories.OK:
		w.sum += delta
	case op.Type == histories.Info:
		w.unknown = true
	}
}

// Final returns the last reads.
func (g *counting) Final() []workloads.Op { return lastReads() }

// Checkers returns the checker of the totals.
func (w *Counters) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{totals{}} }
