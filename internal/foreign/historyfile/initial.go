package historyfile

import (
	"context"
	"io"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file has the option that states how a history begins.

// emptyStore is the value of [Options].Initial for a history that begins without any value.
const emptyStore = "nil"

func (o *Options) hasInitialValue() bool { return o.Initial != "" && o.Initial != emptyStore }

// valueOf returns the value that a user means: an integer, or a text.
func valueOf(text string) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	return histories.Word(text)
}

// lacksRegisters reports whether the reads of a workload return something that no write sets.
func lacksRegisters(workload string) bool {
	return isCounter(workload) || converges(workload) ||
		slices.Contains([]string{"set", "list-append", "queue", accounts}, workload)
}

// applyInitial corrects the writes of the initial value, which were added before the workload was known.
func (h *History) applyInitial() error {
	initial := h.options.Initial
	value := valueOf(initial)
	counts := isCounter(h.report.Workload)
	switch {
	case !h.options.hasInitialValue():
		return nil
	case !lacksRegisters(h.report.Workload):
		h.note("registers begin with " + initial)
		return nil
	case counts && histories.IsWord(value):
		return invalid("--initial", initial, "an integer for a counter")
	case counts:
		h.note("counters begin with " + initial)
	default:
		h.note("the value of --initial was not used, because the workload has no registers or counters")
	}
	return h.rewrite(func(yield func(*histories.Event) error) func(*histories.Event) error {
		return withInitialSums(value, counts && value != 0, yield)
	})
}

// withInitialSums returns a function that passes events on to yield without the initial writes. If adds is set, an
// addition of sum precedes the first operation on each key instead.
func withInitialSums(sum int64, adds bool, yield func(*histories.Event) error) func(*histories.Event) error {
	begun := make(map[string]bool)
	count := 0
	next := func(e *histories.Event) error {
		e.Index = count
		count++
		return yield(e)
	}
	return func(e *histories.Event) error {
		if e.Process == histories.InitialProcess {
			return nil
		}
		if adds && e.Process >= 0 && !begun[e.Key] {
			begun[e.Key] = true
			for _, kind := range []histories.Type{histories.Invoke, histories.OK} {
				addition := histories.Event{
					Time: e.Time, Process: histories.InitialProcess, Type: kind, F: "add", Key: e.Key, Value: histories.Int(sum),
				}
				if err := next(&addition); err != nil {
					return err
				}
			}
		}
		return next(e)
	}
}

// withInitialAdvice adds to a violation the initial value with which the file is valid, if there is one. Many tests
// begin with 0, so that value is a doubt. Any other one is more likely to be a wrong answer.
func (f *File) withInitialAdvice(ctx context.Context, j *rundir.Judgement) *rundir.Judgement {
	if j.Status != rundir.StatusInvalid || f.options.Initial != "" || f.cut != nil || !f.foreign || !f.canReread() {
		return j
	}
	value, found := f.firstUnwritten()
	initial := strconv.FormatInt(value, 10)
	argument := initial
	if text, isText := histories.TextOf(value); isText {
		initial = text
		argument = words.SingleQuoted(text)
	}
	options := f.options
	options.Initial = initial
	if !found || !f.isValidWith(ctx, options) {
		return j
	}
	advice := "the history is valid with --initial " + argument + ", so pass that if the store began with this value"
	if value != 0 || len(f.tests) > 1 {
		j.Notes = slices.Insert(j.Notes, 0, advice)
		return j
	}
	// The doubt covers every finding, because the second check has shown that none is left with this value.
	reason := advice + ", or --initial " + emptyStore + " if it was empty"
	f.doubts = append(f.doubts, grounds.Doubt{Rule: grounds.InitialZero, Reason: reason})
	return f.conclude(j.Results, &checkers.Run{History: f.events})
}

// isValidWith checks the file again with other options.
func (f *File) isValidWith(ctx context.Context, o Options) bool {
	other, err := open(ctx, f.source, o, false)
	if err != nil {
		return false
	}
	defer other.Close()
	j, err := other.judgeTests(ctx)
	return err == nil && j.Status == rundir.StatusValid
}

// firstUnwritten returns the first value that an operation has found before any other one could have put it there.
func (h *History) firstUnwritten() (value int64, found bool) {
	if h.report.Workload == "list-transactions" { // --initial cannot state a list
		return 0, false
	}
	p := newPrelude(h, h.firstEvents())
	if h.report.Workload == "counter" && len(p.events) > 0 {
		sum, _ := p.events[len(p.events)-1].Value.Int()
		return sum, sum > 0 // lost additions explain a lower one better
	}
	if lacksRegisters(h.report.Workload) || p.late != "" {
		return 0, false
	}
	clear(p.written)
	appended := make(map[string]bool) // a read of such a key returns a text that no single operation has written
	later := p.operations
	for i := range p.operations {
		op := &p.operations[i]
		if op.Type != histories.OK {
			continue
		}
		for ; len(later) > 0 && later[0].Invoked < op.Returned; later = later[1:] {
			if later[0].Type != histories.Fail {
				p.noteWrites(later[0].F, later[0].Key, later[0].Input)
				appended[later[0].Key] = appended[later[0].Key] || later[0].F == "append"
			}
		}
		for _, o := range observations(op) {
			value, is := o.value.Int()
			isJoined := appended[o.key] && histories.IsWord(value)
			if is && value != noValue && !isJoined && !p.written[keyedValue{o.key, value}] {
				return value, true
			}
		}
	}
	return 0, false
}

// maxFirstEvents bounds the part of a history in which an initial value is looked for.
const maxFirstEvents = 100_000

func (h *History) firstEvents() []histories.Event {
	events := memory.Make[histories.Event](min(h.count, maxFirstEvents))[:0]
	h.eachFirstEvent(func(e *histories.Event) { events = append(events, *e) })
	return events
}

func (h *History) eachFirstEvent(visit func(*histories.Event)) {
	left := maxFirstEvents
	_ = h.each(func(e *histories.Event) error { // after an error there is only no advice
		if left == 0 {
			return io.EOF
		}
		left--
		visit(e)
		return nil
	})
}
