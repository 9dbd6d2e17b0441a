// Package historyfile judges a history that is in a file instead of a run directory, and may be of another tool.
//
// [Open] reads the file once, and chooses the workload from all of its operations. If the verdict would depend on a
// guess, it returns a [Refusal] that says what the user must state. [History.Judge] runs the checkers of the workload,
// and reports how the file was read.
package historyfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/files"
	"github.com/capsize-raft/capsize/histories/jepsen"
	"github.com/capsize-raft/capsize/histories/reading"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/eventual"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Options say what a history does not.
type Options struct {
	Workload         string // empty: the operations decide
	Consistency      string // empty: the strictest model of the workload
	Initial          string // the value of each register at the beginning; empty: none
	NegativeBalances bool
	Total            *int64 // of a bank; nil: that of its first read
	Mapping          reading.Mapping
	Limits           checkers.Limits
	// MaxEvents is the length above which a history is checked from a temporary file, if its checkers can do that.
	MaxEvents int

	// Workloads are the names of the workloads that Capsize can run.
	Workloads []string
	// Checkers returns the checkers of one of them, at the promised consistency.
	Checkers func(workload string) ([]checkers.Checker, error)
	// Promise sets the promised consistency of an imported workload, which is nil if it has only one model.
	Promise func(workload any, name string) error
}

func (o *Options) workloads() string { return strings.Join(slices.Concat(o.Workloads, imported), ", ") }

// Refusal is the error of a file or an option that the user must correct.
type Refusal struct {
	Key, Value string // the option and its value; empty: Reason is the whole message
	Reason     string
}

// Error returns the reason.
func (r *Refusal) Error() string { return r.Reason }

func invalid(key, value, want string) error { return &Refusal{key, value, "want " + want} }

// History is a history that was read, with its checkers.
type History struct {
	spool
	source      string
	options     Options
	report      reading.Report
	foreign     bool // it is of another tool
	content     *content
	completions completions
	checkers    []checkers.Checker
	sorted      bool // its operations are in the order of their indices or times, not of their lines
}

// largeFile is the size from which a history moves to the temporary file at once, because it would do so anyway.
const largeFile = 8 << 20

// Open reads the history in a file, or in the directory of a test by Jepsen or etcd. The caller must close it.
func Open(ctx context.Context, path string, o Options) (*History, error) {
	if o.Workload != "" && !slices.Contains(o.Workloads, o.Workload) && !slices.Contains(imported, o.Workload) {
		return nil, invalid("workload", o.Workload, "one of "+o.workloads())
	}
	collector := memory.Begin(o.Limits.Memory) // so that garbage does not double what reading needs
	defer collector.End()
	return open(ctx, &History{source: path, options: o})
}

// open reads a history that has only its source and its options.
func open(ctx context.Context, h *History) (*History, error) {
	h.max = h.options.MaxEvents
	h.content = newContent()
	if info, err := os.Stat(h.source); err == nil && info.Size() > largeFile {
		h.max = min(h.max, keptEvents)
	}
	limit := newMemoryLimit(ctx, h.options.Limits.Memory)
	err := h.read(limit)
	if err == nil {
		err = h.chooseWorkload()
	}
	if err == nil {
		err = h.prepare(limit)
	}
	if err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// Close removes the temporary file.
func (h *History) Close() { h.remove() }

// Workload returns the workload. It is empty if the history has only the terms of nodes.
func (h *History) Workload() string { return h.report.Workload }

// Events returns the events, or the first ones of a history that is checked from a file.
func (h *History) Events() []histories.Event { return h.events }

// Checkers returns the checkers of the workload.
func (h *History) Checkers() []checkers.Checker { return h.checkers }

func (h *History) note(text string) { h.report.Notes = append(h.report.Notes, text) }

func (h *History) read(limit *memoryLimit) (err error) {
	keep := h.add
	reader := files.Reader{Mapping: h.options.Mapping, Sorted: h.sorted, Progress: limit.check}
	if initial := h.options.Initial; initial != "" {
		keep = histories.Beginning(valueOf(initial), keep)
		reader.Mapping.Outcomes = map[string]string{reading.ZeroRead: "ok"} // the user has said what 0 is
		maps.Copy(reader.Mapping.Outcomes, h.options.Mapping.Outcomes)
	}
	h.report, err = reader.Scan(h.source, func(e *histories.Event) error {
		if e.Process >= 0 {
			if err := h.content.add(e); err != nil {
				return err
			}
			h.completions.add(e)
		}
		return keep(e)
	})
	h.content.written = nil
	h.foreign = h.report.Format != files.OwnFormat
	if err == nil {
		err = h.end()
	}
	switch {
	case err == nil:
		return h.checkMapping()
	case errors.Is(err, errTemporary) || limit.ctx.Err() != nil:
		return err
	}
	return &Refusal{Reason: fmt.Sprintf("%s: %v", h.source, err)}
}

// checkMapping refuses a mapping with an entry that had no effect, because the user expects one.
func (h *History) checkMapping() error {
	unmatched := h.options.Mapping.Unmatched(h.report.Mapping)
	if len(unmatched) == 0 {
		return nil
	}
	return &Refusal{Reason: fmt.Sprintf("%s: nothing in the history matches %s of the mapping: correct or remove that",
		h.source, strings.Join(unmatched, ", "))}
}

// valueOf returns the value that a user means: an integer, or a text.
func valueOf(text string) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	return histories.Word(text)
}

func (h *History) chooseWorkload() (err error) {
	h.report.Workload = h.options.Workload
	if h.report.Workload == "" {
		if h.report.Workload, err = h.infer(); err != nil {
			return err
		}
		if names := h.unknownOperations(); len(names) > 0 {
			return &Refusal{Reason: fmt.Sprintf("%s: this looks like the workload %s, but %v", h.source, h.report.Workload,
				h.uncertain(names))}
		}
	}
	if h.options.Total != nil && h.report.Workload == "bank" && h.foreign {
		h.report.Workload = accounts
	}
	if h.options.Total != nil && h.report.Workload != accounts {
		return invalid("--total", fmt.Sprint(*h.options.Total), "the history of another tool's bank, not the workload "+
			h.report.Workload)
	}
	if h.content.otherWatch && h.report.Workload == "watch" {
		return &Refusal{Reason: h.source + ": its watches return no list of changes with a key and a revision each, so " +
			"they cannot be checked; a --mapping that gives them the meaning ignore checks the other operations"}
	}
	if n := h.content.noInteger; n != "" && isCounter(h.report.Workload) {
		return &Refusal{Reason: fmt.Sprintf("%s: %s: want integers of 64 bits for the workload %s", h.source, n,
			h.report.Workload)}
	}
	return nil
}

// bytesPerEvent is what the checkers keep of each event of a history that they read from a file, at least.
const bytesPerEvent = 20

// madeFromEvents are the workloads whose checkers are made from all events.
var madeFromEvents = []string{accounts, etcd, mutex, reentrantMutex}

// prepare selects the checkers, and gives the events the form that these need.
func (h *History) prepare(limit *memoryLimit) (err error) {
	workload := h.report.Workload
	if h.options.Initial != "" {
		h.note("registers begin with " + h.options.Initial)
	}
	if h.content.empties && slices.Contains(strings.Fields(knownOperations[workload]), "delete") {
		h.note("a delete writes the value nil, which a key also has before its first write")
		if err := h.withoutDeletes(); err != nil {
			return err
		}
	}
	if !slices.Contains(madeFromEvents, workload) {
		if h.checkers, err = h.checkersOf(workload); err != nil {
			return err
		}
		if h.count > h.options.MaxEvents && h.streams() {
			runtime.GC() // the next collection would wait until the heap is twice what reading needed
			return limit.allows(uint64(h.count) * bytesPerEvent)
		}
	}
	if err := h.load(limit); err != nil {
		return err
	}
	if (workload == texts || workload == keyValue) && histories.WordsLost() {
		return &Refusal{Reason: "the history has more than a million different strings, which is the limit with appends " +
			"or versions"}
	}
	if err := limit.allows(uint64(h.count+2*h.content.drained) * bytesInMemory); err != nil {
		return err
	}
	h.events = histories.Emptied(jepsen.WithoutDrains(h.events))
	h.rename()
	if h.checkers, err = h.checkersOf(workload); err != nil {
		return err
	}
	if !h.content.final {
		h.markFinalReads()
	}
	return nil
}

// streams reports whether the checkers can read the history from a file and gain by that.
func (h *History) streams() bool {
	return len(h.checkers) > 0 && !(h.options.Initial != "" && h.content.has("txn")) &&
		!slices.ContainsFunc(h.checkers, func(c checkers.Checker) bool {
			if l, is := c.(*linearizability.Checker); is {
				return l.Object != linearizability.Register || l.Keys != nil ||
					l.Promised != "" && !l.Promised.Implies(consistency.Linearizable)
			}
			_, reads := c.(checkers.FileChecker)
			return !reads
		})
}

// checkersOf returns the checkers of a workload, at the promised consistency.
func (h *History) checkersOf(workload string) ([]checkers.Checker, error) {
	o := &h.options
	switch workload {
	case "":
		return nil, nil
	case mutex:
		return append(locks.MutexCheckers(o.Limits), stores.LocksOf(h.events).OwnerCheckers()...), o.Promise(nil, workload)
	case reentrantMutex:
		return h.reentrantCheckers(), o.Promise(nil, workload)
	case texts:
		return register.TextCheckers(o.Limits), o.Promise(nil, workload)
	case keyValue:
		return stores.KeyValueCheckers(o.Limits), o.Promise(nil, workload)
	case etcd:
		return stores.EtcdCheckers(h.events, o.Limits), o.Promise(nil, workload)
	case eventual.Broadcast, eventual.GSet:
		if h.foreign {
			return eventual.ImportedCheckers(), o.Promise(nil, workload)
		}
	case multiRegister:
		if o.Consistency == "" || o.Consistency == string(consistency.StrictSerializable) {
			return register.TransactionCheckers(o.Limits), nil
		}
		workload = "register-transactions" // whose checker knows weaker models, but may not know who wrote a value
	case accounts:
		if o.Total == nil {
			h.note("the total of the bank is taken from its first read; --total states it")
		}
		transfers := &bank.Imported{Events: h.events, Overdrafts: o.NegativeBalances, Total: o.Total}
		err := o.Promise(transfers, workload)
		return transfers.Checkers(o.Limits), err
	}
	return o.Checkers(workload)
}
