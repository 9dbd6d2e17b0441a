package main

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
)

const (
	clients      = 20
	registerKeys = 100
	maxAppends   = 32 // to a list, before a new one takes its place
)

// generator calls sink with each event of a history.
type generator func(operations int, sink func(*histories.Event))

// registers are reads and writes of unique values.
func registers(operations int, sink func(*histories.Event)) {
	benchmark.Mix{Seed: 1, Operations: operations, Clients: clients, Keys: registerKeys}.Generate(sink)
}

// withRevisions are the same with a revision in each answer, as in a run against etcd. The values of a key do not take
// effect in the order of their numbers, so these operations have one client.
func withRevisions(operations int, sink func(*histories.Event)) {
	benchmark.Mix{Seed: 1, Operations: operations, Clients: 1, Keys: registerKeys}.Generate(func(e *histories.Event) {
		if e.Type == histories.OK {
			e.Revision, _ = e.Value.Int()
		}
		sink(e)
	})
}

// withRepeats are the same with only five values, as in Jepsen's tests, so that each key needs a search.
func withRepeats(operations int, sink func(*histories.Event)) {
	registers(operations, func(e *histories.Event) {
		if n, is := e.Value.Int(); is {
			e.Value = histories.Int(n % 5)
		}
		sink(e)
	})
}

// shape describes a history of transactions that read and change keys, as Elle's generator does.
type shape struct {
	change        string  // It is "append" for lists and "w" for registers.
	keys          int     // This many keys are in use at a time.
	maxMicros     int     // No transaction has more micro-operations.
	indeterminate float64 // This share of the transactions has an unknown result, and half of those take effect.
	isStale       bool    // One read in the middle of the history misses most changes of its key.
}

// narrow returns the shape that Jepsen's tests have by default.
func narrow(change string) shape { return shape{change: change, keys: 10, maxMicros: 4} }

// wide returns a shape with many keys, long transactions and many unknown results.
func wide(change string) shape {
	return shape{change: change, keys: 1000, maxMicros: 10, indeterminate: 0.05}
}

// stale returns the same shape with a stale read.
func (s shape) stale() shape {
	s.isStale = true
	return s
}

func (s shape) generate(operations int, sink func(*histories.Event)) {
	g := benchmark.NewGenerator(1, sink)
	store := &transactions{
		shape: s, random: g.Random, appends: make([]int, s.keys), values: make(map[string][]int64),
		untilStale: operations / 2,
	}
	g.Run(store, clients, operations)
}

// transactions is a store of lists. A register is the last element of a list.
type transactions struct {
	shape
	random     *rand.Rand
	appends    []int // It counts the changes of all keys that were in use at each position.
	values     map[string][]int64
	untilStale int // No read is stale before this many more transactions have taken effect.
}

func (l *transactions) Next() histories.Event {
	micros := make([]histories.Micro, 1+l.random.IntN(l.maxMicros))
	for i := range micros {
		at := l.random.IntN(l.keys)
		micros[i] = histories.Micro{F: "r", Key: strconv.Itoa(l.appends[at]/maxAppends*l.keys + at)}
		if l.random.IntN(2) != 0 {
			micros[i].F, micros[i].Value = l.change, histories.Int(int64(l.appends[at]%maxAppends+1))
			l.appends[at]++
		}
	}
	return histories.Event{F: "txn", Value: histories.Micros(micros...)}
}

func (l *transactions) Apply(op *histories.Event) {
	if l.indeterminate == 0 || l.random.Float64() >= l.indeterminate {
		op.Value = l.perform(op.Value)
		return
	}
	op.Type = histories.Info
	if l.random.IntN(2) == 0 {
		l.perform(op.Value)
	}
}

// perform lets a transaction take effect, and returns its result.
func (l *transactions) perform(request histories.Value) histories.Value {
	l.untilStale--
	micros, _ := request.Micros()
	micros = slices.Clone(micros)
	for i, m := range micros {
		list := l.values[m.Key]
		if element, ok := m.Value.Int(); ok {
			l.values[m.Key] = append(list, element)
			continue
		}
		if l.isStale && l.untilStale <= 0 && len(micros) == 1 && len(list) > maxAppends/2 {
			l.isStale = false
			list = list[:1]
		}
		if l.change == "append" {
			micros[i].Value = histories.Ints(list...)
		} else if len(list) > 0 {
			micros[i].Value = histories.Int(list[len(list)-1])
		}
	}
	retained := 100 * l.keys
	for _, m := range micros { // a key that was replaced long ago is not used again
		if key, _ := strconv.Atoi(m.Key); key >= retained {
			delete(l.values, strconv.Itoa(key-retained))
		}
	}
	return histories.Micros(micros...)
}
