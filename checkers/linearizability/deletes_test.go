package linearizability

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// simulateDeletes returns a correct history of one register, in which a third of the writes are deletes. A failed swap
// that was performed becomes a refusal, which reports what it found if reported is set.
func simulateDeletes(random *rand.Rand, clients, steps int, reported bool) []histories.Event {
	s := &simulation{
		random: random, keys: 1, values: make(map[string]histories.Value), last: make(map[string]int64), next: clients,
		deletes: true,
	}
	for process := range clients {
		s.clients = append(s.clients, client{process: process})
	}
	for range steps {
		c := &s.clients[random.IntN(clients)]
		before := *c
		s.step(c)
		switch last := &s.log.events[len(s.log.events)-1]; {
		case !before.applied && c.applied && c.kind == histories.Fail && reported:
			c.result = s.values[c.op.Key]
		case before.busy && before.applied && !c.busy && last.Type == histories.Fail:
			last.Refused = true
		}
	}
	return s.log.events
}

func TestRegistersWithDeletesAreDecidedExactly(t *testing.T) {
	testenv.Slow(t)
	model := Register.Model()
	illegal, deleted := 0, 0
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		events := simulateDeletes(random, 2+random.IntN(3), 20+random.IntN(80), seed%2 == 0)
		if seed%4 > 0 {
			corrupt(random, events)
		}
		operations := histories.Operations(events)
		legal := porcupine.CheckOperations(model, forPorcupine(operations))
		checker := &Checker{Object: Register}
		result := judged(t, checker, events)
		if (result.Verdict == checkers.Invalid) == legal || result.Defect != "" || seed%4 == 0 && !legal {
			t.Fatalf("seed %d: Porcupine says %v, but: %s\n%s", seed, legal, result.Summary, dump(operations))
		}
		live := checker.Live()
		if legal && slices.ContainsFunc(events, func(e histories.Event) bool { return live.Event(&e) != nil }) {
			t.Fatalf("seed %d: a false alarm\n%s", seed, dump(operations))
		}
		if legal {
			if _, why := irregular(Register, operations, allReads); why != "" {
				t.Fatalf("seed %d: linearizable, but not regular: %s\n%s", seed, why, dump(operations))
			}
			continue
		}
		illegal++
		if strings.Contains(result.Summary, "a deleted value was observed") {
			deleted++
		}
		if strings.Contains(result.Summary, "922337") {
			t.Fatalf("seed %d: the number that stands for nothing is shown: %s", seed, result.Summary)
		}
	}
	if illegal < 300 || deleted < 5 {
		t.Errorf("only %d histories are illegal, %d of them by a deleted value", illegal, deleted)
	}
}

func TestALongHistoryWithDeletesNeedsNoSearch(t *testing.T) {
	for _, reported := range []bool{true, false} {
		events := simulateDeletes(rand.New(rand.NewPCG(1, 0)), 32, 100_000, reported)
		result := judged(t, &Checker{Object: Register}, events)
		e := checkers.Find[*checkers.LinearizabilityEvidence](result)
		if result.Verdict != checkers.Valid || e.Methods[string(ByValues)] != 1 {
			t.Errorf("with reported refusals %v: %s, by %v", reported, result.Summary, e.Methods)
		}
	}
}

// sequence returns operations one after the other, each of its own process. A read returns its value.
func sequence(operations ...histories.Event) []histories.Event {
	var l log
	for process, e := range operations {
		e.Process, e.Key = process, "k"
		invoke := e
		invoke.Revision = 0
		if e.F == "read" {
			invoke.Value = histories.Nil
		}
		l.add(invoke)
		e.Type = histories.OK
		l.add(e)
	}
	return l.events
}

func TestViolationsAmongManyDeletesAreExplained(t *testing.T) {
	remove, nothing := histories.Event{F: "delete"}, histories.Event{F: "read"}
	write := func(value int64) histories.Event { return histories.Event{F: "write", Value: histories.Int(value)} }
	var before []histories.Event
	for value := range int64(500) {
		before = append(before, write(100+value), remove, nothing)
	}
	for _, c := range []struct {
		last  []histories.Event
		core  int
		says  string
		alarm bool
	}{
		{[]histories.Event{write(5), remove, {F: "read", Value: histories.Int(5)}}, 3,
			"a deleted value was observed: read at 3.004 s by process 1502 returned 5, but the delete (process 1501", true},
		{[]histories.Event{write(5), remove, {F: "cas", Value: histories.Ints(5, 6)}}, 3, "replaced 5 by 6, but the delete", true},
		{[]histories.Event{write(5), nothing}, 2, "returned nothing, as if never written, but the write of 5", false},
	} {
		events := sequence(slices.Concat(before, c.last)...)
		checker := &Checker{Object: Register}
		result := judged(t, checker, events)
		e := checkers.Find[*checkers.LinearizabilityEvidence](result)
		if len(e.Violations) != 1 || len(e.Violations[0].Core) != c.core || !strings.Contains(result.Summary, c.says) {
			t.Errorf("%s, want a core of %d and: %s", result.Summary, c.core, c.says)
		}
		live := checker.Live()
		if slices.ContainsFunc(events, func(e histories.Event) bool { return live.Event(&e) != nil }) != c.alarm {
			t.Errorf("%s: the live check differs", c.says)
		}
	}
}

func TestWeakerModelsKnowDeletes(t *testing.T) {
	write := histories.Event{F: "write", Value: histories.Int(5)}
	read := histories.Event{F: "read", Value: histories.Int(5)}
	remove, nothing := histories.Event{F: "delete"}, histories.Event{F: "read"}
	oneProcess := func(events []histories.Event) []histories.Event {
		for i := range events {
			events[i].Process = 0
		}
		return events
	}
	for name, c := range map[string]struct {
		model  consistency.Model
		events []histories.Event
		want   checkers.Verdict
	}{
		"another process sees the delete later": {consistency.Sequential, sequence(write, remove, nothing, read), checkers.Valid},
		"a process misses its own delete":       {consistency.Sequential, oneProcess(sequence(write, remove, read)), checkers.Invalid},
		"a read misses a completed delete":      {consistency.Regular, sequence(write, remove, read), checkers.Invalid},
		"a read sees an overwritten delete":     {consistency.Regular, sequence(remove, write, nothing), checkers.Invalid},
		"the last read sees the delete":         {consistency.Eventual, sequence(write, remove, read, nothing), checkers.Valid},
	} {
		if result := judged(t, &Checker{Object: Register, Promised: c.model}, c.events); result.Verdict != c.want {
			t.Errorf("%s: %s", name, result.Summary)
		}
	}
}
