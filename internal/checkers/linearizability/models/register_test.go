package models

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestTheModelIsARegister(t *testing.T) {
	read := func(v histories.Value) histories.Operation {
		return histories.Operation{F: "read", Output: v, Type: histories.OK}
	}
	write := histories.Operation{F: "write", Input: histories.Int(5), Type: histories.OK}
	cas := histories.Operation{F: "cas", Input: histories.Ints(5, 6), Type: histories.OK}
	unknown := func(op histories.Operation) histories.Operation { op.Type = histories.Info; return op }
	empty, five, six := register{}, register{true, 5}, register{true, 6}
	m := Register()
	for _, test := range []struct {
		from register
		op   histories.Operation
		ok   bool
		to   register
		says string
	}{
		{empty, read(histories.Nil), true, empty, "read → null"},
		{five, read(histories.Nil), false, five, "read → null"},
		{five, read(histories.Int(5)), true, five, "read → 5"},
		{six, read(histories.Int(5)), false, six, "read → 5"},
		{empty, read(histories.Int(0)), false, empty, "read → 0"},
		{five, read(histories.Ints(5)), false, five, "read → [5]"},
		{six, unknown(read(histories.Nil)), true, six, "read → null (info)"},
		{six, write, true, five, "write 5"},
		{six, unknown(write), true, five, "write 5 (info)"},
		{five, histories.Operation{F: "delete", Type: histories.OK}, true, empty, "delete"},
		{five, cas, true, six, "cas 5 → 6"},
		{six, cas, false, six, "cas 5 → 6"},
		{empty, cas, false, empty, "cas 5 → 6"},
		{six, unknown(cas), true, six, "cas 5 → 6 (info)"},
		{five, unknown(cas), true, six, "cas 5 → 6 (info)"},
		{five, histories.Operation{F: "append"}, false, five, "append null"},
		{five, histories.Operation{F: "cas", Input: histories.Int(5)}, false, five, "cas 5 (invoke)"},
	} {
		ok, to := m.Step(test.from, test.op, test.op)
		if ok != test.ok || ok && to != any(test.to) {
			t.Errorf("%s in state %s: %v, %v", test.says, test.from, ok, to)
		}
		if says := m.DescribeOperation(test.op, nil); test.op.F != "append" && says != test.says {
			t.Errorf("%q, want %q", says, test.says)
		}
	}
	if m.DescribeState(empty) != "no value" || m.DescribeState(five) != "5" {
		t.Error("states are described wrongly")
	}
	states := []register{empty, {true, 0}, five, six, {true, -1}}
	for _, a := range states {
		for _, b := range states {
			if m.Equal(a, b) != (a == b) || m.Equal(a, b) && m.Hash(a) != m.Hash(b) {
				t.Errorf("%s and %s", a, b)
			}
		}
	}
	if m.Init() != any(empty) {
		t.Error("a register begins as never written")
	}
}
