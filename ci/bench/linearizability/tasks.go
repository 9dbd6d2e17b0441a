package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// task is what a child process does. Path is the file of its history, if it has one.
type task struct {
	Name string
	Mix  benchmark.Mix
	Path string
}

// tasks has the function for the name of each task.
var tasks = map[string]func(task) (answer, error){
	"check":       func(t task) (answer, error) { return check(t.Mix), nil },
	"write":       func(t task) (answer, error) { return write(t.Mix, t.Path) },
	"check-file":  func(t task) (answer, error) { return checkFile(t.Path) },
	"live":        func(t task) (answer, error) { return liveRate(t.Mix), nil },
	"live-growth": func(t task) (answer, error) { return liveGrowth(million, t.Mix), nil },
	"explain":     func(t task) (answer, error) { return explained(t.Mix), nil },
	"hold":        func(t task) (answer, error) { return hold(registerOps(t.Mix)), nil },
	"search":      func(t task) (answer, error) { return searched(registerOps(t.Mix)), nil },
	"porcupine":   func(t task) (answer, error) { return runPorcupine(registerOps(t.Mix)), nil },
	"etcd":        func(task) (answer, error) { return compareAll() },
}

// work runs the task that the parent has encoded, and exits.
func work(order string) {
	var t task
	if json.Unmarshal([]byte(order), &t) != nil || tasks[t.Name] == nil {
		log.Fatalf("no task %q", order)
	}
	a, err := tasks[t.Name](t)
	if err != nil {
		log.Fatalf("%s: %v", t.Name, err)
	}
	reply(a)
}

// defaultMix is the history of most benchmarks.
func defaultMix(operations int) benchmark.Mix {
	return benchmark.Mix{Seed: 1, Operations: operations, Clients: 20, Keys: 1, Crashed: 0.001}
}

// behindUnresolved is a history that ends with an impossible read, after 20 writes that are never answered.
var behindUnresolved = benchmark.Mix{Seed: 1, Operations: 300, Clients: 5, Keys: 1, Unanswered: 20, Wrong: true}

// allEvents returns a whole history.
func allEvents(m benchmark.Mix) []histories.Event {
	events := make([]histories.Event, 0, 2*m.Operations)
	m.Generate(func(e *histories.Event) { events = append(events, *e) })
	return events
}

// registerOps returns the history of a single key as operations on a register.
func registerOps(m benchmark.Mix) []registers.Op {
	ops := make([]registers.Op, 0, m.Operations)
	open := make(map[int]int) // the position of the last operation of each process
	m.Generate(func(e *histories.Event) {
		if e.Type == histories.Invoke {
			open[e.Process] = len(ops)
			ops = append(ops, registers.Op{Kind: registers.Read, Call: int64(e.Index), Return: registers.Never})
		}
		op := &ops[open[e.Process]]
		if e.F == "write" {
			op.Kind = registers.Write
		}
		if e.Type == histories.OK {
			op.Return, op.Value = int64(e.Index), registers.Nothing
		}
		if value, ok := e.Value.Int(); ok {
			op.Value = value
		}
	})
	return ops
}

// check checks a register in memory, once, with cold caches.
func check(m benchmark.Mix) answer {
	ops := registerOps(m)
	c := begin()
	verdict := registers.Check(ops)
	return c.answer(len(ops), verdict.Outcome.String())
}

func write(m benchmark.Mix, path string) (a answer, err error) {
	c := begin()
	if err := benchmark.WriteFile(path, time.Unix(0, 0).UTC(), m.Generate); err != nil {
		return a, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return a, err
	}
	a = c.answer(m.Operations, "")
	a.Detail = mib(uint64(info.Size()))
	return a, nil
}

func checker() *linearizability.Checker {
	return &linearizability.Checker{Model: historyModel(), Object: linearizability.Register, Workers: 1}
}

func checkFile(path string) (answer, error) {
	c := begin()
	result, err := checker().CheckFile(context.Background(), &checkers.Run{}, path)
	if err != nil {
		return answer{}, err
	}
	return c.answer(checkers.Find[*checkers.LinearizabilityEvidence](result).Operations, string(result.Verdict)), nil
}

// liveRate feeds a history in memory to an online check. The verdict is the alarm, if there is one.
func liveRate(m benchmark.Mix) answer {
	events := allEvents(m)
	judge := checker().Live()
	alarm := ""
	c := begin()
	for i := range events {
		if a := judge.Event(&events[i]); a != nil {
			alarm = a.Why
			break
		}
	}
	return c.answer(m.Operations, alarm+strings.Join(judge.Unjudged(), "; "))
}

// liveGrowth feeds an online check with a history that is never in memory, and measures the growth of the
// heap between the first operations and the end.
func liveGrowth(first int, m benchmark.Mix) answer {
	judge := checker().Live()
	alarm, before := "", int64(0)
	c := begin()
	m.Generate(func(e *histories.Event) {
		if a := judge.Event(e); a != nil {
			alarm = cmp.Or(alarm, a.Why)
		}
		if e.Index == 2*first { // an operation has two events
			before = heapAfterGC()
		}
	})
	a := c.answer(m.Operations, alarm+strings.Join(judge.Unjudged(), "; "))
	a.Grown = heapAfterGC() - before
	runtime.KeepAlive(judge)
	return a
}

// heapAfterGC returns the size of the heap without garbage.
func heapAfterGC() int64 {
	runtime.GC()
	return int64(heap())
}

func explained(m benchmark.Mix) answer {
	run := &checkers.Run{Nodes: []string{"n1"}, History: allEvents(m)}
	c := begin()
	result := checker().Check(context.Background(), run)
	a := c.answer(checkers.Find[*checkers.LinearizabilityEvidence](result).Operations, string(result.Verdict))
	for _, violation := range checkers.Find[*checkers.LinearizabilityEvidence](result).Violations {
		a.Detail = violation.Explanation
	}
	return a
}

// hold allocates a history in both formats and does nothing, to measure their memory.
func hold(ops []registers.Op) answer {
	history := forPorcupine(ops)
	a := begin().answer(len(ops), "held")
	runtime.KeepAlive(history)
	return a
}

func searched(ops []registers.Op) answer {
	history := forPorcupine(ops)
	c := begin()
	found := search.Check(context.Background(), search.Model{Model: model()}, history, search.Limits{})
	return c.answer(len(ops), found.Outcome.String())
}

// historyModel returns the register for the checker, whose inputs are histories.Operation.
func historyModel() porcupine.Model {
	m := model()
	step := m.Step
	m.Step = func(state, input, _ any) (bool, any) {
		return step(state, registerOp(input.(histories.Operation)), nil)
	}
	return m
}
