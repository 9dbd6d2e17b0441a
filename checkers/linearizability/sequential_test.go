package linearizability

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// replicas describes a store whose reads lag behind its changes.
type replicas struct {
	object                 Object
	operations, processes  int
	keys, values           int  // without values, each is used once
	lag                    int  // changes that a read may miss
	forgets, indeterminate bool // a process may miss what it saw before; a result may be unknown
	showsSums              bool // some additions to a counter return its sum
}

// run returns a history, which is sequential unless the store forgets.
func (r replicas) run(random *rand.Rand) []histories.Event {
	var l log
	states := []map[string][]int64{{}}
	seen, process, open := make([]int, r.processes), make([]int, r.processes), make(map[int]histories.Event)
	for p := range process {
		process[p] = p
	}
	for n := 1; n <= r.operations || len(open) > 0; {
		p := random.IntN(r.processes)
		if done, is := open[p]; is || n > r.operations {
			if delete(open, p); is && r.indeterminate && random.IntN(8) == 0 {
				done.Type, done.Value, done.Refused = histories.Info, histories.Nil, false
				process[p] += r.processes
			}
			if is {
				l.add(done)
			}
			continue
		}
		value := int64(n)
		if n++; r.values > 0 {
			value = 1 + random.Int64N(int64(r.values))
		}
		e := histories.Event{Process: process[p], F: "read", Key: fmt.Sprint("k", random.IntN(r.keys))}
		if random.IntN(2) == 0 {
			if r.forgets {
				seen[p] = 0
			}
			seen[p] = max(seen[p], len(states)-1-random.IntN(r.lag+1))
			l.add(e)
			e.Type, e.Value = histories.OK, r.read(states[seen[p]][e.Key])
			open[p] = e
			continue
		}
		next := maps.Clone(states[len(states)-1])
		e, open[p], next[e.Key] = r.change(random, e, next[e.Key], value)
		l.add(e)
		states, seen[p] = append(states, next), len(states)
	}
	return l.events
}

func (r replicas) read(state []int64) histories.Value {
	switch {
	case r.object == Counter:
		sum := int64(0)
		for _, delta := range state {
			sum += delta
		}
		return histories.Int(sum)
	case r.object == Text:
		return histories.Int(histories.Word(textOfLetters(state...)))
	case r.object != Register:
		return histories.Ints(state...)
	case len(state) == 0:
		return histories.Nil
	}
	return histories.Int(state[0])
}

func textOfLetters(letters ...int64) (text string) {
	for _, n := range letters {
		text += string(rune('a' + n))
	}
	return text
}

func (r replicas) change(
	random *rand.Rand, e histories.Event, state []int64, value int64,
) (invoke, done histories.Event, next []int64) {
	e.F = map[Object]string{Register: "write", Set: "add", Counter: "add", List: "append", Text: "append", Queue: "enqueue"}[r.object]
	e.Value, next = histories.Int(value), append(slices.Clone(state), value)
	other := random.IntN(3) == 0
	switch {
	case r.object == Text:
		if e.Value = r.read([]int64{value}); other {
			e.F, next = "write", []int64{value}
		}
	case r.object == Set && slices.Contains(state, value):
		next = state
	case r.showsSums && other:
		e.F = "add-and-get"
		done = e
		done.Type, done.Value = histories.OK, r.read(next)
		return e, done, next
	case r.object == Queue && other && len(state) > 0:
		e.F, e.Value = "dequeue", histories.Nil
		done = e
		done.Type, done.Value = histories.OK, histories.Int(state[0])
		return e, done, state[1:]
	case r.object == Register:
		if next = []int64{value}; !other || len(state) == 0 {
			break
		}
		expected := state[0] - random.Int64N(2)
		if e.F, e.Value = "cas", histories.Ints(expected, value); expected != state[0] {
			done = e // which does not report what it found
			done.Type, done.Refused = histories.Fail, true
			return e, done, state
		}
	}
	done = e
	done.Type = histories.OK
	return e, done, next
}

// someOrder tries all orders of the operations on all keys that keep a precedence.
func someOrder(object Object, ops []histories.Operation, before func(a, b *histories.Operation) bool) bool {
	model, done := object.Model(), make([]bool, len(ops))
	var try func(states map[string]any) bool
	try = func(states map[string]any) bool {
		missing := false
		for i := range ops {
			waits := done[i]
			for j := range ops {
				waits = waits || !done[j] && ops[j].Type != histories.Info && ops[j].Returned < ops[i].Invoked && before(&ops[j], &ops[i])
			}
			if missing = missing || !done[i] && ops[i].Type != histories.Info; waits {
				continue
			}
			next := maps.Clone(states)
			if next[ops[i].Key] == nil {
				next[ops[i].Key] = model.Init()
			}
			if done[i], next[ops[i].Key] = model.Step(next[ops[i].Key], ops[i], nil); done[i] && try(next) {
				return true
			}
			done[i] = false
		}
		return !missing
	}
	return try(map[string]any{})
}

// explainsAlone reports whether a read is legal after the changes that completed before it and some concurrent ones, in
// an order that agrees with real time. That is regular, for registers without compare-and-swaps and for counters.
func explainsAlone(object Object, ops []histories.Operation, read histories.Operation) bool {
	alone := slices.DeleteFunc(slices.Clone(ops), func(op histories.Operation) bool {
		return op.Key != read.Key || op.F == "read" && op.Invoked != read.Invoked
	})
	if object != Register {
		for i := range alone {
			if alone[i].F != "read" && alone[i].Returned > read.Invoked {
				alone[i].Type = histories.Info
			}
		}
	}
	return someOrder(object, alone, func(_, _ *histories.Operation) bool { return true })
}

// bruteForce returns whether each model holds, as far as the tests have a definition of it for the history.
func bruteForce(object Object, ops []histories.Operation) map[consistency.Model]bool {
	holds := map[consistency.Model]bool{
		consistency.Linearizable: someOrder(object, ops, func(_, _ *histories.Operation) bool { return true }),
		consistency.Sequential:   someOrder(object, ops, func(a, b *histories.Operation) bool { return a.Process == b.Process }),
	}
	if holds[consistency.Linearizable] {
		holds[consistency.Regular], holds[consistency.Eventual] = true, true
	}
	if object == Queue || slices.ContainsFunc(ops, func(op histories.Operation) bool { return op.F == "cas" }) {
		return holds
	}
	last, regular := make(map[string]bool), true
	for i, read := range ops {
		if read.F != "read" || read.Type != histories.OK {
			continue
		}
		last[read.Key] = explainsAlone(object, ops, read)
		for _, earlier := range ops[:i] { // an element that was read stays in a set
			was, _ := earlier.Output.Ints()
			is, _ := read.Output.Ints()
			if object == Set && earlier.Key == read.Key && earlier.Returned < read.Invoked {
				last[read.Key] = last[read.Key] && !slices.ContainsFunc(was, func(e int64) bool { return !slices.Contains(is, e) })
			}
		}
		regular = regular && last[read.Key]
	}
	holds[consistency.Regular], holds[consistency.Eventual] = regular, !slices.Contains(slices.Collect(maps.Values(last)), false)
	return holds
}

func TestEveryModelOfEveryObjectIsDecidedAsByBruteForce(t *testing.T) {
	verdicts := make(map[string]bool)
	for seed := range checktest.SoakCount(t, 1200/share) {
		random := rand.New(rand.NewPCG(uint64(seed), 41))
		r := replicas{
			object: []Object{Register, Set, List, Counter, Queue, Text}[seed%6], operations: 3 + random.IntN(6), processes: 1 + random.IntN(3),
			keys: 1 + random.IntN(2), values: 2 * random.IntN(2), lag: random.IntN(4), forgets: random.IntN(3) > 0, indeterminate: true,
		}
		if r.object == Counter {
			r.values = 1 // with other deltas, only the bounds are checked
		}
		events := r.run(random)
		if e := &events[random.IntN(len(events))]; e.F == "read" && e.Type == histories.OK && r.object == List {
			list, _ := e.Value.Ints()
			list = slices.Clone(list)
			slices.Reverse(list)
			e.Value = histories.Ints(list...)
		}
		ops := histories.Operations(events)
		for model, holds := range bruteForce(r.object, ops) {
			if r.object.Decides(model) != nil {
				continue
			}
			result := (&Checker{Object: r.object, Promised: model}).Check(t.Context(), &checkers.Run{History: events})
			if strings.HasPrefix(result.Summary, "nothing to check") {
				continue
			}
			if want := map[bool]checkers.Verdict{true: checkers.Valid, false: checkers.Invalid}[holds]; result.Verdict != want {
				t.Fatalf("seed %d, %s, %s: %s, want %s: %s\n%s", seed, r.object, model, result.Verdict, want, result.Summary, dump(ops))
			}
			verdicts[fmt.Sprint(r.object, model, holds)] = true
		}
	}
	if len(verdicts) < 30 {
		t.Errorf("the verdicts %v prove little", verdicts)
	}
}

// onKeys gives each operation the key of its process's turn.
func onKeys(events []histories.Event, keys ...string) *checkers.Run {
	for i := range events {
		events[i].Key = keys[i/2]
	}
	return &checkers.Run{History: events}
}

func TestKeysThatAreSequentialAloneMayNotBeTogether(t *testing.T) {
	for object, text := range map[Object]string{
		Register: "0 write 4; 0 ok; 0 read; 0 ok; 1 write 9; 1 ok; 1 read; 1 ok",
		Set:      "0 add 4; 0 ok; 0 read; 0 ok []; 1 add 9; 1 ok; 1 read; 1 ok []",
		Counter:  "0 add 4; 0 ok; 0 read; 0 ok 0; 1 add 9; 1 ok; 1 read; 1 ok 0",
	} {
		c := &Checker{Object: object, Promised: consistency.Sequential}
		r := c.Check(t.Context(), onKeys(eventsOf(t, text), "a", "b", "b", "a"))
		core := checkers.Find[*checkers.LinearizabilityEvidence](r).Violations
		if r.Verdict != checkers.Invalid || object != Counter && len(core[0].Core) != 4 {
			t.Errorf("%s: %s: %s", object, r.Verdict, r.Summary)
		}
		if r := c.Check(t.Context(), onKeys(eventsOf(t, text), "a", "c", "b", "a")); r.Verdict != checkers.Valid {
			t.Errorf("%s without the cycle: %s: %s", object, r.Verdict, r.Summary)
		}
	}
}

func TestKeysThatAreOnlyKnownToBeSequentialEachAreUndecided(t *testing.T) {
	c := &Checker{Object: Register, Promised: consistency.Sequential}
	keys := c.completed().byKey(histories.Operations(replicas{
		object: Register, operations: 3000, processes: 5, keys: 3, lag: 20,
	}.run(rand.New(rand.NewPCG(1, 42)))))
	b := newBudget(t.Context(), checkers.Limits{})
	defer b.close()
	s := c.completed().together(b, effort{graphSteps: 1, model: search.Limits{Steps: 1}}, keys)
	r := c.byPromise(checkers.Result{}, &checkers.LinearizabilityEvidence{}, s)
	if r.Verdict != checkers.Unknown || !strings.Contains(r.Summary, "each key has an order") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestLongSequentialHistoriesAreDecidedAcrossKeys(t *testing.T) {
	for _, r := range []replicas{
		{object: Register, operations: 4000, processes: 10, keys: 1, lag: 30},
		{object: Register, operations: 4000, processes: 10, keys: 8, lag: 30},
		{object: Set, operations: 1000, processes: 10, keys: 4, lag: 30, indeterminate: true},
		{object: List, operations: 1000, processes: 10, keys: 4, lag: 30, indeterminate: true},
	} {
		for forgets, want := range map[bool]string{false: "are sequential", true: "not sequential"} {
			r.forgets = forgets
			run := &checkers.Run{History: r.run(rand.New(rand.NewPCG(2, 42)))}
			result := (&Checker{Object: r.object, Promised: consistency.Sequential}).Check(t.Context(), run)
			if !strings.Contains(result.Summary, want) {
				t.Errorf("%+v: %s: %s", r, result.Verdict, result.Summary)
			}
		}
	}
}

func TestLongSequentialHistoriesOfCountersAreDecided(t *testing.T) {
	for _, r := range []replicas{
		{processes: 10, lag: 30},
		{processes: 10, lag: 30, indeterminate: true},
		{processes: 30, lag: 100},
	} {
		r.object, r.operations, r.keys, r.values, r.showsSums = Counter, 3000, 5, 1, true
		run := &checkers.Run{History: r.run(rand.New(rand.NewPCG(2, 42)))}
		result := (&Checker{Object: Counter, Promised: consistency.Sequential}).Check(t.Context(), run)
		if !strings.Contains(result.Summary, "are sequential;") {
			t.Errorf("%+v: %s: %s", r, result.Verdict, result.Summary)
		}
	}
}

func BenchmarkSequential(b *testing.B) {
	for _, r := range []replicas{
		{processes: 10, keys: 1, lag: 30}, {processes: 100, keys: 1, lag: 500}, {processes: 10, keys: 1, lag: 30, indeterminate: true},
		{processes: 10, keys: 8, lag: 30}, {processes: 50, keys: 8, lag: 200}, {processes: 10, keys: 8, lag: 30, indeterminate: true},
		{processes: 10, keys: 1, lag: 3, forgets: true},
	} {
		r.object, r.operations = Register, 25_000
		run := &checkers.Run{History: r.run(rand.New(rand.NewPCG(3, 42)))}
		b.Run(fmt.Sprint(r), func(b *testing.B) {
			for b.Loop() {
				result := (&Checker{Object: Register, Promised: consistency.Sequential}).Check(b.Context(), run)
				if !strings.Contains(result.Summary, map[bool]string{false: "are sequential", true: "not sequential"}[r.forgets]) {
					b.Error(result.Summary)
				}
			}
		})
	}
}

func TestAnElementTwiceInASetViolatesEveryModel(t *testing.T) {
	for _, model := range Set.Models() {
		for last, want := range map[string]checkers.Verdict{"[8,3]": checkers.Valid, "[8,3,8]": checkers.Invalid} {
			run := &checkers.Run{History: eventsOf(t, "0 add 3; 0 ok; 2 add 8; 2 ok; 1 read; 1 ok "+last+"; 1 read; 1 ok [3,8]")}
			if r := (&Checker{Object: Set, Promised: model}).Check(t.Context(), run); r.Verdict != want {
				t.Errorf("%s, %s: %s: %s", model, last, r.Verdict, r.Summary)
			}
		}
	}
}

func TestOnlyAStoreThatHadTimeToConvergeIsNotEventual(t *testing.T) {
	const begin = "0 write 1; 0 ok; 0 write 2; 0 ok; 1 read; 1 ok 2; 2 read; 2 ok 1"
	for text, want := range map[string]checkers.Verdict{
		begin: checkers.Unknown,
		begin + "; 2 read; 2 ok 2; 1 read; 1 ok 2": checkers.Valid,
		begin + "; 2 read; 2 ok 1; 1 read; 1 ok 2": checkers.Invalid,
	} {
		run := &checkers.Run{History: eventsOf(t, text), Nodes: []string{"n0", "n1", "n2"}}
		for i := range run.History {
			e := &run.History[i]
			e.Node, e.Final, e.Time = run.Nodes[e.Process], e.F == "read", time.Duration(i/8)*consistency.Convergence
		}
		if r := (&Checker{Object: Register, Promised: consistency.Eventual}).Check(t.Context(), run); r.Verdict != want {
			t.Errorf("%s: %s: %s", text, r.Verdict, r.Summary)
		}
		e := checkers.Find[*checkers.LinearizabilityEvidence]((&Checker{Object: Register}).Check(t.Context(), run))
		if slices.Contains(e.Violated, "eventual") != (want == checkers.Invalid) {
			t.Errorf("%s without a promise violates %v", text, e.Violated)
		}
	}
}
