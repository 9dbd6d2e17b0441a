// Package historyfile judges a history that is in a file instead of a run directory, and may be of another tool.
//
// [Open] reads the file once, and chooses the workload from all of its operations. If the verdict would depend on a
// guess, it returns a [Refusal] that says what the user must state. [File.Judge] runs the checkers of the workload,
// and reports how the file was read. Each test of a console log is a history of its own.
//
// # What a file may leave open
//
// The events count in the order of their lines, and a file is refused if sorting them by index or time would change the
// verdict. A file without invocations does not say when its operations began, so it can be valid only for a model that
// ignores real time. Many tests begin with registers that are 0, so a file that would be valid with that initial value
// is unknown until the user states the value.
//
// A completion without an invocation, or the end of a vector that has not begun, proves that the beginning of a file is
// missing. A log with the end of its test but not its start, or revisions of etcd that begin too high, only suggest
// that, and make a violation unknown if a missing beginning can explain it. A high index is no evidence, because a
// history that was split by key can begin with one too. The missing part may also have a write that timed out and took
// effect much later. The signs of such a write are a read of a value that nobody wrote, and a skipped number of a
// process.
//
// Some tests record the system's whole answer in a successful completion, even if the system has refused the request.
// Fencing tokens, old and new values, and flags such as "swapped" are judged, and details such as a node or a latency
// are ignored. Any other part of a result leaves the verdict unknown until a mapping explains it, unless the history
// has a violation that does not depend on that part.
package historyfile

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/workloads/model"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/kafka"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/eventual"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Options say what a history does not.
type Options struct {
	Workload         string // empty: the operations decide
	Consistency      string // empty: the strictest model of the workload
	Initial          string // the value of each register or counter at the beginning, or "nil"; empty: not stated
	NegativeBalances bool
	Total            *int64 // of a bank; nil: that of its first read
	Lease            string // of a lock: a duration, or [UnknownLease]; empty: none
	Mapping          reading.Mapping
	Limits           checkers.Limits
	// Model judges the history in place of a workload, unless it is nil.
	Model *model.Model
	// IsOfRun is true if the history has all faults of its run, so that a violation without any is a mismatch.
	IsOfRun bool
	// MaxEvents is the length above which a history is checked from a temporary file, if its checkers can do that.
	MaxEvents int

	// Workloads are the names of the workloads that Capsize can run.
	Workloads []string
	// Checkers returns the checkers of one of them, at the promised consistency.
	Checkers func(workload string) ([]checkers.Checker, error)
	// Promise sets the promised consistency of an imported workload, which is nil if it has only one model.
	Promise func(workload any, name string) error

	// unquotesNumbers makes the text "7" equal to the number 7.
	unquotesNumbers bool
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
	latest      time.Duration // It is the highest time of an event.
	completions completions
	statements  []statement
	cut         *cut // nil: the history is taken for whole
	checkers    []checkers.Checker
	doubts      []grounds.Doubt // about the findings of the latest check
}

// largeFile is the size from which a history moves to the temporary file at once, because it would do so anyway.
const largeFile = 8 << 20

// newHistory returns an empty history, and the function that adds its events. [History.finish] must follow the last.
func newHistory(path string, o Options) (*History, func(*histories.Event) error) {
	h := &History{source: path, options: o, content: newContent()}
	h.max = o.MaxEvents
	h.memory = o.Limits.Memory
	if info, err := os.Stat(path); err == nil && info.Size() > largeFile {
		h.max = min(h.max, keptEvents)
	}
	keep := h.add
	if o.hasInitialValue() {
		keep = histories.Beginning(valueOf(o.Initial), keep)
	}
	return h, func(e *histories.Event) error {
		h.latest = max(h.latest, e.Time)
		if e.Process >= 0 {
			if o.unquotesNumbers {
				e.Value = mapIntegers(e.Value, unquoted)
			}
			h.completions.add(e)
			if err := h.content.add(e); err != nil {
				return err
			}
		}
		return keep(e)
	}
}

// finish takes the report on how the events were read.
func (h *History) finish(report reading.Report) error {
	h.report = report
	h.content.written = nil
	h.content.empties = h.content.empties || h.content.spellsNil && h.options.Initial == emptyStore
	h.foreign = report.Format != files.OwnFormat
	h.report.Timing = h.timing()
	if report.Cut.Likelihood == reading.CutProven {
		h.cut = &cut{evidence: report.Cut.Evidence}
	}
	return h.end()
}

// Events returns the events, or the first ones of a history that is checked from a file.
func (h *History) Events() []histories.Event { return h.events }

// Checkers returns the checkers of the workload.
func (h *History) Checkers() []checkers.Checker { return h.checkers }

func (h *History) note(text string) {
	if !slices.Contains(h.report.Notes, text) { // a history may be judged twice
		h.report.Notes = append(slices.Clip(h.report.Notes), text)
	}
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
	if h.options.Lease != "" && !isLock(h.report.Workload) {
		return invalid("--lease", h.options.Lease, "the history of another tool's lock, not the workload "+h.report.Workload)
	}
	if h.content.otherWatch && h.report.Workload == "watch" {
		return &Refusal{Reason: h.source + ": its watches return no list of changes with a key and a revision each, so " +
			"they cannot be checked; a --mapping that gives them the meaning ignore checks the other operations"}
	}
	subtracts := slices.Contains(slices.Collect(maps.Values(h.report.Operations)), "subtract")
	if subtracts && slices.Contains(withoutOrder, h.report.Workload) {
		return &Refusal{Reason: h.source + ": only a counter can subtract, and not the workload " + h.report.Workload}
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

// prepare selects the workload and its checkers, and gives the events the form that these need.
func (h *History) prepare(limit *memoryLimit) (err error) {
	if h.options.Model != nil {
		return h.prepareForModel(limit)
	}
	if err := h.chooseWorkload(); err != nil {
		return err
	}
	workload := h.report.Workload
	if err := h.applyInitial(); err != nil {
		return err
	}
	if h.content.empties && slices.Contains(strings.Fields(knownOperations[workload]), "delete") {
		h.note("a delete writes the value nil, which a key also has before its first write")
		if err := h.withoutDeletes(); err != nil {
			return err
		}
	}
	if !slices.Contains(madeFromEvents, workload) && h.cut == nil && !h.content.states {
		if h.checkers, err = h.checkersOf(workload); err != nil {
			return err
		}
		if h.count > h.options.MaxEvents && h.streams() {
			runtime.GC() // the next collection would wait until the heap is twice what reading needed
			return limit.allows(uint64(h.count) * bytesPerEvent)
		}
	}
	return h.prepareInMemory(limit)
}

// prepareInMemory loads all events for the checkers of the workload.
func (h *History) prepareInMemory(limit *memoryLimit) (err error) {
	workload := h.report.Workload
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
	h.takeStatements()
	if h.cut != nil {
		h.assumeCut()
	}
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
	return len(h.checkers) > 0 && !(h.options.hasInitialValue() && h.content.has("txn")) &&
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
	case mutex, reentrantMutex:
		if err := o.Promise(nil, workload); err != nil {
			return nil, err
		}
		return h.lockCheckers()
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
	case "kafka":
		if h.foreign {
			return []checkers.Checker{kafka.Checker{Limits: o.Limits}}, o.Promise(nil, workload)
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
