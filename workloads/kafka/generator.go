package kafka

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/kafka"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

const (
	assignEvery = 64 // operations of a thread, on average
	finalPolls  = 10
)

// FinalReadsOf implements [rolling.Workload].
func (*Workload) FinalReadsOf(key string) []workloads.Op {
	fromBeginning := histories.Micro{F: kafka.Poll, Key: key, Value: histories.Int(0)}
	return []workloads.Op{{F: kafka.Poll, Value: histories.Micros(fromBeginning), Final: true}}
}

// UpdateOf implements [rolling.Workload].
func (*Workload) UpdateOf(key string, value int64) workloads.Op {
	send := histories.Micro{F: kafka.Send, Key: key, Value: histories.Int(value)}
	return workloads.Op{F: kafka.Send, Value: histories.Micros(send)}
}

// NewGenerator returns the generator of a run. Each thread is a consumer, too: it assigns itself the keys in use, polls
// them from their committed offsets, and commits what it polled. As many operations send messages.
func (w *Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	return &generator{
		workload: w, dice: rolling.NewDice(seed, threads), keys: rolling.New("", w.limits),
		consumers: make(map[int]*consumer),
	}
}

type generator struct {
	workload  *Workload
	dice      rolling.Dice
	keys      *rolling.Keys
	consumers map[int]*consumer // by process
}

type consumer struct {
	next        map[string]int64 // the offset to poll next of each assigned key
	uncommitted map[string]int64 // the highest polled offsets
}

// Next returns the thread's next operation. It never waits and never ends.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	random, c := g.dice[now.Thread], g.consumers[now.Process]
	if c == nil {
		c = &consumer{next: make(map[string]int64)}
		g.consumers[now.Process] = c
	}
	offsets := func(kind string, of map[string]int64) workloads.Step {
		return workloads.Perform(workloads.Op{F: kind, Value: histories.Micros(microsOf(kind, of)...)})
	}
	switch {
	case len(c.next) == 0 || random.IntN(assignEvery) == 0:
		return workloads.Perform(workloads.Op{F: kafka.Assign, Value: histories.Micros(g.inUse(kafka.Assign)...)})
	case len(c.uncommitted) > 0:
		polled := c.uncommitted
		c.uncommitted = nil
		return offsets(Commit, polled)
	case random.IntN(2) == 0:
		return offsets(kafka.Poll, c.next)
	}
	k := g.keys.At(g.keys.Choose(random))
	k.Use()
	return offsets(kafka.Send, map[string]int64{k.Name: k.Next()})
}

// microsOf returns a micro-operation with an integer for each key.
func microsOf(kind string, of map[string]int64) []histories.Micro {
	micros := make([]histories.Micro, 0, len(of))
	for key, n := range of {
		micros = append(micros, histories.Micro{F: kind, Key: key, Value: histories.Int(n)})
	}
	slices.SortFunc(micros, func(a, b histories.Micro) int { return compareKeys(a.Key, b.Key) })
	return micros
}

// compareKeys orders numbers as texts.
func compareKeys(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// inUse returns a micro-operation without a value for each key in use.
func (g *generator) inUse(kind string) []histories.Micro {
	var micros []histories.Micro
	for slot := range g.keys.Slots() {
		micros = append(micros, histories.Micro{F: kind, Key: g.keys.At(slot).Name})
	}
	return micros
}

// Completed follows the offsets of the consumers and the ends of the logs.
func (g *generator) Completed(op histories.Operation) {
	c := g.consumers[op.Process]
	if op.Type == histories.Info {
		delete(g.consumers, op.Process)
	}
	micros, _ := op.Output.Micros()
	if c == nil || op.Type != histories.OK {
		return
	}
	switch op.F {
	case kafka.Send:
		g.workload.reached(g.workload.acked, micros)
	case kafka.Poll:
		g.workload.reached(g.workload.polled, micros)
		c.uncommitted = make(map[string]int64)
		for _, m := range micros {
			if pair, found := m.Value.Ints(); found { // a final poll reports the end of a log, too
				c.next[m.Key] = max(c.next[m.Key], pair[0]+1)
				c.uncommitted[m.Key] = max(c.uncommitted[m.Key], pair[0])
			}
		}
	case kafka.Assign:
		next := make(map[string]int64)
		for _, m := range micros {
			next[m.Key], _ = m.Value.Int()
			if own, assigned := c.next[m.Key]; assigned {
				next[m.Key] = own
			}
		}
		c.next = next
	}
}

// Final returns polls of the keys in use, and of those with messages that no client has polled: first from the
// beginning, then of what is new.
func (g *generator) Final() []workloads.Op {
	keys := g.inUse(kafka.Poll)
	for _, key := range g.workload.behind() {
		if !slices.ContainsFunc(keys, func(m histories.Micro) bool { return m.Key == key }) {
			keys = append(keys, histories.Micro{F: kafka.Poll, Key: key})
		}
	}
	first := slices.Clone(keys)
	for i := range first {
		first[i].Value = histories.Int(0)
	}
	ops := slices.Repeat([]workloads.Op{{F: kafka.Poll, Value: histories.Micros(keys...), Final: true}}, finalPolls)
	ops[0].Value = histories.Micros(first...)
	return ops
}
