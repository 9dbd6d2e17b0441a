package queue

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/workloads/workloadtest"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// memory is a store of queues. bug changes what a dequeue does from the hundredth operation on.
type memory struct {
	queues map[string][]int64
	count  int
	bug    func(list []int64) (taken int64, left []int64)
}

func (m *memory) Enqueue(_ context.Context, key string, element int64) (histories.Reply, error) {
	m.count++
	m.queues[key] = append(slices.Clone(m.queues[key]), element)
	return histories.Reply{}, nil
}

func (m *memory) Dequeue(_ context.Context, key string) (histories.Reply, error) {
	m.count++
	list := m.queues[key]
	if len(list) == 0 {
		return histories.Reply{}, nil
	}
	taken, left := list[0], list[1:]
	if m.bug != nil && m.count > 100 && len(list) > 1 {
		if taken, left = m.bug(list); taken < 0 {
			m.queues[key] = left
			return histories.Reply{}, errors.New("no answer")
		}
	}
	m.queues[key] = left
	return histories.Reply{Value: histories.Int(taken)}, nil
}

func (m *memory) Queued(_ context.Context, key string) (histories.Reply, error) {
	return histories.Reply{Value: histories.Ints(m.queues[key]...)}, nil
}

func judged(t *testing.T, bug func([]int64) (int64, []int64)) map[string]checkers.Result {
	t.Helper()
	w, err := New(rolling.Limits{Keys: 2, Ops: 60})
	if err != nil {
		t.Fatal(err)
	}
	m := &memory{queues: make(map[string][]int64), bug: bug}
	workloadtest.Misuse(t, w, m)
	return workloadtest.Judge(t, w, workloadtest.Run(t, w, 7, 500, func(int) any { return m }))
}

func TestARightQueueIsValid(t *testing.T) {
	for name, result := range judged(t, nil) {
		if result.Verdict != checkers.Valid {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
	unknown := func(list []int64) (int64, []int64) { return -1, list[1:] }
	for name, result := range judged(t, unknown) {
		if result.Verdict != checkers.Valid {
			t.Errorf("with indeterminate dequeues: %s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestWrongQueuesAreFound(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		bug  func([]int64) (int64, []int64)
		kind string // of the first violation of elements; empty: none
	}{
		"an element is taken twice": {func(list []int64) (int64, []int64) { return list[0], list }, "element taken twice"},
		"an element is lost":        {func(list []int64) (int64, []int64) { return list[0], list[2:] }, "lost element"},
		"the newest is taken":       {func(list []int64) (int64, []int64) { return list[len(list)-1], list[:len(list)-1] }, ""},
		"it makes elements up":      {func(list []int64) (int64, []int64) { return 99999, list }, "unexpected element"},
	} {
		results := judged(t, c.bug)
		if r := results["linearizability"]; r.Verdict != checkers.Invalid {
			t.Errorf("%s: %s", name, r.Verdict)
		}
		if r := results["elements"]; (r.Verdict == checkers.Invalid) != (c.kind != "") || c.kind != "" && checkers.Find[*checkers.FindingsEvidence](r).Violations[0].Kind != c.kind {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestInvalidOptionsAreNamed(t *testing.T) {
	if _, err := New(rolling.Limits{Keys: -1}); err == nil || !strings.Contains(err.Error(), "-1 keys") {
		t.Error(err)
	}
}

func TestASequentialQueueMayReturnAnOldState(t *testing.T) {
	var events []histories.Event
	do := func(process int, f string, input, output histories.Value) {
		e := histories.Event{Process: process, F: f, Key: "q", Value: input, Index: len(events), Final: f == Read}
		events = append(events, e)
		e.Type, e.Value, e.Index = histories.OK, output, len(events)
		events = append(events, e)
	}
	element := histories.Int(histories.Word("x"))
	do(1, Enqueue, element, element)
	do(1, Dequeue, histories.Nil, element)
	do(2, Read, histories.Nil, histories.Ints(histories.Word("x")))
	for model, want := range map[consistency.Model]checkers.Verdict{
		consistency.Linearizable: checkers.Invalid, consistency.Sequential: checkers.Valid,
	} {
		w, err := New(rolling.Limits{})
		if err == nil {
			err = w.Promise(model)
		}
		if err != nil {
			t.Fatal(err)
		}
		results := judging.JudgeAll(t.Context(), &checkers.Run{History: events}, w.Checkers(checkers.Limits{}))
		if got := judging.Overall(results); got != want {
			t.Errorf("%s: %s, want %s: %+v", model, got, want, results)
		}
	}
}

// forgetful loses the elements that are in its queues when the clients end.
type forgetful struct {
	*memory
	after int
}

func (f forgetful) Dequeue(ctx context.Context, key string) (histories.Reply, error) {
	if f.count == f.after {
		clear(f.queues)
	}
	return f.memory.Dequeue(ctx, key)
}

func TestADrainOfFixedKeysShowsWhetherElementsAreLost(t *testing.T) {
	const operations = 300
	for after, want := range map[int]checkers.Verdict{-1: checkers.Valid, operations: checkers.Invalid} {
		w, err := NewWith(rolling.Limits{Keys: 9, Ops: 10}, Options{Drained: true, Keys: 2})
		if err != nil {
			t.Fatal(err)
		}
		store := forgetful{&memory{queues: make(map[string][]int64)}, after}
		history := workloadtest.Run(t, w, 7, operations, func(int) any { return store })
		for _, e := range history {
			if e.F == Read || e.Key != FirstKey && e.Key != "queue-2" {
				t.Fatalf("the history has a %s of %s", e.F, e.Key)
			}
		}
		for name, result := range workloadtest.Judge(t, w, history) {
			if result.Verdict != want {
				t.Errorf("%s is %s, want %s: %s", name, result.Verdict, want, result.Summary)
			}
		}
	}
}
