// Package workloadtest runs workloads against in-memory stores in tests: one operation at a time, in
// virtual time. [Judge] also applies metamorphic checks to the workload's checkers.
package workloadtest

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Threads is the number of client threads. They take turns.
const Threads = 4

// Run performs about count operations of a workload and then its final reads, with one client per
// thread.
func Run(t testing.TB, w workloads.Workload, seed uint64, count int, client func(thread int) any) []histories.Event {
	t.Helper()
	g := w.NewGenerator(seed, Threads)
	var events []histories.Event
	clients := make([]any, Threads)
	for i := range clients {
		clients[i] = client(i)
		if err := w.Fits(clients[i]); err != nil {
			t.Fatal(err)
		}
	}
	now := func() time.Duration { return time.Duration(len(events)) * time.Millisecond }
	process := make([]int, Threads) // by thread: a new number after each info, as in the harness
	fresh := Threads
	for i := range process {
		process[i] = i
	}
	do := func(thread int, op workloads.Op) histories.Operation {
		record := func(e histories.Event) histories.Event {
			e.Index, e.Time = len(events), now()
			events = append(events, e)
			return e
		}
		invoke := record(histories.Event{
			Process: process[thread], F: op.F, Key: op.Key, Value: op.Value, Node: "n1", Stale: op.Stale, Final: op.Final,
		})
		reply, err := w.Perform(context.Background(), clients[thread], op)
		done := record(histories.Completion(invoke, reply, err))
		g.Completed(histories.OperationOf(invoke, done))
		if done.Type == histories.Info {
			process[thread], fresh = fresh, fresh+1
		}
		return histories.OperationOf(invoke, done)
	}
	var idle time.Duration // virtual time that passed without an event
	for turn := 0; len(events) < 2*count; turn++ {
		if turn > 100*count {
			t.Fatal("the generator never returns another operation")
		}
		thread := turn % Threads
		step := g.Next(workloads.Moment{Now: now() + idle, Thread: thread, Process: process[thread]})
		if op, perform := step.Op(); perform {
			do(thread, op)
		} else if step.Ends() {
			break
		} else {
			idle += time.Millisecond
		}
	}
	for _, op := range g.Final() {
		done := do(0, op)
		for op.Drains && !op.IsAnswered(done) {
			done = do(0, op)
		}
	}
	return events
}

// Judge returns the results of the workload's checkers by name. It fails the test if a verdict changes
// with something that must not matter: see metamorphic.go.
func Judge(t testing.TB, w workloads.Workload, events []histories.Event) map[string]checkers.Result {
	t.Helper()
	if err := histories.Validate(events); err != nil {
		t.Fatal(err)
	}
	results := make(map[string]checkers.Result)
	for _, checker := range w.Checkers(checkers.Limits{}) {
		results[checker.Name()] = checker.Check(context.Background(), &checkers.Run{History: events})
	}
	checkMetamorphic(t, w, events, results)
	return results
}

// Misuse checks that a workload rejects clients that do not fit and unknown operations, with a definite
// error.
func Misuse(t testing.TB, w workloads.Workload, client any) {
	t.Helper()
	if err := w.Fits("text"); err == nil {
		t.Errorf("%s accepts a string as its client", w.Name())
	}
	for _, c := range []any{client, "text"} {
		if _, err := w.Perform(context.Background(), c,
			workloads.Op{F: "no such operation"}); histories.Outcome(err) != histories.Fail {
			t.Errorf("%s: %T: %v", w.Name(), c, err)
		}
	}
}
