package benchmark

import (
	"strconv"

	"github.com/capsize-raft/capsize/histories"
)

// Mix describes a history of registers k0, k1 and so on. Half of its operations are reads, and the others are writes of
// unique values. Half of the writes that are never answered take effect later.
type Mix struct {
	Seed                      uint64
	Operations, Clients, Keys int
	Crashed                   float64 // the share of indeterminate operations
	Unanswered                int     // additional writes that start before all others and are never answered
	Wrong                     bool    // whether the last operation reads a value that was replaced long before
}

// Generate calls sink with each event of the history.
func (m Mix) Generate(sink func(*histories.Event)) {
	r := &registers{Mix: m, g: NewGenerator(m.Seed, sink), values: make(map[string]histories.Value)}
	for i := range m.Unanswered {
		if write := r.g.Invoke(r.write("k0")); (m.Unanswered-i)%2 == 1 {
			r.late = append(r.late, write)
		}
	}
	if !m.Wrong {
		r.g.Run(r, m.Clients, m.Operations)
		return
	}
	r.g.Run(r, m.Clients, m.Operations-1)
	r.g.Complete(histories.Event{F: "read", Key: "k0", Node: "n1"}, r.old)
}

// registers is the store of a Mix.
type registers struct {
	Mix
	g                *Generator
	values           map[string]histories.Value
	invoked, written int
	old              histories.Value   // the value of k0 after half of the operations
	late             []histories.Event // indeterminate writes that have yet to take effect
}

func (r *registers) Next() histories.Event {
	r.invoked++
	if r.invoked == r.Operations/2 {
		r.old = r.values["k0"]
	}
	key := "k" + strconv.Itoa(r.g.Random.IntN(r.Keys))
	if r.g.Random.IntN(2) == 0 {
		return r.write(key)
	}
	return histories.Event{F: "read", Key: key, Node: "n1"}
}

func (r *registers) write(key string) histories.Event {
	r.written++
	return histories.Event{F: "write", Key: key, Node: "n1", Value: histories.Int(int64(r.written))}
}

func (r *registers) Apply(op *histories.Event) {
	if r.g.Random.Float64() < r.Crashed {
		op.Type = histories.Info
		op.Error = "timed out"
		if op.F == "write" && r.g.Random.IntN(2) == 0 {
			r.late = append(r.late, *op)
		}
		return
	}
	if last := len(r.late) - 1; last >= 0 && r.g.Random.IntN(50) == 0 {
		r.values[r.late[last].Key] = r.late[last].Value
		r.late = r.late[:last]
	}
	if op.F == "write" {
		r.values[op.Key] = op.Value
	}
	op.Value = r.values[op.Key]
}
