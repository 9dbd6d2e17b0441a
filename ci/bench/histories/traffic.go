package main

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/ci/bench/internal/traffic"
	"github.com/capsize-raft/capsize/histories"
)

const (
	clients      = 20
	registerKeys = 100
	listKeys     = 10 // lists in use
	maxAppends   = 32 // to a list, before a new one takes its place
	maxMicros    = 4
	retained     = 100 * listKeys
)

// generator calls sink with each event of a history.
type generator func(operations int, sink func(*histories.Event))

// registers are reads and writes of unique values.
func registers(operations int, sink func(*histories.Event)) {
	traffic.Mix{Seed: 1, Operations: operations, Clients: clients, Keys: registerKeys}.Generate(sink)
}

// withRevisions are the same with a revision in each answer, as in a run against etcd. The values of a key do not take
// effect in the order of their numbers, so these operations have one client.
func withRevisions(operations int, sink func(*histories.Event)) {
	traffic.Mix{Seed: 1, Operations: operations, Clients: 1, Keys: registerKeys}.Generate(func(e *histories.Event) {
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

// transactionsOf returns transactions that read and change keys, as Elle's generator does: by "append" or by "w".
func transactionsOf(change string) generator {
	return func(operations int, sink func(*histories.Event)) {
		g := traffic.New(1, sink)
		g.Run(&transactions{change: change, random: g.Random, values: make(map[string][]int64)}, clients, operations)
	}
}

// transactions is a store of lists, of which listKeys are in use at a time.
type transactions struct {
	change  string
	random  *rand.Rand
	appends [listKeys]int // to all lists that were in use at that position
	values  map[string][]int64
}

func (l *transactions) Next() histories.Event {
	micros := make([]histories.Micro, 1+l.random.IntN(maxMicros))
	for i := range micros {
		at := l.random.IntN(listKeys)
		micros[i] = histories.Micro{F: "r", Key: strconv.Itoa(l.appends[at]/maxAppends*listKeys + at)}
		if l.random.IntN(2) != 0 {
			micros[i].F, micros[i].Value = l.change, histories.Int(int64(l.appends[at]%maxAppends+1))
			l.appends[at]++
		}
	}
	return histories.Event{F: "txn", Value: histories.Micros(micros...)}
}

func (l *transactions) Apply(op *histories.Event) {
	micros, _ := op.Value.Micros()
	micros = slices.Clone(micros)
	for i, m := range micros {
		if element, ok := m.Value.Int(); ok {
			l.values[m.Key] = append(l.values[m.Key], element)
		} else if list := l.values[m.Key]; l.change == "append" {
			micros[i].Value = histories.Ints(list...)
		} else if len(list) > 0 {
			micros[i].Value = histories.Int(list[len(list)-1])
		}
	}
	op.Value = histories.Micros(micros...)
	for _, m := range micros { // a key that was replaced long ago is not used again
		if key, _ := strconv.Atoi(m.Key); key >= retained {
			delete(l.values, strconv.Itoa(key-retained))
		}
	}
}
