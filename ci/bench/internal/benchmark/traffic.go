package benchmark

// This file generates the histories that the benchmarks check. It hands over each event at once and stores none,
// so that a long history does not distort a measurement of memory.

import (
	"io"
	"math/rand/v2"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
)

// Store is a correct system together with the requests of its clients.
type Store interface {
	// Next returns the invocation of the next operation.
	Next() histories.Event
	// Apply lets an operation take effect, and turns its invocation, whose type is already OK, into its completion.
	Apply(op *histories.Event)
}

// Generator generates one history, which depends only on its seed.
type Generator struct {
	Random *rand.Rand
	Now    time.Duration // the time of the next event
	Step   time.Duration // the time between two events

	sink              func(*histories.Event)
	event             histories.Event
	events, processes int
}

// NewGenerator returns a generator that calls sink with each event. The event is valid until sink returns.
func NewGenerator(seed uint64, sink func(*histories.Event)) *Generator {
	return &Generator{Random: rand.New(rand.NewPCG(seed, 1)), Step: time.Microsecond, sink: sink}
}

// Emit adds an event to the history, and sets its index and its time.
func (g *Generator) Emit(e histories.Event) {
	e.Index, e.Time = g.events, g.Now
	g.event = e
	g.events++
	g.Now += g.Step
	g.sink(&g.event)
}

// Invoke adds the invocation of an operation by a new process, and returns it.
func (g *Generator) Invoke(op histories.Event) histories.Event {
	op.Type = histories.Invoke
	op.Process = g.newProcess()
	g.Emit(op)
	return op
}

// Complete adds an operation that overlaps with no other and returns result.
func (g *Generator) Complete(op histories.Event, result histories.Value) {
	op = g.Invoke(op)
	op.Type = histories.OK
	op.Value = result
	g.Emit(op)
}

func (g *Generator) newProcess() int {
	g.processes++
	return g.processes - 1
}

// Run adds the operations of concurrent clients. In each step a random client invokes an operation, lets it take
// effect, or completes it. A client continues as a new process after an indeterminate operation.
func (g *Generator) Run(store Store, clients, operations int) {
	ops := make([]histories.Event, clients)
	busy := make([]bool, clients)
	for i := range ops {
		ops[i].Process = g.newProcess()
	}
	for invoked, completed := 0, 0; completed < operations; {
		client := g.Random.IntN(clients)
		op := &ops[client]
		switch {
		case !busy[client] && invoked < operations:
			process := op.Process
			*op = store.Next()
			op.Type = histories.Invoke
			op.Process = process
			busy[client] = true
			invoked++
			g.Emit(*op)
		case !busy[client]:
		case op.Type == histories.Invoke:
			op.Type = histories.OK
			store.Apply(op)
			if op.Type == histories.Info {
				g.Emit(*op)
				busy[client] = false
				completed++
				op.Process = g.newProcess()
			}
		default:
			g.Emit(*op)
			busy[client] = false
			completed++
		}
	}
}

// WriteFile writes the events that generate passes to its sink to a history file.
func WriteFile(path string, started time.Time, generate func(sink func(*histories.Event))) error {
	return files.Replace(path, 0o600, func(file io.Writer) error {
		out, err := histories.NewWriter(file, histories.Header{Run: "bench", Started: started})
		if err != nil {
			return err
		}
		generate(func(e *histories.Event) {
			if err == nil {
				err = out.Write(e)
			}
		})
		if err != nil {
			return err
		}
		return out.Flush()
	})
}
