// Package eventual has workloads on objects that each node answers from its own copy: Maelstrom's broadcast and g-set
// on a set that only grows, and its g-counter and pn-counter on a counter. A read may lack changes during the run. Once
// all faults are healed and the nodes have had time to exchange changes, each node must return all of them.
package eventual

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/workloads"
)

// The names of the workloads. They differ only in the requests that clients send.
const (
	Broadcast = "broadcast"
	GSet      = "g-set"
)

// The operations.
const (
	Add  = "add"
	Read = "read" // all elements
)

// Set is the interface of the clients.
type Set interface {
	// AddToCopy adds an element, which other nodes may get later.
	AddToCopy(ctx context.Context, element int64) (histories.Reply, error)
	// ReadCopy returns all elements that the node has, in any order.
	ReadCopy(ctx context.Context) (histories.Reply, error)
}

const (
	finalReads  = 10 // of each node
	finalPause  = time.Second
	maxElements = 100_000 // then the clients end: a read returns all of them, and a client accepts 1 MiB
	alternately = 700     // elements until which a read follows each add, to measure how long they take
	readGrowth  = 20      // further elements after which reads are one add rarer, so that a history grows linearly
)

// Workload is one of the workloads.
type Workload struct {
	name  string
	pause time.Duration // before a final read is repeated that lacks elements

	mu    sync.Mutex
	known map[int64]bool // elements that the final reads must return
}

var _ workloads.Workload = (*Workload)(nil)

// New returns the workload with a name.
func New(name string) *Workload {
	return &Workload{name: name, pause: finalPause, known: make(map[int64]bool)}
}

// Name returns the name of the workload.
func (w *Workload) Name() string { return w.name }

// Fits checks that a client implements [Set].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Set); !ok {
		return fmt.Errorf("the %s workload needs an eventually consistent set, which the system's client does not support",
			w.name)
	}
	return nil
}

// Perform performs one operation once. A final read that lacks elements is repeated after a pause, so that all final
// reads of a node together give it ten seconds.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	set, fits := client.(Set)
	element, hasElement := op.Value.Int()
	switch {
	case fits && op.F == Add && hasElement:
		return set.AddToCopy(ctx, element)
	case !fits || op.F != Read:
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s by a %T: not an operation of the %s workload", op.F,
			client, w.name))
	}
	return readFinal(ctx, op, w.pause, w.complete, set.ReadCopy)
}

// readFinal reads once, and if a final read is not complete, again after a pause.
func readFinal(ctx context.Context, op workloads.Op, pause time.Duration, complete func(histories.Value) bool,
	read func(context.Context) (histories.Reply, error),
) (histories.Reply, error) {
	reply, err := read(ctx)
	if err != nil || !op.Final || complete(reply.Value) {
		return reply, err
	}
	if deadline, limited := ctx.Deadline(); limited {
		pause = min(pause, time.Until(deadline)/2)
	}
	time.Sleep(pause)
	return read(ctx)
}

// complete reports whether a read returned all known elements.
func (w *Workload) complete(read histories.Value) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := 0
	elements, _ := read.Elements()
	for _, element := range slices.Compact(slices.Sorted(slices.Values(elements))) {
		if w.known[element] {
			found++
		}
	}
	return found == len(w.known)
}

// NewGenerator returns the generator of a run.
func (w *Workload) NewGenerator(uint64, int) workloads.Generator { return &generator{workload: w} }

type generator struct {
	workload *Workload
	last     int64 // element
	nextRead int64 // the element before which a read comes
}

// Next adds the next element, or reads.
func (g *generator) Next(workloads.Moment) workloads.Step {
	if g.last >= g.nextRead {
		g.nextRead = g.last + 1 + max(0, g.last-alternately)/readGrowth
		return workloads.Perform(workloads.Op{F: Read})
	}
	if g.last == maxElements {
		return workloads.End()
	}
	g.last++
	return workloads.Perform(workloads.Op{F: Add, Value: histories.Int(g.last)})
}

// Completed records the elements that must not be lost.
func (g *generator) Completed(op histories.Operation) {
	g.workload.mu.Lock()
	defer g.workload.mu.Unlock()
	for _, element := range shown(op) {
		if element > 0 && element <= g.last {
			g.workload.known[element] = true
		}
	}
}

// shown returns the elements that an operation proves to be in the set.
func shown(op histories.Operation) []int64 {
	if op.Type != histories.OK {
		return nil
	}
	if element, ok := op.Input.Int(); ok && op.F == Add {
		return []int64{element}
	}
	elements, _ := op.Output.Elements()
	return elements
}

// Final returns the last reads.
func (g *generator) Final() []workloads.Op { return lastReads() }

func lastReads() []workloads.Op {
	return slices.Repeat([]workloads.Op{{F: Read, Final: true}}, finalReads)
}

// Checkers returns the checker for lost elements.
func (w *Workload) Checkers(checkers.Limits) []checkers.Checker {
	return []checkers.Checker{presence{}}
}

// ImportedCheckers returns the checkers for the history of another tool. It has all additions, whereas that of a run
// lacks those of the readiness probe.
func ImportedCheckers() []checkers.Checker { return []checkers.Checker{presence{allAdditions: true}} }

// copyOf names the copy that a final read shows. A node is read repeatedly until it has converged, so only its last
// read counts. A read without a node may be the only one of its copy, so each such read counts.
func copyOf(read histories.Operation) string {
	if read.Node != "" {
		return read.Node
	}
	return fmt.Sprintf("the node of event %d", read.Invoked)
}

// presence checks that the last read of each node returned each element that was acknowledged, or read before the final
// reads.
type presence struct {
	allAdditions bool // the history has all of them, so a read may return no other element
}

// Name is "eventual-presence".
func (presence) Name() string { return "eventual-presence" }

// Timed is true: see [checkers.Result].
func (presence) Timed() bool { return true }

// Check reads the history once.
func (p presence) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, "elements in the last reads")
	adds, known := make(map[int64]histories.Operation), make(map[int64]histories.Operation)
	last := make(map[string]histories.Operation) // by node
	var reads []histories.Operation
	for _, op := range histories.Operations(run.History) {
		if element, ok := op.Input.Int(); ok && op.F == Add {
			if first, again := adds[element]; !again || first.Type == histories.Fail {
				adds[element] = op
			}
		}
		if op.F == Read && op.Type == histories.OK {
			reads = append(reads, op)
		}
		if op.Final {
			if op.Type == histories.OK {
				last[copyOf(op)] = op
			}
			continue
		}
		for _, element := range shown(op) {
			if _, before := known[element]; !before {
				known[element] = op
			}
		}
	}
	for i := range run.History {
		if e := &run.History[i]; e.Final && e.Cut { // the missing elements may have arrived with that answer
			delete(last, e.Node)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(last)) {
		read := last[node]
		elements, _ := read.Output.Elements()
		present := lists.Set(elements)
		for _, element := range slices.Sorted(maps.Keys(known)) {
			by := known[element]
			add, added := adds[element]
			switch {
			case !added: // by a request of the readiness probe
			case present[element]:
				found.Count("elements in the last reads", 1)
			case by.F == Add:
				found.Add("lost element", []histories.Operation{by, read},
					"%s acknowledged %d, but the last read%s does not return it", checkers.NodeOf(by), element, checkers.On(read))
			default:
				found.Add("lost element", []histories.Operation{add, by, read},
					"a read%s returned %d, but the last read%s does not", checkers.On(by), element, checkers.On(read))
			}
		}
	}
	p.findUnexpected(found, adds, reads)
	found.Measure("elements were in every read", delays(known, reads))
	return found.Result()
}

// findUnexpected adds a violation for each read with an element that no operation can have added by then. The
// history of a run lacks the additions of the probes, but their elements are above those of the workload.
func (p presence) findUnexpected(
	found *checkers.Findings, adds map[int64]histories.Operation, reads []histories.Operation,
) {
	for _, read := range reads {
		elements, _ := read.Output.Elements()
		for _, element := range elements {
			core, why := []histories.Operation{read}, "which was never added"
			switch add, isAdded := adds[element]; {
			case !isAdded && (p.allAdditions || element <= maxElements):
			case isAdded && add.Type == histories.Fail:
				core, why = []histories.Operation{add, read}, "whose addition definitely failed"
			case isAdded && add.Invoked > read.Returned:
				core, why = []histories.Operation{read, add}, "before its addition began"
			default:
				continue
			}
			found.Add("unexpected element", core, "a read%s returned %d, %s", checkers.On(read), element, why)
			break
		}
	}
}

// delays returns for each element the time from the operation that proved it to the last read without it, as the
// checker set-full of Jepsen does.
func delays(known map[int64]histories.Operation, reads []histories.Operation) []time.Duration {
	elements := slices.SortedFunc(maps.Keys(known), func(a, b int64) int {
		return cmp.Compare(known[a].Return, known[b].Return)
	})
	took := make([]time.Duration, len(elements))
	for _, read := range reads {
		list, _ := read.Output.Elements()
		present := lists.Set(list)
		for i, element := range elements {
			since := read.Call - known[element].Return
			if since <= 0 {
				break
			}
			if !present[element] {
				took[i] = max(took[i], since)
			}
		}
	}
	return took
}
