package operations

import (
	"context"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// done appends an operation of a process that ended, one after the other.
func done(events []histories.Event, process int, op histories.Event) []histories.Event {
	op.Process = process
	invoke := op
	invoke.Index, invoke.Type, invoke.Revision = len(events), histories.Invoke, 0
	op.Index, op.Type = len(events)+1, histories.OK
	return append(events, invoke, op)
}

func TestSessionsThatGoBackAreFound(t *testing.T) {
	read := func(value, revision int64) histories.Event {
		return histories.Event{F: "read", Key: "x", Value: histories.Int(value), Revision: revision}
	}
	for name, c := range map[string]struct {
		ops     []histories.Event
		verdict checkers.Verdict
		says    string
	}{
		"forward":       {[]histories.Event{read(1, 4), read(2, 5), {F: "write", Key: "x", Value: histories.Int(3), Revision: 6}}, checkers.Valid, "all session guarantees hold"},
		"back":          {[]histories.Event{read(2, 5), read(1, 4)}, checkers.Invalid, "monotonic-reads"},
		"own write":     {[]histories.Event{{F: "write", Key: "x", Value: histories.Int(3), Revision: 6}, read(2, 5)}, checkers.Invalid, "read-your-writes"},
		"nothing there": {[]histories.Event{read(2, 5), {F: "read", Key: "x"}}, checkers.Invalid, "monotonic-reads"},
		"deleted":       {[]histories.Event{read(2, 5), {F: "read", Key: "x"}, {F: "delete", Key: "x", Revision: 6}}, checkers.Valid, "guarantees hold"},
		"own delete":    {[]histories.Event{{F: "delete", Key: "x", Revision: 6}, read(2, 5)}, checkers.Invalid, "read-your-writes"},
		"stale":         {[]histories.Event{read(2, 5), {F: "read", Key: "x", Value: histories.Int(1), Revision: 4, Stale: true}, read(2, 5)}, checkers.Valid, "guarantees hold"},
		"no revisions":  {[]histories.Event{read(2, 0), read(1, 0)}, checkers.Valid, "not checked"},
		"one alone":     {[]histories.Event{read(2, 5)}, checkers.Unknown, "nothing was tested"},
	} {
		var events []histories.Event
		for _, op := range c.ops {
			events = done(events, 1, op)
		}
		if r := (&Sessions{}).Check(context.Background(), &checkers.Run{History: events}); r.Verdict != c.verdict || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestTransactionsAreReadFromAHistory(t *testing.T) {
	txn := func(micros ...histories.Micro) histories.Event {
		return histories.Event{F: checkers.Txn, Value: histories.Micros(micros...)}
	}
	r := func(key string, list ...int64) histories.Micro {
		return histories.Micro{F: "r", Key: key, Value: histories.Ints(list...)}
	}
	add := func(key string, n int64) histories.Micro {
		return histories.Micro{F: "append", Key: key, Value: histories.Int(n)}
	}
	for name, c := range map[string]struct {
		txns    []histories.Event
		verdict checkers.Verdict
		says    string
	}{
		"in order":     {[]histories.Event{txn(add("x", 1)), txn(r("x", 1), add("x", 2)), txn(r("x", 1, 2))}, checkers.Valid, "3 transactions"},
		"a stale read": {[]histories.Event{txn(add("x", 1)), txn(r("x"))}, checkers.Invalid, "not strict-serializable"},
		"a phantom":    {[]histories.Event{txn(add("x", 1)), txn(r("x", 1, 7))}, checkers.Invalid, "phantom"},
		"nonsense":     {[]histories.Event{{F: checkers.Txn, Value: histories.Int(3)}}, checkers.Unknown, "invalid transaction"},
		"a wrong step": {[]histories.Event{txn(histories.Micro{F: "pop", Key: "x", Value: histories.Int(3)})}, checkers.Unknown, "invalid transaction"},
		"writes only":  {[]histories.Event{txn(add("x", 1)), txn(add("x", 2))}, checkers.Unknown, "nothing was tested"},
		"none":         {nil, checkers.Unknown, "nothing was tested"},
	} {
		var events []histories.Event
		for i, op := range c.txns {
			events = done(events, i, op)
		}
		result := (&Transactions{}).Check(context.Background(), &checkers.Run{History: events})
		if result.Verdict != c.verdict || !strings.Contains(result.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestTheStepsOfACycleLeadFromOneOfItsTransactionsToTheNext(t *testing.T) {
	micro := func(f string, list ...int64) histories.Micro {
		return histories.Micro{F: f, Key: "x", Value: histories.Ints(list...)}
	}
	var events []histories.Event
	write := histories.Micro{F: "append", Key: "x", Value: histories.Int(1)}
	for i, m := range []histories.Micro{write, micro("r"), micro("r", 1)} {
		events = done(events, i, histories.Event{F: checkers.Txn, Value: histories.Micros(m)})
	}
	v := checkers.Find[*checkers.FindingsEvidence]((&Transactions{}).Check(context.Background(), &checkers.Run{History: events})).Violations[0]
	if len(v.Order) != 2 || len(v.Core) != 2 {
		t.Fatalf("%d steps, %d transactions", len(v.Order), len(v.Core))
	}
	unseen, late := v.Order[0], v.Order[1]
	if unseen.Kind != checkers.ReadWrite || unseen.Key != "x" || unseen.Values != "1 unseen" || v.Core[unseen.From].Process != 1 || v.Core[unseen.To].Process != 0 {
		t.Errorf("the first step is %+v", unseen)
	}
	if late.Kind != checkers.ByRealTime || late.From != unseen.To || late.To != unseen.From || late.Why == "" {
		t.Errorf("the second step is %+v", late)
	}
}
