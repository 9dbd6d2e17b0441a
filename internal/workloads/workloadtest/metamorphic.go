package workloadtest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// opaque lists the workloads whose checkers only compare values for equality.
var opaque = []string{"set", "list-append", "queue", "unique-ids", "list-transactions", "register-transactions"}

// checkMetamorphic fails the test if a verdict depends on the time of the run, the names of processes,
// keys or values, a second run behind this one, whether keys are checked together, or indeterminate
// writes that no other operation observed.
func checkMetamorphic(
	t testing.TB, w workloads.Workload, events []histories.Event, results map[string]checkers.Result,
) {
	t.Helper()
	changed := map[string][]histories.Event{
		"time shifted":      mapped(events, func(e *histories.Event) { e.Time = time.Hour + 3*e.Time }),
		"processes renamed": mapped(events, func(e *histories.Event) { e.Process = 3*e.Process + 50 }),
		"keys renamed":      mapped(events, renameKeys),
	}
	if keyed(events) {
		changed["run repeated"] = repeated(events)
	}
	if slices.Contains(opaque, w.Name()) {
		changed["values renamed"] = mapped(events, renameValues)
		changed["unobserved indeterminate writes removed"] = withoutUnobserved(events)
	}
	for what, history := range changed {
		for name, got := range verdicts(t, w, history) {
			if want := results[name].Verdict; got != want {
				t.Errorf("%s: %s: %s returns %s, want %s as before the change", w.Name(), what, name, got, want)
			}
		}
	}
	if !keyed(events) {
		return
	}
	invalid := make(map[string]bool)
	for _, history := range split(events) {
		for name, got := range verdicts(t, w, history) {
			invalid[name] = invalid[name] || got == checkers.Invalid
		}
	}
	for name, result := range results {
		if invalid[name] != (result.Verdict == checkers.Invalid) {
			t.Errorf("%s: %s returns %s for the whole history, but another verdict for its keys one by one",
				w.Name(), name, result.Verdict)
		}
	}
}

func verdicts(t testing.TB, w workloads.Workload, events []histories.Event) map[string]checkers.Verdict {
	t.Helper()
	for i := range events {
		events[i].Index = i
	}
	if err := histories.Validate(events); err != nil {
		t.Fatalf("the changed history is malformed: %v", err)
	}
	verdicts := make(map[string]checkers.Verdict)
	for _, checker := range w.Checkers(checkers.Limits{}) {
		verdicts[checker.Name()] = checker.Check(context.Background(), &checkers.Run{History: events}).Verdict
	}
	return verdicts
}

func mapped(events []histories.Event, change func(*histories.Event)) []histories.Event {
	list := slices.Clone(events)
	for i := range list {
		change(&list[i])
	}
	return list
}

const suffix = "~"

func renameKeys(e *histories.Event) {
	if e.Key != "" {
		e.Key += suffix // keys inside the value, such as a space's items, keep their names
		return
	}
	changeMicros(e, func(m *histories.Micro) { m.Key += suffix })
}

func changeMicros(e *histories.Event, change func(*histories.Micro)) {
	micros, ok := e.Value.Micros()
	if !ok || len(micros) == 0 {
		return
	}
	micros = slices.Clone(micros)
	for i := range micros {
		change(&micros[i])
	}
	e.Value = histories.Micros(micros...)
}

func renameValues(e *histories.Event) {
	e.Value = renamed(e.Value)
	changeMicros(e, func(m *histories.Micro) { m.Value = renamed(m.Value) })
}

func renamed(v histories.Value) histories.Value {
	other := func(n int64) int64 { return 1_000_000_000 - 7*n }
	if n, ok := v.Int(); ok {
		return histories.Int(other(n))
	}
	if list, ok := v.Ints(); ok {
		list = slices.Clone(list)
		for i := range list {
			list[i] = other(list[i])
		}
		return histories.Ints(list...)
	}
	return v
}

// keyed reports whether every operation names one key.
func keyed(events []histories.Event) bool {
	return !slices.ContainsFunc(events, func(e histories.Event) bool { return e.Key == "" })
}

// repeated appends the same run again, with other processes and keys.
func repeated(events []histories.Event) []histories.Event {
	processes, end := 0, time.Duration(0)
	for _, e := range events {
		processes, end = max(processes, e.Process+1), max(end, e.Time)
	}
	return slices.Concat(events, mapped(events, func(e *histories.Event) {
		renameKeys(e)
		e.Process, e.Time = e.Process+processes, e.Time+end
	}))
}

func split(events []histories.Event) map[string][]histories.Event {
	parts := make(map[string][]histories.Event)
	for _, e := range events {
		parts[e.Key] = append(parts[e.Key], e)
	}
	return parts
}

// withoutUnobserved removes the indeterminate operations whose value appears in no other event.
func withoutUnobserved(events []histories.Event) []histories.Event {
	count := make(map[string]int) // key and value to the number of events that have it
	each := func(e histories.Event, do func(at string)) {
		list, _ := e.Value.Ints()
		if n, ok := e.Value.Int(); ok {
			list = []int64{n}
		}
		for _, n := range list {
			do(fmt.Sprint(e.Key, " ", n))
		}
	}
	for _, e := range events {
		each(e, func(at string) { count[at]++ })
	}
	removed := make(map[int]bool) // by index
	for _, op := range histories.Operations(events) {
		if _, one := op.Input.Int(); op.Type != histories.Info || !one || op.Returned < 0 {
			continue
		}
		unobserved := true
		each(events[op.Invoked], func(at string) { unobserved = unobserved && count[at] == 2 }) // its own two events
		removed[op.Invoked], removed[op.Returned] = unobserved, unobserved
	}
	var rest []histories.Event
	for i, e := range events {
		if !removed[i] {
			rest = append(rest, e)
		}
	}
	return rest
}
