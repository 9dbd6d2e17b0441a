package main

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/ci/bench/internal/traffic"
	"github.com/capsize-raft/capsize/histories"
)

const (
	clients      = 20
	registerKeys = 100
	listKeys     = 10 // lists in use
	maxAppends   = 32 // to a list, before a new one takes its place
	maxMicros    = 4
)

// writeRegisters writes reads and writes of registers.
func writeRegisters(path string, operations int) error {
	return writeEDN(path, traffic.Mix{Seed: 1, Operations: operations, Clients: clients, Keys: registerKeys}.Generate)
}

// writeLists writes transactions that append to lists and read them, as Elle's generator does.
func writeLists(path string, operations int) error {
	return writeEDN(path, func(sink func(*histories.Event)) {
		g := traffic.New(1, sink)
		g.Run(&lists{random: g.Random, values: make(map[string][]int64)}, clients, operations)
	})
}

// writeEDN writes a history as Jepsen does, with integers as keys. Unlike jepsen.Write, it does not hold the history.
func writeEDN(path string, generate func(sink func(*histories.Event))) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	generate(func(e *histories.Event) {
		value := edn(e.Value)
		if key, ok := strings.CutPrefix(e.Key, "k"); ok {
			value = "[" + key + " " + value + "]"
		}
		_, _ = fmt.Fprintf(out, "{:index %d, :time %d, :type :%s, :process %d, :f :%s, :value %s}\n",
			e.Index, e.Time, e.Type, e.Process, e.F, value) // Flush returns the error
	})
	return errors.Join(out.Flush(), file.Close())
}

func edn(v histories.Value) string {
	if micros, ok := v.Micros(); ok {
		steps := make([]string, len(micros))
		for i, m := range micros {
			steps[i] = "[:" + m.F + " " + m.Key + " " + edn(m.Value) + "]"
		}
		return fmt.Sprint(steps)
	}
	if list, ok := v.Ints(); ok {
		return fmt.Sprint(list)
	}
	if n, ok := v.Int(); ok {
		return fmt.Sprint(n)
	}
	return "nil"
}

// lists is a store of lists, of which listKeys are in use at a time.
type lists struct {
	random  *rand.Rand
	appends [listKeys]int // to all lists that were in use at that position
	values  map[string][]int64
}

func (l *lists) Next() histories.Event {
	micros := make([]histories.Micro, 1+l.random.IntN(maxMicros))
	for i := range micros {
		at := l.random.IntN(listKeys)
		micros[i] = histories.Micro{F: "r", Key: strconv.Itoa(l.appends[at]/maxAppends*listKeys + at)}
		if l.random.IntN(2) != 0 {
			micros[i].F, micros[i].Value = "append", histories.Int(int64(l.appends[at]%maxAppends+1))
			l.appends[at]++
		}
	}
	return histories.Event{F: "txn", Value: histories.Micros(micros...)}
}

func (l *lists) Apply(op *histories.Event) {
	micros, _ := op.Value.Micros()
	micros = slices.Clone(micros)
	for i, m := range micros {
		if element, ok := m.Value.Int(); ok {
			l.values[m.Key] = append(l.values[m.Key], element)
		} else {
			micros[i].Value = histories.Ints(l.values[m.Key]...)
		}
	}
	op.Value = histories.Micros(micros...)
}
