package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/ci/bench/internal/traffic"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// tasks are the tasks of child processes.
var tasks = map[string]func(args []string) (answer, error){
	"check":      func(args []string) (answer, error) { return check(defaultMix(number(args[0]))), nil },
	"write":      func(args []string) (answer, error) { return write(defaultMix(number(args[0])), args[1]) },
	"check-file": func(args []string) (answer, error) { return checkFile(args[0]) },
	"live":       func(args []string) (answer, error) { return liveRate(number(args[0]), number(args[1])), nil },
	"live-growth": func(args []string) (answer, error) {
		return liveGrowth(number(args[0]), number(args[1])), nil
	},
	"unresolved":           func([]string) (answer, error) { return explained(), nil },
	"porcupine-unresolved": func([]string) (answer, error) { return runPorcupine(registerOps(behindUnresolved)), nil },
	"hold":                 func(args []string) (answer, error) { return hold(busy(args)), nil },
	"search":               func(args []string) (answer, error) { return searched(busy(args)), nil },
	"porcupine":            porcupineOnTraffic,
	"etcd":                 func(args []string) (answer, error) { return compareAll(args[0]) },
}

// work runs one task and exits.
func work(task string, args []string) {
	do := tasks[task]
	if do == nil {
		fmt.Fprintf(os.Stderr, "no task %q\n", task)
		os.Exit(64)
	}
	a, err := do(args)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", task, err)
		os.Exit(1)
	}
	reply(a)
}

// number parses an argument that this program has written.
func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return n
}

const crashed = 0.001

// defaultMix is the history of most benchmarks.
func defaultMix(operations int) traffic.Mix {
	return traffic.Mix{Seed: 1, Operations: operations, Clients: 20, Keys: 1, Crashed: crashed}
}

// busy returns a history of a few clients in which every request is answered.
func busy(args []string) []registers.Op {
	return registerOps(traffic.Mix{Seed: 1, Operations: number(args[0]), Clients: number(args[1]), Keys: 1})
}

// behindUnresolved is a history that ends with an impossible read, after 20 writes that are never answered.
var behindUnresolved = traffic.Mix{Seed: 1, Operations: 300, Clients: 5, Keys: 1, Unanswered: 20, Wrong: true}

// allEvents returns a whole history.
func allEvents(m traffic.Mix) []histories.Event {
	events := make([]histories.Event, 0, 2*m.Operations)
	m.Generate(func(e *histories.Event) { events = append(events, *e) })
	return events
}

// registerOps returns the history of a single key as operations on a register.
func registerOps(m traffic.Mix) []registers.Op {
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
func check(m traffic.Mix) answer {
	ops := registerOps(m)
	c := begin()
	verdict := registers.Check(ops)
	return c.answer(len(ops), verdict.Outcome.String())
}

func write(m traffic.Mix, path string) (a answer, err error) {
	c := begin()
	if err := traffic.WriteFile(path, time.Unix(0, 0).UTC(), m.Generate); err != nil {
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
func liveRate(operations, keys int) answer {
	m := defaultMix(operations)
	m.Keys = keys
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
	return c.answer(operations, alarm+strings.Join(judge.Unjudged(), "; "))
}

// liveGrowth feeds an online check with a history that is never in memory, and measures the growth of the
// heap between the first operations and the end.
func liveGrowth(first, operations int) answer {
	judge := checker().Live()
	alarm, before := "", int64(0)
	c := begin()
	defaultMix(operations).Generate(func(e *histories.Event) {
		if a := judge.Event(e); a != nil {
			alarm = cmp.Or(alarm, a.Why)
		}
		if e.Index == 2*first { // an operation has two events
			before = heapAfterGC()
		}
	})
	a := c.answer(operations, alarm+strings.Join(judge.Unjudged(), "; "))
	a.Grown = heapAfterGC() - before
	runtime.KeepAlive(judge)
	return a
}

// heapAfterGC returns the size of the heap without garbage.
func heapAfterGC() int64 {
	runtime.GC()
	return int64(heap())
}

func explained() answer {
	run := &checkers.Run{Nodes: []string{"n1"}, History: allEvents(behindUnresolved)}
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

// porcupineOnTraffic lets Porcupine check a history. The arguments are the numbers of operations and clients,
// and the share of indeterminate operations.
func porcupineOnTraffic(args []string) (answer, error) {
	share, err := strconv.ParseFloat(args[2], 64)
	if err != nil {
		return answer{}, err
	}
	m := traffic.Mix{Seed: 1, Operations: number(args[0]), Clients: number(args[1]), Keys: 1, Crashed: share}
	return runPorcupine(registerOps(m)), nil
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
