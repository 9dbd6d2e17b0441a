package register

import (
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// FinalReadsOf implements [rolling.Workload].
func (*Workload) FinalReadsOf(key string) []workloads.Op {
	return []workloads.Op{{F: Read, Key: key, Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (*Workload) UpdateOf(key string, value int64) workloads.Op {
	return workloads.Op{F: Write, Key: key, Value: histories.Int(value)}
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	g := &generator{options: w.options, dice: rolling.NewDice(seed, threads), keys: rolling.New("k", w.options.limits())}
	return generators.Roam(w.options.Roam, roamAfter, g)
}

// roamAfter is the number of consecutive failures after which a client goes to another node.
const roamAfter = 3

// generator chooses operations. Each thread has a random sequence for the slots and kinds of its
// operations; the values come from the key.
type generator struct {
	options Options
	dice    rolling.Dice
	keys    *rolling.Keys
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	return workloads.Perform(g.op(now.Thread))
}

func (g *generator) op(thread int) workloads.Op {
	random, o := g.dice[thread], g.options
	// Both numbers are always taken, so that a thread's sequence does not depend on the others.
	slot, dice := g.keys.Choose(random), random.IntN(o.Reads+o.Writes+o.CAS+o.Stale)
	k := g.keys.At(slot)
	k.Use()
	switch {
	case dice < o.Reads:
		return workloads.Op{F: Read, Key: k.Name}
	case dice < o.Reads+o.CAS/4 && k.Seen > 0 && o.Name == Contention:
		// It expects the value of the next change. So it is mostly refused, and a late copy of it would succeed.
		value := k.Next()
		return workloads.Op{F: CAS, Key: k.Name, Value: histories.Ints(value+1, value)}
	case dice < o.Reads+o.CAS && k.Seen > 0:
		return workloads.Op{F: CAS, Key: k.Name, Value: histories.Ints(k.Seen, k.Next())}
	case dice >= o.Reads+o.CAS+o.Writes:
		return workloads.Op{F: Read, Key: k.Name, Stale: true}
	case o.Deletes && dice >= o.Reads+o.CAS+o.Writes-(o.Writes+3)/4:
		return workloads.Op{F: Delete, Key: k.Name}
	default:
		return workloads.Op{F: Write, Key: k.Name, Value: histories.Int(k.Next())}
	}
}

// Completed updates the last observed values and counts indeterminate changes.
func (g *generator) Completed(op histories.Operation) {
	k := g.keys.Named(op.Key)
	switch {
	case k == nil:
	case op.Type == histories.Info && op.F != Read:
		k.Crash()
	case op.Type != histories.OK || op.Stale:
	case op.F == Delete: // a compare-and-swap still expects the deleted value, which it must not find
	case op.F == CAS:
		if pair, ok := op.Input.Ints(); ok && len(pair) == 2 {
			k.Seen = pair[1]
		}
	case op.F == Write:
		if value, ok := op.Input.Int(); ok {
			k.Seen = value
		}
	default:
		if value, ok := op.Output.Int(); ok {
			k.Seen = value
		}
	}
}

// Final returns reads of the keys in use and of the last replaced ones.
func (g *generator) Final() []workloads.Op { return g.keys.Final(Read) }
