package ranges

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// memory is a store of spaces that remembers all changes.
type memory struct {
	revision int64
	items    map[string]map[int64]int64
	changes  map[string][]histories.Micro
	// bug, if there is one, changes what a read or a watch returns, once enough has happened.
	bug func(list []histories.Micro) []histories.Micro
	// blind makes every second watch answer as if all changes were forgotten.
	blind bool
	asked int
}

func newMemory() *memory {
	return &memory{items: make(map[string]map[int64]int64), changes: make(map[string][]histories.Micro)}
}

func (m *memory) change(space, f string, item, value int64) {
	if m.items[space] == nil {
		m.items[space] = make(map[int64]int64)
	}
	c := histories.Micro{F: f, Key: fmt.Sprint(item), Revision: m.revision}
	if f == Put {
		m.items[space][item] = value
		c.Value = histories.Int(value)
	} else {
		delete(m.items[space], item)
	}
	m.changes[space] = append(m.changes[space], c)
}

func (m *memory) PutItem(_ context.Context, space string, item, value int64) (histories.Reply, error) {
	m.revision++
	m.change(space, Put, item, value)
	return histories.Reply{Revision: m.revision}, nil
}

func (m *memory) DeleteItem(ctx context.Context, space string, item int64) (histories.Reply, error) {
	return m.DeleteItems(ctx, space, item, item+1)
}

func (m *memory) DeleteItems(_ context.Context, space string, from, to int64) (histories.Reply, error) {
	var there []int64
	for item := from; item < to; item++ {
		if _, is := m.items[space][item]; is {
			there = append(there, item)
		}
	}
	if len(there) == 0 {
		return histories.Reply{}, nil
	}
	m.revision++
	for _, item := range there {
		m.change(space, Delete, item, 0)
	}
	return histories.Reply{Revision: m.revision}, nil
}

func (m *memory) wrong(list []histories.Micro) []histories.Micro {
	if m.bug != nil && m.revision > 60 && len(list) > 1 {
		return m.bug(slices.Clone(list))
	}
	return list
}

func (m *memory) Items(_ context.Context, space string, from, to int64) (histories.Reply, error) {
	var list []histories.Micro
	for item := from; item < to; item++ {
		if value, there := m.items[space][item]; there {
			list = append(list, histories.Micro{F: "r", Key: fmt.Sprint(item), Value: histories.Int(value)})
		}
	}
	return histories.Reply{Value: histories.Micros(m.wrong(list)...)}, nil
}

func (m *memory) Watch(_ context.Context, space string, after int64) (histories.Reply, error) {
	if m.asked++; m.blind && m.asked%2 == 0 {
		return histories.Reply{}, &histories.Refusal{Found: histories.Int(m.revision), Said: true}
	}
	var list []histories.Micro
	for _, c := range m.changes[space] {
		if c.Revision > after {
			list = append(list, c)
		}
	}
	return histories.Reply{Value: histories.Micros(m.wrong(list)...), Revision: max(after, m.revision)}, nil
}

func judged(t *testing.T, make func(rolling.Limits) (*Workload, error), m *memory) checkers.Result {
	t.Helper()
	w, err := make(rolling.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	workloadtest.Misuse(t, w, m)
	for _, result := range workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 600, func(int) any { return m })) {
		return result
	}
	return checkers.Result{}
}

func watched(limits rolling.Limits) (*Workload, error) { return NewWatch(limits, nil) }

func TestRightSpacesAreValid(t *testing.T) {
	for _, make := range []func(rolling.Limits) (*Workload, error){New, watched} {
		if r := judged(t, make, newMemory()); r.Verdict != checkers.Valid {
			t.Errorf("%s: %s: %s", r.Checker, r.Verdict, r.Summary)
		}
	}
	forgetful := newMemory()
	forgetful.blind = true
	if r := judged(t, watched, forgetful); r.Verdict != checkers.Valid {
		t.Errorf("a watch that forgets and says so: %s: %s", r.Verdict, r.Summary)
	}
}

func TestWrongSpacesAreFound(t *testing.T) {
	testenv.Slow(t)
	set := func(value, revision int64) func([]histories.Micro) []histories.Micro {
		return func(list []histories.Micro) []histories.Micro {
			last := &list[len(list)-1]
			last.F, last.Value = Put, histories.Int(value)
			last.Revision += revision
			return list
		}
	}
	for name, c := range map[string]struct {
		bug   func([]histories.Micro) []histories.Micro
		watch string // a kind of violation that the watch checker finds
		items bool   // the ranges are not linearizable, either
	}{
		"one is left out":   {func(l []histories.Micro) []histories.Micro { return slices.Delete(l, 0, 1) }, "missed change", true},
		"one is told twice": {func(l []histories.Micro) []histories.Micro { return append(l, l[len(l)-1]) }, "duplicate change", true},
		"out of order": {func(l []histories.Micro) []histories.Micro {
			slices.Reverse(l)
			return l
		}, "changes out of order", true},
		"made up":       {set(99999, 0), "unexpected change", true},
		"of the future": {set(99999, 1000), "change out of bounds", false},
	} {
		m := newMemory()
		m.bug = c.bug
		if r := judged(t, watched, m); r.Verdict != checkers.Invalid || !slices.ContainsFunc(checkers.Find[*checkers.FindingsEvidence](r).Violations, func(v checkers.Violation) bool { return v.Kind == c.watch }) {
			t.Errorf("watch, %s: %s: %s", name, r.Verdict, r.Summary)
		}
		m = newMemory()
		m.bug = c.bug
		if r := judged(t, New, m); c.items && r.Verdict != checkers.Invalid {
			t.Errorf("ranges, %s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

// An answer that covers less than what was known before is one of the past.
func TestAWatchThatGoesBackIsFound(t *testing.T) {
	for revision, want := range map[int64]checkers.Verdict{7: checkers.Valid, 5: checkers.Invalid} {
		w, err := watched(rolling.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		m := newMemory()
		events := workloadtest.Run(t, w, 7, 100, func(int) any { return m })
		next, now := len(events), events[len(events)-1].Time
		events = append(events,
			histories.Event{Index: next, Time: now, Process: 900, Type: histories.Invoke, F: Watch, Key: "idle", Value: histories.Int(7)},
			histories.Event{Index: next + 1, Time: now, Process: 900, Type: histories.OK, F: Watch, Key: "idle", Value: histories.Micros(), Revision: revision})
		if r := workloadtest.Judge(t, w, events)["watch"]; r.Verdict != want {
			t.Errorf("up to %d: %s: %s", revision, r.Verdict, r.Summary)
		}
	}
}

// To whom a node tells nothing, another may; but not all go, since a stream that lasts is tested too.
func TestSomeWatchersContinueAtAnotherNode(t *testing.T) {
	w, err := NewWatch(rolling.Limits{}, []string{"n1", "n2", "n3"})
	if err != nil {
		t.Fatal(err)
	}
	generator := w.NewGenerator(1, 4)
	at := make(map[int][]string)
	for range maxIdle + 1 {
		for thread := range 2 {
			op, _ := generator.Next(workloads.Moment{Thread: thread, Process: thread}).Op()
			at[thread] = append(at[thread], op.Node)
			generator.Completed(histories.Operation{Process: thread, Type: histories.OK, F: op.F, Key: op.Key, Input: op.Value, Output: histories.Micros(), Revision: 3})
		}
	}
	if got := fmt.Sprint(at); got != "map[0:[  ] 1:[  n3]]" {
		t.Error(got)
	}
}

// watchOnce completes the next operation of a thread with these changes, and returns it.
func watchOnce(g workloads.Generator, thread int, revision int64, changes ...histories.Micro) workloads.Op {
	op, _ := g.Next(workloads.Moment{Thread: thread, Process: thread}).Op()
	g.Completed(histories.Operation{
		Process: thread, Type: histories.OK, F: op.F, Key: op.Key, Output: histories.Micros(changes...), Revision: revision,
	})
	return op
}

func TestAWatcherKeepsItsStreamUntilItHasTheLastChangeOfAReplacedSpace(t *testing.T) {
	w, err := NewWatch(rolling.Limits{Keys: 1, Ops: 10}, nil)
	if err != nil {
		t.Fatal(err)
	}
	g := w.NewGenerator(1, 2)
	first := watchOnce(g, 0, 3).Key
	for range 100 {
		watchOnce(g, 1, 9) // a writer, which replaces many spaces
		if op := watchOnce(g, 0, 3); op.Key != first {
			t.Fatalf("the watcher has left %s before revision 9: %v", first, op)
		}
	}
	watchOnce(g, 0, 9)
	if op := watchOnce(g, 0, 9); op.Key == first {
		t.Errorf("the watcher stays although it has all changes: %v", op)
	}
}

func TestAWatcherStartsAgainMoreOftenIfThatReturnsFewChanges(t *testing.T) {
	w, err := NewWatch(rolling.Limits{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	starts := func(replayed int) (count int) {
		g := w.NewGenerator(1, 4)
		for range 1000 {
			if after, _ := watchOnce(g, 1, 7, make([]histories.Micro, replayed)...).Value.Int(); after == 0 {
				count++
			}
		}
		return count
	}
	if few, many := starts(5), starts(1000); few < 200 || many > 20 || many < 2 {
		t.Errorf("%d and %d starts in 1000 watches", few, many)
	}
}

func TestAWatcherAsksOnceForTheLastCompactedRevision(t *testing.T) {
	w, err := NewWatch(rolling.Limits{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	generator := w.NewGenerator(1, 2)
	for _, c := range []struct{ want, compacted int64 }{{0, 10}, {9, 20}, {20, 21}, {21, 21}} {
		op, _ := generator.Next(workloads.Moment{}).Op()
		if after, _ := op.Value.Int(); after != c.want {
			t.Fatalf("a watch after %d, want %d", after, c.want)
		}
		generator.Completed(histories.Operation{
			Type: histories.Fail, Refused: true, F: op.F, Key: op.Key, Input: op.Value, Output: histories.Int(c.compacted),
		})
	}
}

func TestAWatcherSkipsAheadMoreOftenAtANodeWithoutChanges(t *testing.T) {
	skips := func(output histories.Value) (count int) {
		w, err := NewWatchWith(rolling.Limits{}, nil, WatchOptions{Future: true})
		if err != nil {
			t.Fatal(err)
		}
		generator := w.NewGenerator(1, 4)
		for i := range 4000 {
			op, _ := generator.Next(workloads.Moment{Thread: i % 4, Process: i % 4}).Op()
			if after, _ := op.Value.Int(); op.F == Watch && after > 7 {
				count++
			}
			generator.Completed(histories.Operation{
				Process: i % 4, Type: histories.OK, F: op.F, Key: op.Key, Revision: 7, Output: output,
			})
		}
		return count
	}
	if quiet, busy := skips(histories.Nil), skips(histories.Micros(histories.Micro{F: Put})); quiet < 150 || busy > 40 {
		t.Errorf("%d and %d skips in 1000 watches", quiet, busy)
	}
}

func TestTheOptionsOfAWatchChangeItsOperations(t *testing.T) {
	for options, want := range map[WatchOptions]string{
		{}:                                   "[delete delete-range put range watch wide]",
		{Future: true, SingleItems: true}:    "[delete future put range watch]",
		{SingleItems: true, NoDeletes: true}: "[put range watch]",
	} {
		w, err := NewWatchWith(rolling.Limits{}, nil, options)
		if err != nil {
			t.Fatal(err)
		}
		generator := w.NewGenerator(1, 4)
		var seen []string
		for i := range 4000 {
			op, _ := generator.Next(workloads.Moment{Thread: i % 4, Process: i % 4}).Op()
			seen = append(seen, op.F)
			if after, _ := op.Value.Int(); op.F == Watch && after > 7 {
				seen = append(seen, "future")
			}
			if bounds, _ := op.Value.Ints(); op.F == Range && bounds[1] > bounds[0]+1 {
				seen = append(seen, "wide")
			}
			generator.Completed(histories.Operation{Process: i % 4, Type: histories.OK, F: op.F, Key: op.Key, Revision: 7})
		}
		if got := fmt.Sprint(slices.Compact(slices.Sorted(slices.Values(seen)))); got != want {
			t.Errorf("%+v: %s, want %s", options, got, want)
		}
	}
}

// A watch that tells nothing tests nothing.
func TestAWatchOfNothingIsUnknown(t *testing.T) {
	w, err := watched(rolling.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	m := newMemory()
	m.bug = func([]histories.Micro) []histories.Micro { return nil }
	var silent []histories.Event
	after := make(map[int]int64) // by process
	for _, e := range workloadtest.Run(t, w, 7, 100, func(int) any { return m }) {
		if e.F == Watch && e.Type == histories.OK {
			e.Value, e.Revision = histories.Nil, after[e.Process]
		} else if e.F == Watch {
			after[e.Process], _ = e.Value.Int()
		}
		silent = append(silent, e)
	}
	if r := workloadtest.Judge(t, w, silent)["watch"]; r.Verdict != checkers.Unknown {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
